#pragma once
// ClusterLogins: what this node logs in with, and its record of the links that were refused.
//
// Lives on executor 0.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "engine/cluster/flight/recorded_member.h"
#include "engine/cluster/names/standing.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/session/peer_proof.h"
#include "net/cluster/bus_passwords.h"
#include "net/cluster/bus_settings.h"

namespace norn::net {

class BusProxy;

class ClusterLogins {
 public:
  // Both outlive it.
  ClusterLogins(ExecutorState& state, cluster::RecordedMember& member)
      : state_(state), member_(member), passwords_(state) {}

  // Reads the file of the passwords' rules. Parks.
  absl::Status Load() { return passwords_.Load(); }
  // Takes the secrets of these options, or of their file. After an error, which says what is wrong, nothing has changed. Parks.
  absl::Status Apply(const config::Options& options);
  // A replica connects to its primary before its member has begun.
  void SetRememberedId(std::string id) { keys_.id = std::move(id); }
  void SetHasKeys(bool has_keys) { changed_ |= std::exchange(has_keys_, has_keys) != has_keys; }

  NodeKeys Keys() const;
  bool has_secret() const { return !keys_.secrets.empty(); }
  // Tells whether the bus admits any machine without a login.
  bool IsBusOpen() const;
  // Makes the next TakeSettings look at the options and the links again. Call it about ten times a second.
  void Tick() { is_due_ = true; }
  // These two require that the member has begun.
  cluster::Standing Standing() const;
  // Returns the settings of the bus if they may have changed since the last call.
  std::optional<BusSettings> TakeSettings(const BusProxy& bus);

  // As ClusterControl::NoteRefusedLink. The port of `address` is left out.
  void NoteRefused(std::string_view address, std::string_view why);
  // Returns lines for INFO; none if there is neither a secret nor a password, and nothing was refused.
  std::string Info(size_t links_to_renew) const;

 private:
  BusPasswords::Duty DutyOfPasswords() const;

  ExecutorState& state_;
  cluster::RecordedMember& member_;
  NodeKeys keys_;
  bool refuses_others_ = true;  // cluster-secret-required
  BusPasswords passwords_;
  const acl::Users* users_ = nullptr;  // at the last update of passwords_; only compared
  bool is_due_ = false;                // the next update
  bool has_keys_ = true;               // until it is known
  bool changed_ = true;                // one of these two, since TakeSettings
  uint64_t routes_version_ = 0;        // of the member, at that time
  uint64_t refused_ = 0;
  std::string last_refusal_;
  std::set<std::string> logged_;  // refusals since logged_since_
  Instant logged_since_ = {};
};

}  // namespace norn::net
