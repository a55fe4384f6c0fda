#pragma once
// ConfigStore: holds this node's State in memory, applies it, and saves it in a file (cluster-config-file + ".shared").
// It also holds the changes of this node's own files, and saves its memory of those in cluster-config-file + ".configured".
//
// Three separate CoalescedTasks follow the state, so that revoking a permission waits neither for the disk nor for
// paused writes.
//
// Runs on executor 0.

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/fiber/coalesced_task.h"
#include "engine/persist/state_file.h"
#include "engine/shared_config/file_changes.h"
#include "engine/shared_config/state.h"
#include "engine/shared_config/turn.h"
#include "net/services/shared_config/config_applier.h"

namespace norn::net {

class ConfigStore {
 public:
  // The arguments must outlive this object.
  ConfigStore(Node& node, PeerLinks& links);

  // Reads the files and applies their users, options and scripts. An error says why the server must not start. Parks.
  absl::Status Load();
  // Call when the data is loaded; `id` is this node's id. Discards the state if another node stored it. Parks.
  void Start(const std::string& id);
  // Empties the state and the file; `id` is the node's from now on. Parks.
  void Forget(const std::string& id);

  // Tells whether this node has an endpoint or a record. Other nodes keep no memory of their files.
  bool IsSharing() const;

  // ---- changes of this node's files ----
  // As in SharedConfigControl.
  void OnAclFileLoaded(const acl::Users& users, const acl::Roles& roles);
  void OnFileWritten(const config::Options* options, const acl::Users& users,
                     const acl::Roles& roles);
  bool has_file_changes() const { return !file_changes_.empty(); }
  // Returns the records that this node has to publish. Requires that it is current. Never parks.
  std::set<shared_config::RecordKey> UnpublishedFileChanges();
  // As FileChanges::Delta.
  shared_config::State DeltaOfFileChange(const shared_config::RecordKey& key,
                                         uint64_t version) const {
    return file_changes_.Delta(key, version, id_, FileContext());
  }

  const shared_config::State& state() const { return state_; }
  uint64_t digest() const { return digest_; }
  bool empty() const { return last_version_ == 0; }
  uint64_t last_version() const { return last_version_; }
  shared_config::Turn& turn() { return turn_; }
  ConfigApplier& applier() { return applier_; }

  // None of these parks. `self`: the client that made the change.
  void Merge(const shared_config::State& other, ClientId self = {});
  // Returns whether `node` has the promise, as Turn::Promise does.
  bool Promise(std::string_view node, uint64_t version, Duration lease);
  // The others may go on without this node, so it counts as having missed the change that it has promised.
  void NoteAbsence() { promised_version_ = 0; }
  // Retries failed work. Call it about ten times a second.
  void Tick();

  // Each parks, and returns whether the current state has reached that stage by the deadline.
  bool AwaitSettings(Instant deadline) { return settings_.Await(deadline); }
  bool AwaitStored(Instant deadline) { return file_.Await(deadline) && !save_failed_; }
  bool AwaitLibraries(uint64_t version, Instant deadline);

  bool settings_in_force() const { return settings_.idle(); }
  bool save_failed() const { return save_failed_; }

 private:
  // Tells whether `other` has a newer user, from a change that this node took no part in.
  bool BringsMissedUser(const shared_config::State& other) const;
  absl::Status LoadState();
  absl::Status LoadFileChanges();
  shared_config::FileChanges::Context FileContext() const;
  void OnFileChanges();
  void OnChange();
  void Save();
  Instant Now() { return node_.env().clock().Now(); }

  Node& node_;
  const persist::StateFile state_file_;
  const persist::StateFile memory_file_;
  shared_config::FileChanges file_changes_;
  std::string saved_memory_;  // the contents of memory_file_
  std::string id_;            // of the node that the state belongs to
  shared_config::State state_;
  uint64_t digest_;
  uint64_t last_version_ = 0;
  uint64_t promised_version_ = 0;
  shared_config::Turn turn_;
  ConfigApplier applier_;
  ClientId proposer_;
  bool started_ = false;
  bool forgets_ = false;
  bool was_replica_ = false;
  bool save_failed_ = false;
  Instant retry_at_;
  Instant settled_at_ = Instant::Past();  // until then refused libraries are tried again at once
  CoalescedTask settings_;
  CoalescedTask libraries_;
  CoalescedTask file_;
};

}  // namespace norn::net
