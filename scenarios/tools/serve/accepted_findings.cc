#include "scenarios/tools/serve/accepted_findings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "engine/base/plain_text.h"
#include "engine/base/words.h"
#include "scenarios/tools/serve/fault_points.h"

namespace norn::scenarios::suite {

std::string FindingKey::Text() const { return outcome + " | " + pattern + " | " + error; }

bool FindingKey::Accepts(const FindingKey& finding) const {
  const auto fits = [&](std::string FindingKey::*field) {
    return WordIs(this->*field, "any") || WordIs(this->*field, Lower(finding.*field));
  };
  return fits(&FindingKey::outcome) && fits(&FindingKey::pattern) && fits(&FindingKey::error);
}

absl::StatusOr<std::vector<FindingKey>> ParseAcceptedFindings(std::string_view bytes) {
  const absl::StatusOr<std::string> text = PlainText(bytes);
  if (!text.ok()) return text.status();
  std::set<std::string_view> outcomes = {"any"};
  for (const CommandFault& fault : kCommandFaults) outcomes.insert(fault.outcome);
  std::vector<FindingKey> keys;
  size_t number = 0;
  for (const absl::string_view line : absl::StrSplit(*text, '\n')) {
    ++number;
    std::vector<std::string> fields = absl::StrSplit(line, '|');
    for (std::string& field : fields) absl::StripAsciiWhitespace(&field);
    if (absl::StripAsciiWhitespace(line).empty() || fields[0].starts_with('#')) continue;
    if (fields.size() != 3 || std::ranges::count(fields, std::string()) > 0) {
      return absl::InvalidArgumentError(fmt::format(
          "line {}: write OUTCOME | COMMAND | ERROR, as the report does after `accept:`", number));
    }
    if (!outcomes.contains(Lower(fields[0]))) {
      return absl::InvalidArgumentError(fmt::format("line {}: {} is no outcome; there are: {}",
                                                    number, QuoteWord(fields[0]),
                                                    fmt::join(outcomes, ", ")));
    }
    keys.push_back({fields[0], fields[1], fields[2]});
  }
  return keys;
}

}  // namespace norn::scenarios::suite
