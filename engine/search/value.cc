#include "engine/search/value.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "engine/base/number.h"

namespace norn::search {

bool Value::IsTrue() const {
  if (kind == Kind::kNumber) return number != 0;
  return !text.empty() || !list.empty();
}

std::optional<double> Value::ToNumber() const {
  if (kind == Kind::kNumber) return number;
  if (!is_text()) return std::nullopt;
  return text.empty() ? 0 : ParseDouble(text);
}

std::string Value::ToText() const {
  if (kind != Kind::kNumber || !text.empty()) return text;
  if (std::isnan(number)) return "nan";
  if (std::fabs(number) < 0x1p63 && number == std::floor(number)) {
    return std::string(Int64Text(static_cast<int64_t>(number)).view());
  }
  return fmt::format("{:.12g}", number);
}

size_t Value::ListBytes() const {
  size_t bytes = 0;
  for (const Value& item : list) bytes += item.UsedBytes();
  return bytes;
}

int Compare(const Value& a, const Value& b) {
  if (a.is_nil() || b.is_nil()) return int{a.is_nil()} - int{b.is_nil()};
  if (a.kind != b.kind) return a.kind < b.kind ? -1 : 1;
  if (a.is_text()) return std::clamp(a.text.compare(b.text), -1, 1);
  if (a.kind == Value::Kind::kNumber) {
    if (std::isnan(a.number) || std::isnan(b.number)) {
      return int{std::isnan(a.number)} - int{std::isnan(b.number)};
    }
    return int{a.number > b.number} - int{a.number < b.number};
  }
  for (size_t i = 0; i < std::min(a.list.size(), b.list.size()); ++i) {
    if (const int order = Compare(a.list[i], b.list[i]); order != 0) return order;
  }
  return int{a.list.size() > b.list.size()} - int{a.list.size() < b.list.size()};
}

int CompareForSort(const Value& a, const Value& b, bool descending) {
  const int order = Compare(a, b);
  return descending && !a.is_nil() && !b.is_nil() ? -order : order;
}

}  // namespace norn::search
