#pragma once
// ConfigApplier: applies the records of a State to this node's users, roles, options, scripts and libraries.
//
//   F1  A record is applied once per process. So a later command on the normal port stays in effect there, until the record changes or
//       the node restarts.
//   F2  Libraries are data. A primary loads them as a client would, so they reach its log and its replicas. A replica loads none, and
//       applies all records when it is promoted. So does a primary that has gained slots: their source's libraries came with them.
//   F3  A user whose rules this node cannot parse is disabled, and such a role grants nothing.
//   F4  A change of a user that this node has missed may be older than its clients' logins, so those are checked again. After a change
//       that it took part in, clients stay logged in, as on one server.
//   F5  A change of this node's files overrides its record until the cluster has it (engine/shared_config/file_changes.h).
//
// Runs on executor 0.

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "engine/command/peer_links.h"
#include "engine/node/node.h"
#include "engine/shared_config/file_values.h"
#include "engine/shared_config/state.h"

namespace norn::net {

class ConfigApplier {
 public:
  // The arguments must outlive this object. `links` run commands on this node.
  ConfigApplier(Node& node, PeerLinks& links, const shared_config::State& state)
      : node_(node), links_(links), state_(state) {}

  // Tells whether the records of `delta` would work here. `secret`: nodes log in without a user. Never parks.
  absl::Status Check(const shared_config::State& delta, bool secret);

  // Each parks, and must not already be running. This one applies users, options and scripts. The client `self` is disconnected only
  // after its reply.
  void ApplySettings(ClientId self);
  void ApplyLibraries();
  // Applies users and options. Requires: the caller's side holds every token.
  void ApplyUnderTokens(ClientId self);
  // Call after Forget. Deletes the shared users that no file of this node defines.
  void DropSharedUsers();

  // F5, for the next ApplySettings.
  void SetOverrides(shared_config::State overrides) { overrides_ = std::move(overrides); }
  // The override of that record was saved from what is in force. Applying it could undo a later command on the normal port, so neither
  // it nor the record that it becomes is applied.
  void NoteInForce(const shared_config::RecordKey& key);
  // Tells whether that record, or its override, has been applied without a problem.
  bool IsApplied(const shared_config::RecordKey& key) const;
  // F4, for the next ApplySettings.
  void NoteMissedUser() { missed_user_ = true; }

  // Call when the state was emptied. Settings that were already applied stay in effect. Never parks.
  void Forget();

  // Call it often: other libraries come from a replica's primary, and with slots (F2).
  void NoteRole();
  // Tells whether ApplyLibraries has work.
  bool OwesLibraries() const;
  // Tells whether the libraries of that change are as their records say.
  bool HasLibraries(uint64_t version) const;

  // Returns why a record of that change has not been applied; empty if all have.
  std::string ProblemOf(uint64_t version) const;
  size_t problem_count() const { return problems_.size(); }

 private:
  using Stamp = std::pair<uint64_t, std::string>;  // a record's version and origin
  // Copies, because the state changes while a fiber parks. A record that has gone is a tombstone of version 0.
  using Due = std::map<std::string, shared_config::Record>;

  Due DueOf(shared_config::Kind kind) const;
  // The same without the records of NoteInForce, which count as applied afterwards.
  Due TakeDue(shared_config::Kind kind);
  void NoteApplied(shared_config::Kind kind, const std::string& name,
                   const shared_config::Record& record, const absl::Status& outcome);
  void NoteOutcome(shared_config::Kind kind, const std::string& name, const absl::Status& outcome);
  absl::Status CheckUser(const std::string& name, const shared_config::Record& record, bool secret);
  absl::Status CheckRole(std::string_view name, const shared_config::Record& record, bool secret);
  absl::Status CheckOptions(const shared_config::Table& options);
  absl::Status CheckLibraries(const shared_config::Table& libraries);
  // Takes the records of roles out of `options`.
  void ApplyRoles(Due* options, ClientId self);
  void ApplyUsers(const Due& due, ClientId self);
  void ApplyOptions(const Due& due);
  void ApplyScripts();
  bool HasLibrary(const std::string& name, const shared_config::Record& record) const;
  bool HasGainedSlots();
  void PublishLibraries(const Due& due);
  void RestoreLibraries(const Due& due);
  absl::Status RunHere(std::vector<std::string> args);
  ExecutorState& here() const { return node_.state(0); }

  Node& node_;
  PeerLinks& links_;
  const shared_config::State& state_;
  std::array<std::map<std::string, Stamp>, shared_config::kKinds.size()> applied_;
  shared_config::State overrides_;
  std::map<shared_config::RecordKey, std::optional<std::string>> in_force_;  // by NoteInForce
  uint64_t scripts_floor_ = 0;
  std::optional<SlotSet> slots_;  // of this node's shard, at the last HasGainedSlots
  SlotSet stable_slots_;          // of the executor, at that time
  bool missed_user_ = false;
  bool is_applying_ = false;  // a record in applied_ may not be in force yet
  std::map<std::pair<shared_config::Kind, std::string>, std::string> problems_;
};

}  // namespace norn::net
