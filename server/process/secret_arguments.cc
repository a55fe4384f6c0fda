#include "server/process/secret_arguments.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "engine/config/secret_words.h"

namespace norn::server {
namespace {

constexpr size_t kNoPosition = std::string_view::npos;

bool IsPasswordFlag(std::string_view flag) { return flag == "-a" || flag == "--pass"; }

// Overwrites what is secret in `value`, which follows `flag`. `is_first`: no other value stands between the two.
void HideValue(std::string_view flag, bool is_first, std::span<char> value) {
  const std::string_view text(value.data(), value.size());
  const std::string_view option = flag.starts_with("--") ? flag.substr(2) : "";
  if ((is_first && IsPasswordFlag(flag)) || config::IsSecretValue(option, text)) {
    std::ranges::fill(value, '*');
  }
}

}  // namespace

void HideSecretArguments(std::span<char* const> arguments) {
  std::string flag;
  bool lacks_value = false;
  for (char* const argument : arguments) {
    const std::string text = argument;
    const std::span<char> bytes(argument, text.size());
    const size_t name_end = text.find_first_of("= \t");
    const std::string name = text.substr(0, name_end);
    const bool is_flag = name.starts_with("--") || IsPasswordFlag(name);
    // A password may look like a flag, so such an argument counts both as a value and as a flag.
    if (!is_flag || lacks_value) HideValue(flag, lacks_value, bytes);
    lacks_value = is_flag && name_end == kNoPosition;
    if (!is_flag) continue;
    flag = name;
    if (!lacks_value) HideValue(flag, /*is_first=*/true, bytes.subspan(name_end + 1));
  }
}

}  // namespace norn::server
