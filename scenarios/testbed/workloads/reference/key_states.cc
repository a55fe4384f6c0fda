#include "scenarios/testbed/workloads/reference/key_states.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "engine/base/number.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

// Unix times: before every simulated clock, and before the absolute expiries of drawn commands.
constexpr int64_t kUnixTimeMinMs = 1'600'000'000'000;
constexpr int64_t kAbsoluteExpiryMinMs = 4'000'000'000'000;
constexpr size_t kShownStateBytes = 600;

bool IsSameState(const Words& read, const Reply& got, const Reply& expected,
                 const TimeSlack& slack) {
  if (got.type != expected.type || got.elements.size() != expected.elements.size()) return false;
  for (size_t i = 0; i < got.elements.size(); ++i) {
    if (i > 0 && IsLocalStreamDetail(got.elements[i - 1].text)) continue;
    if (!IsSameState(read, got.elements[i], expected.elements[i], slack)) return false;
  }
  if (got.text == expected.text) return true;
  const int64_t got_ms = ParseInt64(got.text).value_or(0);
  const int64_t expected_ms = ParseInt64(expected.text).value_or(0);
  if (std::min(got_ms, expected_ms) < kUnixTimeMinMs) return false;
  int64_t slack_ms = expected_ms < kAbsoluteExpiryMinMs ? slack.relative_ms : 0;
  if (read[0] == "XINFO") slack_ms = slack.delivery_ms;
  if (read[0] == "PEXPIRETIME") slack_ms = std::max(slack_ms, slack.moved_ms);
  return std::abs(got_ms - expected_ms) <= slack_ms;
}

}  // namespace

void NamedKeys::Note(const Words& command, const std::string& prefix) {
  bool has_fields = false;
  for (const std::string& argument : command) {
    if (argument.starts_with(prefix)) {
      keys_.insert(argument);
      recent_keys_.insert(argument);
    } else if (has_fields) {
      timed_fields_.insert(argument);
    }
    has_fields |= argument == "FIELDS";
    // Both create a stream, also in a script.
    has_streams_ |= argument == "XADD" || argument == "XGROUP";
  }
}

Commands NamedKeys::TakeStateReads(bool all) {
  Commands reads;
  for (const std::string& key : all ? keys_ : recent_keys_) {
    reads.push_back({"PEXPIRETIME", key});
    reads.push_back({"DEBUG", "DIGEST-VALUE", key});
    if (has_streams_) reads.push_back({"XINFO", "STREAM", key, "FULL", "COUNT", "0"});
    if (timed_fields_.empty()) continue;
    Words& fields = reads.emplace_back(
        Words{"HPEXPIRETIME", key, "FIELDS", std::to_string(timed_fields_.size())});
    fields.insert(fields.end(), timed_fields_.begin(), timed_fields_.end());
  }
  recent_keys_.clear();
  return reads;
}

std::string StateDifference(const Commands& reads, std::span<const Reply> got,
                            std::span<const Reply> expected, const TimeSlack& slack) {
  for (size_t i = 0; i < reads.size(); ++i) {
    if (IsSameState(reads[i], got[i], expected[i], slack)) continue;
    return fmt::format("{:?} shows {:?} instead of {:?}", Shown(reads[i]),
                       FlatText(got[i]).substr(0, kShownStateBytes),
                       FlatText(expected[i]).substr(0, kShownStateBytes));
  }
  return "";
}

}  // namespace norn::scenarios::workloads
