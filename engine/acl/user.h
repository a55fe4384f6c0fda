#pragma once
// One user: whether and with which passwords it may log in, and what it may do then.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/role.h"
#include "engine/acl/selector.h"
#include "engine/env/executor.h"

namespace norn::acl {

// Takes a time that depends on the length of `given` alone, so that a secret cannot be guessed byte by byte.
bool SameSecret(std::string_view given, std::string_view secret);

class User {
 public:
  // Off, without a password, allowed nothing but what acl-pubsub-default says.
  User(std::string name, const Rulebook& book)
      : name_(std::move(name)), selectors_{Selector(book)} {}

  // One rule, all or nothing.
  RuleError Apply(std::string_view rule, const Rulebook& book);
  // Takes the present rules of its roles. A role that is missing grants nothing.
  void Bind(const Roles& roles);

  const std::string& name() const { return name_; }
  bool on() const { return on_; }
  bool needs_no_password() const { return no_password_; }
  // Nothing is refused to this user, whatever it is.
  bool allows_all() const;
  // Sorted.
  const std::vector<std::string>& role_names() const { return role_names_; }
  bool HasRole(std::string_view name) const {
    return std::ranges::binary_search(role_names_, name);
  }

  // Units a second (engine/meter); 0: no limit.
  uint64_t rate() const { return rate_; }
  // With a rate: the instant, in nanoseconds, at which all that the user has run on this node is paid for. It outlasts changes of
  // other rules, and is never 0 (Executor::CompareAndSwap).
  env::SharedWord* due_time() const { return due_time_.get(); }
  // Likewise, the instant until which the reservations for its commands in progress last (engine/meter/meter.h).
  env::SharedWord* reserved_time() const { return reserved_time_.get(); }
  static constexpr uint64_t kNothingDue = uint64_t{1} << 63;

  bool Accepts(std::string_view password) const;

  // Of several refusals the one that got furthest: a key tells more than a command, and a later word more than an earlier one.
  Verdict Check(const Access& access) const;
  // What it may subscribe to.
  bool AllowsChannel(std::string_view name, bool is_pattern) const;
  // What it may be told of by name.
  bool MayReadKey(std::string_view key) const;
  // The access is allowed by a set of rules that may read all keys as well: what SORT's BY and GET need.
  bool AllowsWithEveryKey(const Access& access) const;
  // Tells whether `holds` is true of one of its own selectors, or of one of its roles'.
  template <typename Predicate>
  bool AnySelector(Predicate holds) const {
    if (std::ranges::any_of(selectors_, holds)) return true;
    return std::ranges::any_of(
        roles_, [&](const RoleRef& role) { return std::ranges::any_of(role->selectors(), holds); });
  }
  // Whether keys, channels and databases of an access matter for Check.
  bool asks_keys() const;
  bool asks_channels() const;
  bool asks_databases() const;

  // ---- in normal form ----
  std::vector<std::string_view> Flags() const;
  const std::vector<std::string>& passwords() const { return passwords_; }  // as SHA-256
  const Selector& root() const { return selectors_.front(); }
  std::span<const Selector> extra_selectors() const { return std::span(selectors_).subspan(1); }
  // "user NAME rules": a line of ACL LIST, of an aclfile and of a config file.
  std::string Line() const;

 private:
  bool ApplyWord(std::string_view lower, const Rulebook& book);
  RuleError ChangePassword(std::string_view rule);
  RuleError SetRate(std::string_view number);
  RuleError SetRoles(std::string_view list, const Rulebook& book);
  void Reset(const Rulebook& book);

  std::string name_;
  bool on_ = false;
  bool no_password_ = false;
  bool sanitizes_payload_ = true;
  std::vector<std::string> passwords_;
  uint64_t rate_ = 0;
  std::shared_ptr<env::SharedWord> due_time_;
  std::shared_ptr<env::SharedWord> reserved_time_;
  std::vector<Selector> selectors_;  // never empty
  std::vector<std::string> role_names_;
  std::vector<RoleRef> roles_;  // by Bind
};

}  // namespace norn::acl
