#include "engine/shared_config/user_record.h"

#include "engine/config/words.h"

namespace norn::shared_config {

absl::StatusOr<std::string> RulesOfUser(const acl::User& user, const acl::Rulebook& book) {
  const std::string line = user.Line();
  std::string rules = line.substr(std::string_view("user  ").size() + user.name().size());
  const absl::StatusOr<acl::UserRef> again = UserOfRules(user.name(), rules, book);
  if (again.ok() && (*again)->Line() == line) return rules;
  return absl::InvalidArgumentError(
      "These rules cannot be written as a line of an ACL file, so they cannot reach other nodes");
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

}  // namespace norn::shared_config
