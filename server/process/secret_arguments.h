#pragma once
// Takes passwords out of the process list, where every user of the machine can read a command line.

#include <span>

namespace norn::server {

// Overwrites each secret in `arguments`, those after the program's name, with asterisks: the values of a server's secret options, of a
// tool's -a and --pass, and URLs with a login. Requires: the caller has copied the arguments.
void HideSecretArguments(std::span<char* const> arguments);

}  // namespace norn::server
