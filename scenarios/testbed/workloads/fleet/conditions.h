#pragma once
// The conditions of the steps `await` and `hold`: FIELD=TEXT, FIELD=LOW..HIGH with either bound left out, and FIELD:PART.
//
// Pure.

#include <map>
#include <string>
#include <string_view>

namespace norn::scenarios::workloads {

using StatusFields = std::map<std::string, std::string>;

// Reads lines of NAME:VALUE.
StatusFields ParseStatusFields(const std::string& text);

struct Condition {
  // Requires: `word` has '=' or ':' after its first character.
  explicit Condition(std::string_view word);

  bool HoldsFor(const std::string& shown) const;

  std::string field;
  bool contains = false;
  std::string value;
};

}  // namespace norn::scenarios::workloads
