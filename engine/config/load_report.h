#pragma once
// Loads a configuration as Load in file.h does, but continues after an error, so that `norn-server --check` can report all errors.

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "engine/config/config.h"
#include "engine/config/file.h"

namespace norn::config {

struct LoadReport {
  Config config;  // without the lines that have errors
  // One line of text for each error, in the order of reading. No error shows a secret.
  std::vector<std::string> errors;
  std::map<std::string_view, Directive> lines;  // the line that has set each option, by its name
};

LoadReport LoadWithReport(const CommandLine& command_line, std::string_view stdin_text,
                          const FileAccess& files, const Variables& variables = {});

// Returns "FILE:LINE: 'the line': REASON", with the line's secrets redacted.
std::string ErrorLine(const Directive& where, std::string_view reason);

// Returns true if any line of `text` begins with the name of an option or another directive.
bool HasDirective(std::string_view text);

}  // namespace norn::config
