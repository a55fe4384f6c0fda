#include "engine/shared_config/user_record.h"

#include "engine/config/words.h"

namespace norn::shared_config {
namespace {

constexpr std::string_view kRolePrefix = "role ";
constexpr char kNoLine[] =
    "These rules cannot be written as a line of an ACL file, so they cannot reach other nodes";

}  // namespace

absl::StatusOr<std::string> RulesOfUser(const acl::User& user, const acl::Rulebook& book) {
  const std::string line = user.Line();
  std::string rules = line.substr(std::string_view("user  ").size() + user.name().size());
  const absl::StatusOr<acl::UserRef> again = UserOfRules(user.name(), rules, book);
  if (again.ok() && (*again)->Line() == line) return rules;
  return absl::InvalidArgumentError(kNoLine);
}

absl::StatusOr<acl::UserRef> UserOfRules(std::string_view name, std::string_view rules,
                                         const acl::Rulebook& book) {
  if (!acl::IsUserName(name)) return absl::InvalidArgumentError("the name has a blank");
  acl::Users users;
  // The reason would quote the rule, which may be the hash of a password.
  if (!acl::ChangeUser(&users, name, config::SplitAtBlanks(rules), book).ok()) {
    return absl::InvalidArgumentError("a rule is not known here");
  }
  return acl::Find(users, name);
}

std::string RecordNameOfRole(std::string_view role) {
  return std::string(kRolePrefix).append(role);
}

std::optional<std::string_view> RoleOfRecordName(std::string_view name) {
  if (!name.starts_with(kRolePrefix)) return std::nullopt;
  return name.substr(kRolePrefix.size());
}

absl::StatusOr<std::string> RulesOfRole(const acl::Role& role, const acl::Rulebook& book) {
  std::string rules = role.Rules();
  const absl::StatusOr<acl::RoleRef> again = RoleOfRules(role.name(), rules, book);
  if (again.ok() && (*again)->Rules() == rules) return rules;
  return absl::InvalidArgumentError(kNoLine);
}

absl::StatusOr<acl::RoleRef> RoleOfRules(std::string_view name, std::string_view rules,
                                         const acl::Rulebook& book) {
  acl::Roles roles;
  const absl::Status status = acl::ChangeRole(&roles, name, config::SplitAtBlanks(rules), book);
  if (!status.ok()) return status;
  return roles.begin()->second;
}

}  // namespace norn::shared_config
