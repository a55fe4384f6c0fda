#include "engine/config/secret_words.h"

#include <algorithm>
#include <string>
#include <vector>

#include "engine/config/config.h"
#include "engine/config/words.h"

namespace norn::config {
namespace {

bool LineHasSecret(std::string_view line) {
  if (line.starts_with('#')) return false;
  const std::vector<std::string> words = SplitWords(line).value_or(SplitAtBlanks(line));
  return words.size() > 1 &&
         std::any_of(words.begin() + 1, words.end(),
                     [&words](const std::string& word) { return IsSecretValue(words[0], word); });
}

}  // namespace

bool IsSecretValue(std::string_view name, std::string_view value) {
  constexpr size_t kNone = std::string_view::npos;
  if (value.empty()) return false;
  if (value.find('@', value.find("://")) != kNone) return true;  // a URL with a login
  const std::string directive = Lower(name);
  if (directive == "user") return value.find_first_of("><#!") != kNone;
  // A module's arguments can have a password too.
  return directive == "rename-command" || directive == "loadmodule" || IsSensitive(directive);
}

bool HasSecret(std::string_view text) {
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size());
    if (LineHasSecret(Trim(text.substr(0, end)))) return true;
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return false;
}

}  // namespace norn::config
