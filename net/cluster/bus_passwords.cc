#include "net/cluster/bus_passwords.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/acl/users.h"
#include "engine/base/cover.h"
#include "engine/base/plant.h"
#include "engine/base/sha256.h"
#include "engine/base/status.h"

namespace norn::net {
namespace {

constexpr size_t kRetiredKeysMax = 3;
constexpr std::string_view kAllHaveLoggedIn = "required\n";
constexpr std::string_view kSomeLackTheLogin = "introducing\n";

// The key differs from the hash that ACL LIST shows, and from a cluster-secret with the same text.
std::string BusKeyOf(std::string_view password) {
  return HmacSha256Hex("norn-bus-password-1", password);
}

bool IsOpenToAll(const acl::Users& users) {
  const acl::UserRef user = acl::Find(users, acl::kDefaultUser);
  return user->on() && user->needs_no_password() && user->allows_all();
}

bool IsDefaultPassword(const acl::Users& users, const std::string& password) {
  return !password.empty() && acl::Find(users, acl::kDefaultUser)->Accepts(password);
}

// An option may still hold a password that its user has lost, as after a change at an endpoint.
bool IsPrimaryAuthWithdrawn(const config::Options& options, const acl::Users& users) {
  const acl::UserRef user =
      acl::Find(users, options.primaryuser.empty() ? acl::kDefaultUser : options.primaryuser);
  return !options.primaryauth.empty() && user != nullptr && user->on() &&
         !user->Accepts(options.primaryauth);
}

std::vector<std::string> CurrentBusKeys(const config::Options& options, const acl::Users& users) {
  std::vector<std::string> keys;
  if (IsDefaultPassword(users, options.requirepass)) keys.push_back(BusKeyOf(options.requirepass));
  if (options.primaryauth.empty() || IsPrimaryAuthWithdrawn(options, users)) return keys;
  if (keys.empty() || options.primaryauth != options.requirepass)
    keys.push_back(BusKeyOf(options.primaryauth));
  return keys;
}

std::set<std::string, std::less<>> HostsOfOtherMembers(const cluster::Topology& view) {
  std::set<std::string, std::less<>> hosts;
  for (const auto& [id, node] : view.nodes()) {
    if (&node != &view.self()) hosts.insert(node.endpoint.ip);
  }
  return hosts;
}

// A member that this node has not heard yet counts as old.
bool HasOldMembers(const cluster::Topology& view) {
  return std::ranges::any_of(view.in_order(), [&view](const cluster::ClusterNode* node) {
    return node != &view.self() && ClaimedSender{.norn_level = node->told.norn_level}.is_old();
  });
}

std::set<cluster::NodeId> MembersOutside(const cluster::Topology& view,
                                         const std::set<cluster::NodeId>& nodes) {
  std::set<cluster::NodeId> others;
  for (const auto& [id, node] : view.nodes()) {
    if (&node != &view.self() && !nodes.contains(id)) others.insert(id);
  }
  return others;
}

}  // namespace

BusPasswords::BusPasswords(ExecutorState& state)
    : state_(state),
      file_(state.env.disk(), state.options(), ".login"),
      saver_(state.env.executor(), [this] { Save(); }) {}

// A damaged file grants nothing.
absl::Status BusPasswords::Load() {
  const absl::StatusOr<std::optional<std::string>> text = file_.Read();
  if (!text.ok()) return text.status();
  all_have_logged_in_ = text->has_value() && **text != kSomeLackTheLogin;
  return absl::OkStatus();
}

void BusPasswords::Save() {
  const absl::Status status =
      file_.Write(all_have_logged_in_ ? kAllHaveLoggedIn : kSomeLackTheLogin);
  if (!status.ok()) state_.log.Warning("Cannot write {}: {}", file_.path(), MessageOf(status));
}

bool BusPasswords::CanGuard() const {
  const acl::Users& users = *state_.users;
  return !IsOpenToAll(users) && (!CurrentBusKeys(state_.options(), users).empty() ||
                                 IsPrimaryAuthWithdrawn(state_.options(), users));
}

void BusPasswords::ChooseKeys(PasswordRules& next) const {
  const config::Options& options = state_.options();
  next.current = CurrentBusKeys(options, *state_.users);
  if (!options.requirepass.empty() &&
      IsDefaultPassword(*state_.users, options.requirepass_previous)) {
    next.previous.push_back(BusKeyOf(options.requirepass_previous));
  }
  next.retired = rules_.retired;
  next.retired.insert(next.retired.end(), rules_.current.begin(), rules_.current.end());
  // An operator who withdraws requirepass-previous has ended the change, so that key is never retired.
  std::erase_if(next.retired, [&](const std::string& key) {
    return std::ranges::count(next.current, key) + std::ranges::count(next.previous, key) +
               std::ranges::count(rules_.previous, key) >
           0;
  });
  // Without another key, the members still need this one. It admits no new node.
  if (next.current.empty() && IsPrimaryAuthWithdrawn(options, *state_.users)) {
    const std::string key = BusKeyOf(options.primaryauth);
    std::erase(next.retired, key);
    next.retired.insert(next.retired.begin(), key);
  }
  if (next.retired.size() > kRetiredKeysMax) next.retired.resize(kRetiredKeysMax);
}

bool BusPasswords::Update(Duty duty, bool has_secret, const cluster::Topology& view,
                          const ProvenNodes& proven) {
  const config::Options& options = state_.options();
  PasswordRules next;
  if (duty != Duty::kNone) ChooseKeys(next);
  const bool guards = duty != Duty::kNone && CanGuard();
  next.is_required = guards && duty == Duty::kRequired;
  if (NORN_PLANTED("bus-ignores-password")) next.is_required = false;
  next.has_old_members = guards && HasOldMembers(view);
  bool all_have_logged_in = guards && all_have_logged_in_;
  if ((guards && !all_have_logged_in) || next.has_old_members || !next.retired.empty()) {
    next.unproven =
        MembersOutside(view, next.current.empty() ? std::set<cluster::NodeId>() : proven(next));
    all_have_logged_in |= guards && next.unproven.empty();
    if (next.unproven.empty()) next.retired.clear();
  }
  if (!next.retired.empty()) NORN_COVER("bus_key_retired");
  next.is_being_introduced = guards && !all_have_logged_in;
  if (!guards && !has_secret && options.protected_mode && !options.tls_cluster)
    next.known_hosts = HostsOfOtherMembers(view);
  if (std::exchange(all_have_logged_in_, all_have_logged_in) != all_have_logged_in) saver_.Order();
  return std::exchange(rules_, std::move(next)) != rules_;
}

}  // namespace norn::net
