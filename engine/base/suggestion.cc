#include "engine/base/suggestion.h"

#include <algorithm>
#include <cstddef>
#include <numeric>
#include <string>
#include <vector>

#include "engine/base/words.h"

namespace norn {
namespace {

// The optimal string alignment distance.
size_t EditsBetween(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  std::vector<size_t> previous = row;
  std::vector<size_t> before_previous = row;
  for (size_t i = 1; i <= a.size(); ++i) {
    before_previous.swap(previous);
    previous.swap(row);
    row[0] = i;
    for (size_t j = 1; j <= b.size(); ++j) {
      const size_t replaced = previous[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      row[j] = std::min({previous[j] + 1, row[j - 1] + 1, replaced});
      const bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (swapped) row[j] = std::min(row[j], before_previous[j - 2] + 1);
    }
  }
  return row.back();
}

}  // namespace

std::string_view ClosestName(std::string_view word, std::span<const std::string_view> names) {
  if (word.size() < 3 || std::ranges::find(names, word) != names.end()) return {};
  const std::string lower = Lower(word);
  size_t edits_max = std::clamp<size_t>(word.size() / 4, 1, 3);
  std::string_view closest;
  for (const std::string_view name : names) {
    if (word.size() > name.size() + edits_max) continue;
    const size_t edits = EditsBetween(lower, Lower(name));
    if (edits > edits_max) continue;
    closest = name;
    if (edits == 0) break;
    edits_max = edits - 1;
  }
  return closest;
}

}  // namespace norn
