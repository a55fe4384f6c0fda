#pragma once
// A user as the value of a record: its rules in normal form, which has passwords only as hashes.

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

}  // namespace norn::shared_config
