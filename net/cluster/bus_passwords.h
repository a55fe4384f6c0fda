#pragma once
// BusPasswords: decides how this node's passwords guard the bus where no cluster-secret is required. net/peer/secret.md has the reasons.
//
//   W1  The keys come from requirepass, requirepass-previous and primaryauth. They open only the bus.
//   W2  Unless the default user is open to all, a link must log in. Without a key, protected mode applies instead.
//   W3  A member needs no login while this node has never seen all members log in, and a member of 0.7.0 or Valkey while there is one.
//   W4  A key that was replaced stays valid for the members that have not proven a current one. It is never stored.
//   W5  A link without a login makes no node a member, so this node sends proofs only to members and to nodes that it was told to meet.
//
// The file cluster-config-file + ".login" says whether the first case of W3 has ended. Lives on executor 0.

#include <functional>
#include <optional>
#include <set>

#include "absl/status/status.h"
#include "engine/cluster/view/topology.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/fiber/coalesced_task.h"
#include "engine/persist/state_file.h"
#include "net/cluster/bus_settings.h"

namespace norn::net {

class BusPasswords {
 public:
  // Returns the nodes that have logged in with a current key, by these rules.
  using ProvenNodes = std::function<std::set<cluster::NodeId>(const PasswordRules&)>;

  // What cluster-secret and cluster-secret-required leave to the passwords.
  enum class Duty : uint8_t { kNone, kOptional, kRequired };

  // `state` outlives this.
  explicit BusPasswords(ExecutorState& state);

  // Reads the file. Parks.
  absl::Status Load();
  // Follows the node's options, users and members. Returns whether the rules have changed. Never parks.
  bool Update(Duty duty, bool has_secret, const cluster::Topology& view, const ProvenNodes& proven);

  const PasswordRules& rules() const { return rules_; }
  // Tells whether the node has a password that can guard the bus (W2).
  bool CanGuard() const;

 private:
  // Fills in the keys (W1, W4).
  void ChooseKeys(PasswordRules& next) const;
  void Save();

  ExecutorState& state_;
  const persist::StateFile file_;
  PasswordRules rules_;
  bool all_have_logged_in_ = false;
  CoalescedTask saver_;
};

}  // namespace norn::net
