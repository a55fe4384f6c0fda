#pragma once
// The memory that a cold value takes when it returns. A table of short members takes several times
// the bytes of its record, so the address of an object of a core type has that ratio as its tag.

#include <algorithm>
#include <cstdint>

#include "engine/keyspace/cold_values.h"

namespace norn {

inline constexpr uint64_t kRatioTagUnit = 4;  // the tag of a ratio of 1

// Returns the tag for the address of an object's record. Requires an object of a core type.
inline uint8_t RatioTagOf(const Entry& entry, tier::ColdAddress address) {
  const uint64_t tag = kRatioTagUnit * entry.OutsideBytes() / address.size_bytes() + 1;
  return static_cast<uint8_t>(std::min<uint64_t>(tag, tier::ColdAddress::kTagMax));
}

// Returns the memory that the value will take. Requires cold.IsCold(). The address of a named type
// has the type's number as its tag, so that ratio is a fixed estimate.
inline uint64_t ReturnedBytesOf(const Entry& cold) {
  constexpr uint64_t kNamedRatio = 2;
  const tier::ColdAddress address = AddressOf(cold);
  if (cold.type() == ValueType::kNamed) return kNamedRatio * address.size_bytes();
  return address.size_bytes() * std::max<uint64_t>(address.tag(), kRatioTagUnit) / kRatioTagUnit;
}

}  // namespace norn
