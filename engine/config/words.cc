#include "engine/config/words.h"

#include <fmt/format.h>

#include <utility>

#include "absl/strings/str_split.h"
#include "engine/base/text.h"

#include "engine/base/number.h"

namespace norn::config {

std::optional<std::vector<std::string>> SplitWords(std::string_view line) {
  std::vector<std::string> words;
  if (!norn::SplitWords(line, &words)) return std::nullopt;
  return words;
}

std::vector<std::string> SplitAtBlanks(std::string_view text) {
  if (text.empty()) return {};
  return absl::StrSplit(ToAbsl(text), ' ');
}

std::optional<int64_t> ParsePercent(std::string_view word) {
  if (word.size() < 2 || word.back() != '%') return std::nullopt;
  const std::optional<int64_t> percent = ParseInt64(word.substr(0, word.size() - 1));
  if (!percent || *percent < 0) return std::nullopt;
  return -*percent;
}

std::string ShortBytes(uint64_t bytes) {
  constexpr std::pair<int, std::string_view> kUnits[] = {{30, "gb"}, {20, "mb"}, {10, "kb"}};
  for (const auto& [shift, unit] : kUnits) {
    const uint64_t size = uint64_t{1} << shift;
    if (bytes != 0 && bytes % size == 0) return fmt::format("{}{}", bytes / size, unit);
  }
  return fmt::format("{}", bytes);
}

std::string_view Trim(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  const size_t first = text.find_first_not_of(kBlanks);
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(kBlanks) - first + 1);
}

}  // namespace norn::config
