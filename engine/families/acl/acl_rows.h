#pragma once
// The rows of ACL; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/acl/acl_handlers.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kAclRows[] = {
    {"acl", -2, kSentinel, "", "", Placement::kHome, nullptr, "server", "6.0.0", "That of the subcommand", "Commands for access control lists.", ""},
};
inline constexpr uint64_t kAclFlags = kNoScript | kLoading | kStale | kSentinel;
inline constexpr CommandSpec kAclSubcommandRows[] = {
    {"acl|cat", -2, kAclFlags, "", "", Placement::kHome, handlers::AclCat, "server", "6.0.0", "O(1), since categories and commands are a fixed set", "Lists the ACL categories, or the commands of one.", "[category:string]"},
    {"acl|delrole", -3, kAdmin | kAclFlags, "", "", Placement::kAllShards, handlers::AclDelRole, "server", "9.2.0", "O(N), N the users", "Deletes roles that no user has.", "rolename:string...", "request_policy:all_nodes,response_policy:all_succeeded", {}, {}, nullptr, nullptr, handlers::IsSecretOfAcl},
    {"acl|deluser", -3, kAdmin | kAclFlags, "", "", Placement::kAllShards, handlers::AclDelUser, "server", "6.0.0", "O(N), N the clients", "Deletes users and closes their connections.", "username:string...", "request_policy:all_nodes,response_policy:all_succeeded", {}, {}, nullptr, nullptr, handlers::IsSecretOfAcl},
    {"acl|dryrun", -4, kAdmin | kAclFlags, "", "", Placement::kHome, handlers::AclDryRun, "server", "7.0.0", "O(1)", "Simulates the execution of a command by a user.", "username:string command:string [arg:string]..."},
    {"acl|genpass", -2, kAclFlags, "", "", Placement::kHome, handlers::AclGenPass, "server", "6.0.0", "O(1)", "Generates a random password.", "[bits:integer]"},
    {"acl|getrole", 3, kAdmin | kAclFlags, "", "", Placement::kHome, handlers::AclGetRole, "server", "9.2.0", "O(N), N the users", "Returns the rules and the users of a role.", "rolename:string", "", {}, {}, nullptr, nullptr, handlers::IsSecretOfAcl},
    {"acl|getuser", 3, kAdmin | kAclFlags, "", "", Placement::kHome, handlers::AclGetUser, "server", "6.0.0", "O(N), N the rules of the user", "Returns the rules of a user.", "username:string", "", {}, {}, nullptr, nullptr, handlers::IsSecretOfAcl},
    {"acl|help", 2, kLoading | kStale | kSentinel, "", "", Placement::kHome, handlers::AclHelp, "server", "6.0.0", "O(1)", "Lists the subcommands of ACL.", ""},
    {"acl|list", 2, kAdmin | kAclFlags, "", "", Placement::kHome, handlers::AclList, "server", "6.0.0", "O(N), N the users", "Lists the rules of all users in the format of an ACL file.", ""},
    {"acl|load", 2, kAdmin | kAclFlags, "", "", Placement::kAllShards, handlers::AclLoad, "server", "6.0.0", "O(N), N the users", "Reloads the rules from the ACL file.", "", "request_policy:all_nodes,response_policy:all_succeeded"},
    {"acl|log", -2, kAdmin | kAclFlags, "", "", Placement::kHome, handlers::AclLog, "server", "6.0.0", "O(N), N the entries replied", "Lists recent security events.", "[operation:oneof(count:integer|reset:RESET)]"},
    {"acl|roles", 2, kAdmin | kAclFlags, "", "", Placement::kHome, handlers::AclRoles, "server", "9.2.0", "O(N), N the roles", "Lists the names of all roles.", ""},
    {"acl|save", 2, kAdmin | kAclFlags, "", "", Placement::kHome, handlers::AclSave, "server", "6.0.0", "O(N), N the users", "Saves the rules of all users to the ACL file.", "", "request_policy:all_nodes,response_policy:all_succeeded"},
    {"acl|setrole", -3, kAdmin | kAclFlags, "", "", Placement::kAllShards, handlers::AclSetRole, "server", "9.2.0", "O(N), N the users", "Creates a role, or modifies its rules.", "rolename:string [rule:string]...", "request_policy:all_nodes,response_policy:all_succeeded", {}, {}, nullptr, nullptr, handlers::IsSecretOfAcl},
    {"acl|setuser", -3, kAdmin | kAclFlags, "", "", Placement::kAllShards, handlers::AclSetUser, "server", "6.0.0", "O(N), N the rules given", "Creates a user, or modifies its rules.", "username:string [rule:string]...", "request_policy:all_nodes,response_policy:all_succeeded", {}, {}, nullptr, nullptr, handlers::IsSecretOfAcl},
    {"acl|usage", -2, kAdmin | kNoScript | kStale | kNoMulti, "", "", Placement::kHome, handlers::AclUsage, "server", "9.1.0", "O(N), N the nodes and users", "Returns the units that users have consumed in the whole cluster.", "[username:string]...", "nondeterministic_output", {}, {}, nullptr, nullptr, handlers::IsSecretOfAcl},
    {"acl|users", 2, kAdmin | kAclFlags, "", "", Placement::kHome, handlers::AclUsers, "server", "6.0.0", "O(N), N the users", "Lists the names of all users.", ""},
    {"acl|whoami", 2, kAclFlags, "", "", Placement::kHome, handlers::AclWhoAmI, "server", "6.0.0", "O(1)", "Returns the user of this connection.", ""},
};
// clang-format on

inline constexpr Family kAclFamily = {
    .name = "acl", .commands = kAclRows, .subcommands = kAclSubcommandRows};

}  // namespace norn
