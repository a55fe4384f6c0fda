#pragma once
// What a scenario file says and no seed can ever do: a fault behind the end of the story, a rule without `every`, options of replicas where
// there are none. Mostly a typing mistake, which would make every run pass.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// Where the file says what.
struct KeyLines {
  std::map<std::string, uint32_t> keys;  // "faults.crash.every"
  std::vector<uint32_t> plan;            // of each planned fault, in the scenario's order

  bool Has(const std::string& key) const { return keys.contains(key); }
};

struct IdleKey {
  uint32_t line = 1;
  std::string key;
  std::string reason;
};

// Returns the first such key; nullopt: each can take effect.
std::optional<IdleKey> FindIdleKey(const Scenario& scenario, const KeyLines& lines);

}  // namespace norn::scenarios
