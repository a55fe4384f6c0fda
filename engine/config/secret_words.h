#pragma once
// Which words of a configuration are secrets, which other users of the machine must not see in the process list or in a file.

#include <string_view>

namespace norn::config {

// Returns true if `value`, which follows the option or directive `name`, may hold a password, its hash, or a command's new name.
bool IsSecretValue(std::string_view name, std::string_view value);

// Returns true if a line of a configuration file has such a value.
bool HasSecret(std::string_view text);

}  // namespace norn::config
