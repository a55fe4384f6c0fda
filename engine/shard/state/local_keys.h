#pragma once
// The keys of one shard that clients have created on a writable replica. The primary does not know them and will send no deletion, so
// the replica expires them itself.
//
//   K1  A key is listed only if it did not exist before a client's write, and the primary has not written it since.
//
// Runs under the shard's token.

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/ids.h"

namespace norn {

class Keyspace;
struct CommandSpec;
struct ExecutorState;
struct Session;

class LocalKeys {
 public:
  bool empty() const { return keys_.empty(); }
  size_t size() const { return keys_.size(); }
  uint64_t UsedBytes() const { return used_bytes_; }

  void Add(DbIndex db, std::string_view key);
  // In every database: MOVE and COPY write to another than the selected one.
  void Remove(std::string_view key);
  void Clear();

  struct Sweep {
    size_t visited = 0;
    size_t removed = 0;
  };
  // Visits up to `count` keys from where the last call ended. Deletes those that have expired, and forgets those that are gone.
  Sweep ExpireSome(Keyspace& keyspace, int64_t now_ms, size_t count);

 private:
  using Name = std::pair<std::string, uint32_t>;  // the key and its database

  std::set<Name>::iterator Erase(std::set<Name>::iterator at);

  std::set<Name> keys_;
  Name cursor_;
  uint64_t used_bytes_ = 0;
};

// Must precede each write command on a replica (K1). Requires the tokens of `held`, which are the command's shards.
void NoteReplicaWrite(ExecutorState& state, const CommandSpec& spec,
                      std::span<const std::string_view> args, const Session& session,
                      std::span<const uint32_t> held);

}  // namespace norn
