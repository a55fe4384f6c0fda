#include "engine/acl/user.h"

#include <algorithm>

#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/sha256.h"
#include "engine/config/words.h"

namespace norn::acl {
namespace {

constexpr size_t kHashChars = 64;
constexpr std::string_view kRateRule = "rate=";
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
  if (rule.starts_with('(') && rule.ends_with(')')) {
    return AddSelector(rule.substr(1, rule.size() - 2), book);
  }
  return selectors_.front().Apply(rule, book);
}

bool User::ApplyWord(std::string_view lower, const Rulebook& book) {
  if (lower == "on" || lower == "off") {
    on_ = lower == "on";
  } else if (lower == "sanitize-payload" || lower == "skip-sanitize-payload") {
    sanitizes_payload_ = lower == "sanitize-payload";
  } else if (lower == "nopass" || lower == "resetpass") {
    no_password_ = lower == "nopass";
    passwords_.clear();
  } else if (lower == "clearselectors") {
    selectors_.erase(selectors_.begin() + 1, selectors_.end());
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

RuleError User::AddSelector(std::string_view rules, const Rulebook& book) {
  // Valkey: an open quote empties the set silently.
  const std::optional<std::vector<std::string>> words = config::SplitWords(rules);
  if (!words) return RuleError::kSyntax;
  Selector selector(book);
  for (const std::string& word : *words) {
    if (const RuleError error = selector.Apply(word, book); error != RuleError::kNone) return error;
  }
  selectors_.push_back(std::move(selector));
  return RuleError::kNone;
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

Verdict User::Check(const Access& access) const {
  Verdict told;
  for (const Selector& selector : selectors_) {
    const Verdict verdict = selector.Check(access);
    if (verdict.allowed() || NORN_PLANTED("first-selector")) return verdict;
    if (verdict.denial > told.denial ||
        (verdict.denial == told.denial && verdict.word > told.word)) {
      told = verdict;
    }
  }
  return told;
}

bool User::MayReadKey(std::string_view key) const {
  return std::ranges::any_of(
      selectors_, [&](const Selector& rules) { return rules.AllowsKey(key, true, false); });
}

bool User::AllowsChannel(std::string_view name, bool is_pattern) const {
  return std::ranges::any_of(
      selectors_, [&](const Selector& one) { return one.AllowsChannel(name, is_pattern); });
}

bool User::AllowsWithEveryKey(const Access& access) const {
  return std::ranges::any_of(selectors_, [&](const Selector& selector) {
    return selector.ReadsEveryKey() && selector.Check(access).allowed();
  });
}

bool User::asks_keys() const { return !std::ranges::all_of(selectors_, &Selector::all_keys); }
bool User::asks_channels() const {
  return !std::ranges::all_of(selectors_, &Selector::all_channels);
}
bool User::asks_databases() const {
  return !std::ranges::all_of(selectors_, &Selector::all_databases);
}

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
  return line;
}

}  // namespace norn::acl
