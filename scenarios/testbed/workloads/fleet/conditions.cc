#include "scenarios/testbed/workloads/fleet/conditions.h"

#include <absl/strings/str_split.h>

#include <optional>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/number.h"

namespace norn::scenarios::workloads {

StatusFields ParseStatusFields(const std::string& text) {
  StatusFields fields;
  const std::vector<std::string> lines = absl::StrSplit(text, "\r\n", absl::SkipEmpty());
  for (const std::string& line : lines) {
    const size_t colon = line.find(':');
    if (colon != std::string::npos) fields[line.substr(0, colon)] = line.substr(colon + 1);
  }
  return fields;
}

Condition::Condition(std::string_view word) {
  const size_t sign = word.find_first_of("=:", 1);
  CHECK(sign != std::string_view::npos);
  field = word.substr(0, sign);
  contains = word[sign] == ':';
  value = word.substr(sign + 1);
}

bool Condition::HoldsFor(const std::string& shown) const {
  if (contains) return shown.find(value) != std::string::npos;
  const size_t dots = value.find("..");
  if (dots == std::string::npos) return shown == value;
  const std::optional<int64_t> number = ParseInt64(shown);
  const std::optional<int64_t> low = dots == 0 ? INT64_MIN : ParseInt64(value.substr(0, dots));
  const std::optional<int64_t> high =
      dots + 2 == value.size() ? INT64_MAX : ParseInt64(value.substr(dots + 2));
  return number && low && high && *low <= *number && *number <= *high;
}

}  // namespace norn::scenarios::workloads
