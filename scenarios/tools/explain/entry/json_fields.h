#pragma once
// The strings and numbers of one JSON object, by name, as far as a line of a log needs it: whatever is deeper inside counts as if it
// were not, and what is broken holds nothing.

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace norn::scenarios {

class JsonFields {
 public:
  explicit JsonFields(std::string_view text);

  std::optional<std::string> Find(std::string_view name) const;

 private:
  std::vector<std::pair<std::string, std::string>> fields_;
};

}  // namespace norn::scenarios
