#pragma once
// The shared users and options as backups and archives keep them: one command on each line, quoted as in a config file.
//
//   "CONFIG" "SET" "maxmemory-policy" "allkeys-lru"
//   "ACL" "SETUSER" "shop" "reset" "on" "#5e88..." "~cart:*" "+@all"
//
// The default user comes last, since it may end the login of the client that runs the commands. Passwords appear only as hashes.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/users.h"
#include "engine/shared_config/state.h"

namespace norn::shared_config {

// `users` are those in force on this node, which differ from their records in the passwords of the default user.
std::string SettingsScript(const State& state, const acl::Users& users);

// Returns nullopt if a line is malformed, or is another command than those two.
std::optional<std::vector<std::vector<std::string>>> ParseSettingsScript(std::string_view script);

}  // namespace norn::shared_config
