#pragma once
// All users and roles of a server, as values of immutable entries: changing one makes a new entry and leaves the others shared.

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/acl/user.h"

namespace norn::acl {

inline constexpr std::string_view kDefaultUser = "default";

using UserRef = std::shared_ptr<const User>;
using Users = std::map<std::string, UserRef, std::less<>>;  // by name; always with kDefaultUser

// Null: there is none.
UserRef Find(const Users& users, std::string_view name);

// Blanks would end a name in a file.
bool IsUserName(std::string_view name);

// What the default user is before any rule speaks of it: allowed everything, with the password `requirepass` or, where that is
// empty, without one. `previous` is a second password, and counts only beside a first.
User OpenDefaultUser(const Rulebook& book, std::string_view requirepass,
                     std::string_view previous = {});

// requirepass was set: these are the default user's only passwords; empty: it needs none.
void SetDefaultPassword(Users* users, std::string_view requirepass, const Rulebook& book,
                        std::string_view previous = {});

// Returns `user` with the passwords of `source`. Without a source it is off and has none.
User WithPasswordsOf(User user, const UserRef& source, const Rulebook& book);
// Tells whether the rule adds or removes passwords.
bool ChangesPasswords(std::string_view rule);

// No error quotes a rule with a password. In a file any word may be one that lacks its '>', so there only commands and roles are quoted.
enum class RuleSource : uint8_t { kClient, kFile };

// Applies rules to a user, who is made where it is missing. A set of rules in parentheses may be spread over several words. All or
// nothing: InvalidArgument, with the message that ACL SETUSER replies behind "ERR ".
absl::Status ChangeUser(Users* users, std::string_view name, std::span<const std::string> rules,
                        const Rulebook& book, RuleSource source = RuleSource::kClient);

// Likewise for a role, with the messages of ACL SETROLE. Its users see the change after User::Bind.
absl::Status ChangeRole(Roles* roles, std::string_view name, std::span<const std::string> rules,
                        const Rulebook& book, RuleSource source = RuleSource::kClient);
// Returns the names of the users that have the role.
std::vector<std::string_view> UsersOfRole(const Users& users, std::string_view role);
// FailedPrecondition, with the message of ACL DELROLE: a user has the role.
absl::Status CheckRoleUnused(const Users& users, std::string_view role);

// The roles of an aclfile; arguments and errors as for ParseUsers.
absl::StatusOr<Roles> ParseRoles(std::string_view text, std::string_view path,
                                 const Rulebook& book);

// The users of an aclfile, whose name is used in messages. Its roles belong in `book`.
// `text` is plain (engine/base/plain_text.h). InvalidArgument: all that is
// wrong with it, in one line.
absl::StatusOr<Users> ParseUsers(std::string_view text, std::string_view path,
                                 std::string_view requirepass, const Rulebook& book,
                                 std::string_view previous = {});

// Their lines, as ParseUsers and ParseRoles read them.
std::string UsersText(const Users& users);
std::string RolesText(const Roles& roles);

}  // namespace norn::acl
