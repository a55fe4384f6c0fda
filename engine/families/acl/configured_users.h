#pragma once
// The users and roles that a configuration names: to start with, and for CONFIG REWRITE.

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/acl/users.h"
#include "engine/config/config.h"

namespace norn {

// Those of its "role" lines. Errors as below.
absl::StatusOr<acl::Roles> ConfiguredRoles(const config::Config& config);

// Those of its "user" lines and, without a line of its own, the default user with requirepass. InvalidArgument: the message is a
// config file error (file.h).
absl::StatusOr<acl::Users> ConfiguredUsers(const config::Config& config);

// The lines that CONFIG REWRITE puts in the place of the user and role lines of the server's own file, so that the next start has these.
// nullopt: those lines say so already, or an aclfile does. FailedPrecondition: an included file says otherwise.
absl::StatusOr<std::optional<std::vector<std::string>>> UserLinesToWrite(
    const config::Config& config, const acl::Users& users, const acl::Roles& roles = {});

}  // namespace norn
