#pragma once
// Reads one field of a reply of INFO. A missing field is empty, or 0.

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/number.h"

namespace norn::net {

inline std::string_view FieldOfInfo(std::string_view info, std::string_view name) {
  const std::string start = fmt::format("\n{}:", name);
  const size_t at = info.find(start);
  if (at == std::string_view::npos) return {};
  info.remove_prefix(at + start.size());
  return info.substr(0, info.find('\r'));
}

inline uint64_t NumberOfInfo(std::string_view info, std::string_view name) {
  return ParseUint64(FieldOfInfo(info, name)).value_or(0);
}

}  // namespace norn::net
