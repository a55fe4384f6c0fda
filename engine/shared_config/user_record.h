#pragma once
// A user as the value of a record: its rules in normal form, which has passwords only as hashes.
//
// A role is a record of Kind::kOption, named "role NAME". So the format of states is that of 0.4.0, which refuses a change of an option
// that it does not know, and keeps and passes on such a record without applying it.

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/acl/users.h"

namespace norn::shared_config {

// InvalidArgument: other nodes would read its rules differently.
absl::StatusOr<std::string> RulesOfUser(const acl::User& user, const acl::Rulebook& book);
// InvalidArgument: this node does not understand a rule.
absl::StatusOr<acl::UserRef> UserOfRules(std::string_view name, std::string_view rules,
                                         const acl::Rulebook& book);

// A user of the nodes' configuration whose passwords no endpoint has set keeps the passwords that each node is configured with. Its
// record begins with these rules, which have no effect: releases before 0.6.0 use the passwords that follow.
inline constexpr std::string_view kConfiguredPasswordsMark = "nopass resetpass ";
inline bool UsesConfiguredPasswords(std::string_view rules) {
  return rules.starts_with(kConfiguredPasswordsMark);
}

std::string RecordNameOfRole(std::string_view role);
// nullopt: the record is that of an option.
std::optional<std::string_view> RoleOfRecordName(std::string_view name);
// Errors as for users.
absl::StatusOr<std::string> RulesOfRole(const acl::Role& role, const acl::Rulebook& book);
absl::StatusOr<acl::RoleRef> RoleOfRules(std::string_view name, std::string_view rules,
                                         const acl::Rulebook& book);

}  // namespace norn::shared_config
