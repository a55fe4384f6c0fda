#pragma once
// Texts that main prints, made from the option table.

#include <string>

namespace norn::config {

// --help: the usage, on one screen.
std::string HelpText();

// --print-config: a config file with every option at its default and its doc as a comment.
std::string DefaultFile();

}  // namespace norn::config
