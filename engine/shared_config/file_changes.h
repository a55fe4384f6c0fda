#pragma once
// FileChanges: decides between a node's files and the shared records. The later change wins.
//
// A node remembers a fingerprint of each value that it has read from its files. A value that differs at the next reading is a change.
// It overrides its record on this node at once, and the node then makes it a record, so that it reaches all nodes.
//
//   L1  A new node has no changes, and neither has a node whose files are as before. Both take the records.
//   L2  A value that the node wrote into a file itself is no change at the next start. Saving a value that overrides its record is one.
//   L3  Many nodes find the same change, one after the other. Only the first publishes it, or a late node would undo what a command has
//       changed since. That node leaves a mark: the tombstone of a user whose name no user can have. 0.7.0 keeps it like any other.
//   L4  A command that this node takes part in is later than the changes that it has found.
//   L5  A file without a password never removes the default user's.
//   L6  With requirepass-overrides-shared, a node that has no memory of its files goes by the record's stamp (file_values.h).
//
// Pure.

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/shared_config/file_values.h"

namespace norn::shared_config {

class FileChanges {
 public:
  enum class File : uint8_t { kConfig, kAcl };

  // What the node has now.
  struct Context {
    const State& state;
    const config::Config& config;
    acl::Rulebook book;
  };

  // Returns nullopt if the bytes are damaged, or of a later release. No bytes give a node without a memory.
  static std::optional<FileChanges> Decode(std::string_view bytes);
  // Has fingerprints, and no values.
  std::string Encode() const;

  // The node has read all its files at its start.
  void NoteStart(const FileValues& values, const Context& now);
  // ACL LOAD has read these users and roles.
  void NoteAclLoad(const FileValues& values, const Context& now);
  // The node has saved `values`, which include all users that are in force. `overrides` tells whether a value may be a command's on the
  // normal port, which differs from its record on purpose. Returns the records that this changes.
  std::set<RecordKey> NoteWrite(File file, const FileValues& values, const Context& now,
                                absl::FunctionRef<bool(const PartKey&)> overrides);
  // L4: call it before `delta` is merged. `version` is that of the change.
  void NoteCommit(const State& delta, uint64_t version, const Context& now);
  // Call when the node has caught up: forgets the changes that the cluster has, or does not need.
  void DropFinished(const Context& now);
  // Forgets all changes, but not the files. Call it when the versions of the state may begin anew.
  void DropAll();

  bool empty() const { return changes_.empty(); }
  // Returns the records that the changes concern.
  std::set<RecordKey> Records() const;
  // Returns the records that are in force on this node in the place of the state's. Each has the version of the one that it replaces.
  State Overrides(const Context& now) const;
  // Returns what must be merged to publish the changes of one record; an empty state if none is left.
  // Requires: version > now.state.LastVersion().
  State Delta(const RecordKey& key, uint64_t version, std::string_view origin,
              const Context& now) const;

 private:
  // Fingerprints of one part. A part that a file lacks has a fingerprint too.
  struct Memory {
    std::string read;
    std::array<std::string, 2> written = {};  // since then, by File; empty: it was not written
  };
  struct FoundChange {
    std::string fingerprint;
    uint64_t since = 0;     // a mark with a higher version ends it (L3)
    bool by_stamp = false;  // L6
    bool needs_mark =
        false;  // even without a record, since a command may make one before the last node starts
    std::optional<std::string> value = {};  // not stored
  };

  void NoteRead(const PartKey& key, const FileValues& values, bool is_unchanged, uint64_t since,
                const Context& now);
  std::set<PartKey> KeysOf(const FileValues& values) const;
  Memory& MemoryOf(const PartKey& key);
  // Returns null unless that part has a change which no node has published.
  const FoundChange* FindUnpublished(const PartKey& key, const Context& now) const;
  // Returns the record after its changes; nullopt if they leave it as it is.
  std::optional<Record> Changed(const RecordKey& key, const Context& now) const;
  std::optional<Record> ChangedUser(const std::string& name, Record record,
                                    const Context& now) const;

  bool has_memory_ = false;
  // The last version of the state when the options, and the users, were last read.
  uint64_t options_read_at_ = 0;
  uint64_t users_read_at_ = 0;
  std::map<PartKey, Memory> memory_;
  std::map<PartKey, FoundChange> changes_;
  // Of the users whose passwords have changed; not stored.
  std::map<std::string, std::string> rights_;
};

}  // namespace norn::shared_config
