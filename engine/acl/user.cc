#include "engine/acl/user.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>

#include "absl/strings/str_split.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/sha256.h"
#include "engine/config/words.h"

namespace norn::acl {
namespace {

constexpr size_t kHashChars = 64;
constexpr std::string_view kRateRule = "rate=";
constexpr std::string_view kRoleRule = "role=";
constexpr uint64_t kRateMax = 1'000'000'000'000;

bool IsHash(std::string_view text) {
  return text.size() == kHashChars &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

}  // namespace

bool SameSecret(std::string_view given, std::string_view secret) {
  unsigned difference = given.size() != secret.size() ? 1 : 0;
  for (size_t i = 0; i < given.size(); ++i) {
    const char other = secret.empty() ? '\0' : secret[i % secret.size()];
    difference |= static_cast<unsigned>(given[i] ^ other) & 0xff;
  }
  return difference == 0;
}

// ---- rules ----

RuleError User::Apply(std::string_view rule, const Rulebook& book) {
  if (rule.empty() || ApplyWord(config::Lower(rule), book)) return RuleError::kNone;
  if (std::string_view("><#!").find(rule[0]) != std::string_view::npos) return ChangePassword(rule);
  if (config::Lower(rule).starts_with(kRateRule)) return SetRate(rule.substr(kRateRule.size()));
  if (config::Lower(rule).starts_with(kRoleRule))
    return SetRoles(rule.substr(kRoleRule.size()), book);
  return ApplyToSelectors(&selectors_, rule, book);
}

bool User::ApplyWord(std::string_view lower, const Rulebook& book) {
  if (lower == "on" || lower == "off") {
    on_ = lower == "on";
  } else if (lower == "sanitize-payload" || lower == "skip-sanitize-payload") {
    sanitizes_payload_ = lower == "sanitize-payload";
  } else if (lower == "nopass" || lower == "resetpass") {
    no_password_ = lower == "nopass";
    passwords_.clear();
  } else if (lower == "resetroles") {
    role_names_.clear();
    roles_.clear();
  } else if (lower == "reset") {
    *this = User(std::move(name_), book);
  } else {
    return false;
  }
  return true;
}

RuleError User::ChangePassword(std::string_view rule) {
  const bool is_hash = rule[0] == '#' || rule[0] == '!';
  const bool adds = rule[0] == '>' || rule[0] == '#';
  const std::string_view text = rule.substr(1);
  if (is_hash && !IsHash(text)) return RuleError::kBadHash;
  const std::string hash = is_hash ? std::string(text) : Sha256Hex(text);
  const auto known = std::ranges::find(passwords_, hash);
  if (adds) {
    no_password_ = false;
    if (known == passwords_.end()) passwords_.push_back(hash);
  } else if (known == passwords_.end()) {
    return RuleError::kNoSuchPassword;
  } else {
    passwords_.erase(known);
  }
  return RuleError::kNone;
}

RuleError User::SetRate(std::string_view number) {
  const std::optional<uint64_t> rate = ParseUint64(number);
  if (!rate || *rate > kRateMax) return RuleError::kBadRate;
  if (*rate == rate_) return RuleError::kNone;
  rate_ = *rate;
  for (std::shared_ptr<env::SharedWord>* word : {&due_time_, &reserved_time_}) {
    *word = rate_ == 0 ? nullptr : std::make_shared<env::SharedWord>(env::SharedWord{kNothingDue});
  }
  return RuleError::kNone;
}

// The list takes the place of the one before.
RuleError User::SetRoles(std::string_view list, const Rulebook& book) {
  std::vector<std::string> names = absl::StrSplit(std::string(list), ',');
  for (const std::string& name : names) {
    if (!WhyNoRoleName(name).empty()) return RuleError::kSyntax;
    if (book.roles != nullptr && !book.roles->contains(name)) return RuleError::kNoSuchRole;
  }
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  role_names_ = std::move(names);
  roles_.clear();
  if (book.roles != nullptr) Bind(*book.roles);
  return RuleError::kNone;
}

void User::Bind(const Roles& roles) {
  roles_.clear();
  for (const std::string& name : role_names_) {
    if (const auto found = roles.find(name); found != roles.end()) roles_.push_back(found->second);
  }
}

// ---- decisions ----

bool User::Accepts(std::string_view password) const {
  if (!on_) return false;
  if (no_password_) return true;
  const std::string hash = Sha256Hex(password);
  bool known = false;
  for (const std::string& one : passwords_) known |= SameSecret(hash, one);
  return known;
}

bool User::allows_all() const {
  return root().allows_all() || std::ranges::any_of(roles_, [](const RoleRef& role) {
           return role->selectors().front().allows_all();
         });
}

Verdict User::Check(const Access& access) const {
  Verdict told;
  AnySelector([&](const Selector& selector) {
    const Verdict verdict = selector.Check(access);
    const bool decides = verdict.allowed() || NORN_PLANTED("first-selector");
    if (decides || verdict.denial > told.denial ||
        (verdict.denial == told.denial && verdict.word > told.word)) {
      told = verdict;
    }
    return decides;
  });
  return told;
}

bool User::MayReadKey(std::string_view key) const {
  return AnySelector([&](const Selector& rules) { return rules.AllowsKey(key, true, false); });
}

bool User::AllowsChannel(std::string_view name, bool is_pattern) const {
  return AnySelector([&](const Selector& one) { return one.AllowsChannel(name, is_pattern); });
}

bool User::AllowsWithEveryKey(const Access& access) const {
  return AnySelector([&](const Selector& selector) {
    return selector.ReadsEveryKey() && selector.Check(access).allowed();
  });
}

bool User::asks_keys() const { return AnySelector(std::not_fn(&Selector::all_keys)); }
bool User::asks_channels() const { return AnySelector(std::not_fn(&Selector::all_channels)); }
bool User::asks_databases() const { return AnySelector(std::not_fn(&Selector::all_databases)); }

// ---- normal form ----

std::vector<std::string_view> User::Flags() const {
  std::vector<std::string_view> flags = {on_ ? "on" : "off"};
  if (no_password_) flags.emplace_back("nopass");
  flags.emplace_back(sanitizes_payload_ ? "sanitize-payload" : "skip-sanitize-payload");
  return flags;
}

std::string User::Line() const {
  std::string line = "user " + name_;
  for (const std::string_view flag : Flags()) line.append(" ").append(flag);
  for (const std::string& hash : passwords_) line += " #" + hash;
  if (rate_ != 0) line.append(" ").append(kRateRule).append(std::to_string(rate_));
  line += ' ' + root().Rules();
  for (const Selector& selector : extra_selectors()) line += " (" + selector.Rules() + ')';
  if (!role_names_.empty()) line += fmt::format(" {}{}", kRoleRule, fmt::join(role_names_, ","));
  return line;
}

}  // namespace norn::acl
