#include "engine/acl/role.h"

#include <algorithm>

#include "engine/config/words.h"

namespace norn::acl {

std::string_view WhyNoRoleName(std::string_view name) {
  if (name.empty()) return "Role names can't be empty";
  if (!std::ranges::all_of(name, [](char c) { return c > ' ' && c < 0x7f; })) {
    return "Role names can only contain printable ASCII characters, without spaces";
  }
  if (name.find(',') != std::string_view::npos) return "Role names can't contain commas";
  if (name.find_first_of("\"'\\") == std::string_view::npos) return {};
  return "Role names can't contain quotes or backslashes";
}

RuleError Role::Apply(std::string_view rule, const Rulebook& book) {
  if (rule.empty()) return RuleError::kNone;
  if (config::Lower(rule) != "reset") return ApplyToSelectors(&selectors_, rule, book);
  selectors_ = {Selector(book)};
  return RuleError::kNone;
}

std::string Role::Rules() const {
  std::string rules = selectors_.front().Rules();
  for (const Selector& selector : selectors().subspan(1)) rules += " (" + selector.Rules() + ')';
  return rules;
}

}  // namespace norn::acl
