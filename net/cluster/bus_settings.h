#pragma once
// What the bus's executor needs to know of this node, and the rules that admit a link. That executor has its own copy, which executor 0
// replaces after each change (BusProxy::SetSettings).

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/names/features.h"
#include "engine/cluster/names/node_id.h"
#include "engine/cluster/names/standing.h"
#include "engine/session/peer_proof.h"

namespace norn::net {

// How passwords guard the bus where no secret is required (bus_passwords.h). A key is derived from a password.
struct PasswordRules {
  std::vector<std::string> current = {};   // the keys of requirepass and primaryauth
  std::vector<std::string> previous = {};  // that of requirepass-previous
  std::vector<std::string> retired = {};   // valid only for the `unproven`
  bool is_required = false;                // only the exceptions below need no login
  bool is_being_introduced = false;        // any of the `unproven` needs no login
  bool has_old_members = false;            // nor does one of them that is 0.7.0 or Valkey
  // The members that have not logged in with a current key. Empty while no rule above applies to them.
  std::set<cluster::NodeId> unproven = {};
  // In protected mode: the machines of the other members.
  std::optional<std::set<std::string, std::less<>>> known_hosts = {};

  bool operator==(const PasswordRules&) const = default;
};

// The sender of a message, as its header says. Anyone can forge that.
struct ClaimedSender {
  cluster::NodeId id = {};
  uint16_t norn_level = 0;

  // Valkey, and norn before 0.8.0, cannot log in with a password.
  bool is_old() const { return norn_level < cluster::kProcessIdsLevel; }
};

struct BusSettings {
  NodeKeys keys;
  PasswordRules passwords = {};
  cluster::Standing standing = cluster::Standing::kAlone;
  size_t members = 0;
  Duration node_timeout = Duration::Seconds(15);
  bool shows_life = false;  // false with cluster-old-bus

  bool has_secret() const { return !keys.secrets.empty(); }
  // Returns `keys` with the keys of passwords after the secrets.
  NodeKeys KeysForLogin(bool with_retired) const {
    NodeKeys all = keys;
    const auto add = [&all](const std::vector<std::string>& more) {
      all.secrets.insert(all.secrets.end(), more.begin(), more.end());
    };
    add(passwords.current);
    add(passwords.previous);
    if (with_retired) add(passwords.retired);
    return all;
  }

  // Tells whether cluster-secret lets a link stay that has logged in with `secret`, or without one if it is empty.
  bool Admits(std::string_view secret) const {
    return !keys.required || std::ranges::find(keys.secrets, secret) != keys.secrets.end();
  }
  // Tells whether such a link could also be made if only the current secret, or else the current passwords, counted.
  bool IsCurrent(std::string_view secret) const {
    if (has_secret()) return secret == keys.secrets.front();
    return passwords.current.empty() || std::ranges::count(passwords.current, secret) > 0;
  }

  // Tells whether protected mode admits a connection from that IP address without a login.
  bool AdmitsHost(std::string_view ip) const {
    return !passwords.known_hosts || ip.starts_with("127.") || ip == "::1" ||
           passwords.known_hosts->contains(ip);
  }
  // Tells whether this node may use its own link without a login. `is_member` is false for a node that it was told to meet.
  bool DialsWithoutLogin(bool is_member, bool is_old) const {
    if (keys.required) return false;
    return !passwords.is_required || passwords.is_being_introduced ||
           (is_old && (passwords.has_old_members || !is_member));
  }
  // The same for a link that the peer has made.
  bool AcceptsWithoutLogin(const ClaimedSender& sender) const {
    return DialsWithoutLogin(/*is_member=*/true, sender.is_old()) &&
           (!passwords.is_required || passwords.unproven.contains(sender.id));
  }

  bool operator==(const BusSettings&) const = default;
};

}  // namespace norn::net
