#include "engine/families/sort/sort_order.h"

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdlib>

#include "engine/base/number.h"

namespace norn {
namespace {

int CompareNumbers(const SortItem& a, const SortItem& b) {
  if (a.number != b.number) return a.number < b.number ? -1 : 1;
  return a.element.compare(b.element);
}

int CompareTexts(const SortItem& a, const SortItem& b) {
  if (!a.text || !b.text) return static_cast<int>(a.text.has_value()) - (b.text ? 1 : 0);
  return a.text->compare(*b.text);
}

int Compare(const SortItem& a, const SortItem& b, SortBy by) {
  switch (by) {
    case SortBy::kNumber:
      return CompareNumbers(a, b);
    case SortBy::kElement:
      return a.element.compare(b.element);
    case SortBy::kText:
      break;
  }
  return CompareTexts(a, b);
}

}  // namespace

void SortItems(std::span<SortItem> items, SortBy by, bool descending, size_t count) {
  const auto before = [&](const SortItem& a, const SortItem& b) {
    const int compared = Compare(a, b, by);
    return descending ? compared > 0 : compared < 0;
  };
  // In the other orders, items that compare equal have the same element.
  if (by != SortBy::kText && count < items.size() / 4) {
    std::ranges::partial_sort(items, items.begin() + static_cast<std::ptrdiff_t>(count), before);
  } else {
    std::ranges::stable_sort(items, before);
  }
}

std::optional<double> SortNumber(std::string_view text) {
  if (const std::optional<int64_t> integer = ParseInt64(text)) return static_cast<double>(*integer);
  const std::string digits(text.substr(0, text.find('\0')));
  char* end = nullptr;
  errno = 0;
  const double number = std::strtod(digits.c_str(), &end);
  if (*end != '\0' || errno == ERANGE || std::isnan(number)) return std::nullopt;
  return number;
}

}  // namespace norn
