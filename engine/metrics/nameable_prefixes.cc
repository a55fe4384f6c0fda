#include "engine/metrics/nameable_prefixes.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace norn {
namespace {

constexpr size_t kNamedPrefixesMax = 16;
constexpr uint64_t kNamedBytesMin = 1 << 20;
constexpr size_t kPrefixWordBytesMax = 32;
constexpr std::ptrdiff_t kPrefixDigitsMax = 2;

bool IsPlainPrefix(std::string_view prefix) {
  constexpr std::string_view kAllowed =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_{}-";
  if (!prefix.ends_with(':')) return false;
  const std::string_view word = prefix.substr(0, prefix.size() - 1);
  return !word.empty() && word.size() <= kPrefixWordBytesMax &&
         word.find_first_not_of(kAllowed) == std::string_view::npos &&
         std::ranges::count_if(word, [](char c) { return c >= '0' && c <= '9'; }) <=
             kPrefixDigitsMax;
}

}  // namespace

std::vector<PrefixRow> NameablePrefixes(const PrefixReport& report) {
  const uint64_t bytes_min = std::max(kNamedBytesMin, report.total.bytes / 100);
  std::vector<PrefixRow> named;
  for (const PrefixRow& row : report.rows) {
    if (named.size() == kNamedPrefixesMax) break;
    if (row.sums.bytes >= bytes_min && IsPlainPrefix(row.prefix)) named.push_back(row);
  }
  return named;
}

}  // namespace norn
