#pragma once
// What users have consumed. A unit is a kilobyte of request and reply, or the executor time of one GET.

#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace norn::meter {

// So a byte is one part.
inline constexpr uint64_t kPartsPerUnit = 1024;

struct Usage {
  bool operator==(const Usage&) const = default;
  void Add(const Usage& other) {
    commands += other.commands;
    extra_parts += other.extra_parts;
    delayed_us += other.delayed_us;
  }
  double units() const {
    return static_cast<double>(commands) + static_cast<double>(extra_parts) / kPartsPerUnit;
  }
  uint64_t whole_units() const { return commands + extra_parts / kPartsPerUnit; }

  uint64_t commands = 0;     // each costs at least one unit
  uint64_t extra_parts = 0;  // what they cost beyond that
  uint64_t delayed_us = 0;   // for how long the rate held clients back, summed over executors
};

using UsageByUser = std::map<std::string, Usage, std::less<>>;

// The part of a user's rate that each node may grant, from 1 to kWholeRate. A user without an entry has all of it.
inline constexpr uint32_t kWholeRate = 1 << 20;
using RateShares = std::map<std::string, uint32_t, std::less<>>;

}  // namespace norn::meter
