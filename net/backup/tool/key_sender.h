#pragma once
// Sends keys to the owners of their slots, in pipelines. RESTORE ... REPLACE may run twice, so a key is sent again after any
// transient error: a slot that moves, a failover, a node at its memory limit while the cluster grows.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "engine/persist/rdb_reader.h"
#include "net/backup/tool/primaries.h"

namespace norn::net::backup {

class KeySender {
 public:
  // The arguments must outlive this object. Requires that `primaries` has been refreshed.
  // Without `replaces`, a key that exists stays as it is.
  KeySender(env::Env& env, Primaries& primaries, const Tell& tell, bool replaces)
      : env_(env), primaries_(primaries), tell_(tell), replaces_(replaces) {}

  // Both may park. Two copies of a key are guaranteed to arrive in order only if Flush was called in between.
  absl::Status Add(const persist::RdbEntry& entry, std::string_view payload);
  absl::Status Flush();
  // The keys that existed. One that was sent twice counts too.
  uint64_t kept() const { return kept_; }

 private:
  struct Item {
    uint32_t db = 0;
    SlotId slot = {};
    std::string command = {};       // up to the payload's bytes, if these are apart
    std::string_view payload = {};  // a large one, of an item that is sent alone
    std::string asked_at = {};      // the address of the last -ASK
  };
  // The items for one node, and which of its replies is theirs.
  struct Batch {
    ByteBuffer bytes;
    std::vector<Item*> replies;  // null: of SELECT or ASKING
    std::optional<uint32_t> db;
    std::string_view payload;  // follows `bytes`, with the end of its command
  };

  absl::Status SendOnce();
  absl::Status Send(const std::string& address, const Batch& batch);
  absl::Status Collect(const std::string& address, const Batch& batch, std::vector<Item>* left);

  env::Env& env_;
  Primaries& primaries_;
  const Tell& tell_;
  const bool replaces_;
  uint64_t kept_ = 0;
  std::vector<Item> items_;
  size_t bytes_ = 0;
  std::vector<ByteBuffer> buffers_;  // of the last batches, kept for their memory
};

}  // namespace norn::net::backup
