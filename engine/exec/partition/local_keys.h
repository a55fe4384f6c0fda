#pragma once
// LocalKeys: the keys of one partition that clients have created on a writable replica. The primary
// does not know these keys and will never send a deletion for them, so the replica expires them
// itself.
//
//   K1  A key is listed only if it did not exist before a client's write, and the primary has not
//       written it since.
//
// Every method requires the partition's lock.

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
  // Removes `key` from the list for every database, because MOVE and COPY write to a database other
  // than the selected one.
  void Remove(std::string_view key);
  void Clear();

  struct Sweep {
    size_t visited = 0;
    size_t removed = 0;
  };
  // Visits up to `count` listed keys, continuing where the last call ended. Deletes the keys that
  // have expired, and removes the keys that no longer exist from the list.
  Sweep ExpireSome(Keyspace& keyspace, int64_t now_ms, size_t count);

 private:
  using Name = std::pair<std::string, uint32_t>;  // a key and its database

  std::set<Name>::iterator Erase(std::set<Name>::iterator at);

  std::set<Name> keys_;
  Name cursor_;
  uint64_t used_bytes_ = 0;
};

// Updates the lists of local keys for a write command (K1). Call this on a replica before each
// write command runs. `held` lists the command's partitions, whose locks the caller must hold.
void NoteReplicaWrite(ExecutorState& state, const CommandSpec& spec,
                      std::span<const std::string_view> args, const Session& session,
                      std::span<const uint32_t> held);

}  // namespace norn
