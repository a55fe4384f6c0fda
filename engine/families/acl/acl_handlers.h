#pragma once
// The handlers of ACL; acl_rows.h names them.

#include "engine/command/command.h"

namespace norn::handlers {

void AclCat(CommandContext& c);
void AclDelRole(CommandContext& c);
void AclDelUser(CommandContext& c);
void AclDryRun(CommandContext& c);
void AclGenPass(CommandContext& c);
void AclGetRole(CommandContext& c);
void AclGetUser(CommandContext& c);
void AclHelp(CommandContext& c);
void AclList(CommandContext& c);
void AclLoad(CommandContext& c);
void AclLog(CommandContext& c);
void AclRoles(CommandContext& c);
void AclSave(CommandContext& c);
void AclSetRole(CommandContext& c);
void AclSetUser(CommandContext& c);
void AclUsage(CommandContext& c);
void AclUsers(CommandContext& c);
void AclWhoAmI(CommandContext& c);

// Names and rules of users reach no log.
bool IsSecretOfAcl(std::span<const std::string_view> words, size_t at);

}  // namespace norn::handlers
