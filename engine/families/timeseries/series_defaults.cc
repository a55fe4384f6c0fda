#include "engine/families/timeseries/series_defaults.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/text.h"
#include "engine/base/words.h"
#include "engine/config/config.h"
#include "engine/config/foreign.h"
#include "engine/families/timeseries/series_args.h"

namespace norn::timeseries {
namespace {

// Reads "90s" as milliseconds. The unit "m" is milliseconds, and "M" minutes. 0 needs none.
std::optional<int64_t> ParseSpan(std::string_view text) {
  if (text == "0") return 0;
  constexpr std::string_view kUnits = "msMhd";
  constexpr int64_t kUnitMs[] = {1, 1000, 60'000, 3'600'000, 86'400'000};
  const size_t unit = text.empty() ? kUnits.npos : kUnits.find(text.back());
  if (unit == kUnits.npos) return std::nullopt;
  const std::optional<int64_t> count = ParseInt64(text.substr(0, text.size() - 1));
  if (count < 0 || *count > kTimeMaxMs / kUnitMs[unit]) return std::nullopt;
  return *count * kUnitMs[unit];
}

// Reads "aggregator:bucket:retention[:alignment];...".
bool ReadAutomaticRules(std::string_view text, SeriesDefaults* defaults) {
  defaults->rules.clear();
  for (const std::string_view rule : SplitAt(text, ';')) {
    if (rule.empty()) continue;
    const std::vector<std::string_view> parts = SplitAt(rule, ':');
    if (parts.size() != 3 && parts.size() != 4) return false;
    const std::optional<Aggregator> aggregator = Aggregator::Parse(parts[0]);
    const std::optional<int64_t> bucket_ms = ParseSpan(parts[1]),
                                 retention_ms = ParseSpan(parts[2]);
    const std::optional<int64_t> align_ms = parts.size() == 4 ? ParseSpan(parts[3]) : 0;
    if (!aggregator || bucket_ms <= 0 || !retention_ms || !align_ms) return false;
    defaults->rules.push_back({*aggregator, {*bucket_ms, *align_ms}, *retention_ms});
  }
  return true;
}

bool ApplyAsOption(std::initializer_list<std::string_view> args, SeriesSettings* settings) {
  const absl::StatusOr<WriteOptions> options = ParseWriteOptions({args.begin(), args.size()});
  if (options.ok()) options->ApplyTo(*settings);
  return options.ok();
}

// `name` is spelled as a module argument, in lower case.
bool ApplyDefault(std::string_view name, std::string_view value, SeriesDefaults* defaults) {
  SeriesSettings* const settings = &defaults->settings;
  if (name == "retention_policy") return ApplyAsOption({"RETENTION", value}, settings);
  if (name == "chunk_size_bytes") return ApplyAsOption({"CHUNK_SIZE", value}, settings);
  if (name == "encoding" || name == "chunk_type")
    return ApplyAsOption({"ENCODING", value}, settings);
  if (name == "ignore_max_time_diff") {
    return ApplyAsOption({"IGNORE", value, DoubleText(settings->ignore_value).view()}, settings);
  }
  if (name == "ignore_max_val_diff") {
    return ApplyAsOption({"IGNORE", Int64Text(settings->ignore_time_ms).view(), value}, settings);
  }
  if (name == "compaction_policy") return ReadAutomaticRules(value, defaults);
  if (name == "duplicate_policy") {
    defaults->policy = ParsePolicy(value).value_or(DuplicatePolicy::kUnset);
    return defaults->policy != DuplicatePolicy::kUnset;
  }
  // Queries run on the node's threads, and nodes log in to each other as `primaryuser`.
  return name == "num_threads" || name == "oss_global_password";
}

absl::Status WrongSetting(std::string_view name) {
  return absl::InvalidArgumentError(
      fmt::format("The time series setting '{}' is unknown, or has a wrong value", name));
}

// Takes the name of an option or of a module argument.
bool ApplySetting(std::string_view spelled, std::string_view value, SeriesDefaults* defaults) {
  std::string name = Lower(spelled);
  if (name.starts_with("ts-")) name.erase(0, 3);
  std::replace(name.begin(), name.end(), '-', '_');
  return ApplyDefault(name, value, defaults);
}

}  // namespace

absl::StatusOr<SeriesDefaults> ReadSeriesDefaults(const config::Config& config) {
  SeriesDefaults defaults;
  for (const config::Directive& line : config.modules) {
    const std::vector<std::string>& words = line.words;
    if (!config::IsTimeSeriesModule(words[1])) continue;
    for (size_t at = 2; at < words.size(); at += 2) {
      if (at + 1 < words.size() && ApplySetting(words[at], words[at + 1], &defaults)) continue;
      return WrongSetting(words[at]);
    }
  }
  const config::Options& options = config.options;
  const std::pair<std::string_view, std::string_view> settings[] = {
      {"ts-retention-policy", options.ts_retention_policy},
      {"ts-chunk-size-bytes", options.ts_chunk_size_bytes},
      {"ts-encoding", options.ts_encoding},
      {"ts-duplicate-policy", options.ts_duplicate_policy},
      {"ts-ignore-max-time-diff", options.ts_ignore_max_time_diff},
      {"ts-ignore-max-val-diff", options.ts_ignore_max_val_diff},
      {"ts-compaction-policy", options.ts_compaction_policy},
  };
  for (const auto& [name, value] : settings) {
    if (!value.empty() && !ApplySetting(name, value, &defaults)) return WrongSetting(name);
  }
  return defaults;
}

}  // namespace norn::timeseries
