#include "engine/families/timeseries/redis_options.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "engine/base/words.h"
#include "engine/session/redis_source.h"

namespace norn::timeseries {
namespace {

constexpr auto kFirstReleaseWithIgnore = static_cast<RedisRelease>(704);

// Returns the arguments from the first `option` on; none if there is no such argument.
ArgList FromOption(ArgList command, std::string_view option) {
  const auto is_option = [option](std::string_view arg) { return WordIs(arg, option); };
  return {std::ranges::find_if(command, is_option), command.end()};
}

LabelSet RedisLabels(ArgList from_labels, bool has_timestamp) {
  // Redis appends the time to a command that had none. The primary has no label of it.
  const size_t count = from_labels.size();
  if (has_timestamp && count > 2 && from_labels[count - 2] == "TIMESTAMP") {
    from_labels = from_labels.first(count - 2);
  }
  LabelSet labels;
  for (size_t at = 1; at + 1 < from_labels.size(); at += 2) {
    labels.Add({from_labels[at], from_labels[at + 1]});
  }
  return labels;
}

std::vector<std::string_view> LabelArgsOf(const WriteOptions& options) {
  std::vector<std::string_view> args;
  if (!options.labels) return args;
  args.emplace_back("LABELS");
  for (const Label label : *options.labels) args.insert(args.end(), {label.name, label.value});
  return args;
}

}  // namespace

absl::StatusOr<WriteOptions> ParseRedisOptions(ArgList command, RedisOptionUse use,
                                               RedisRelease release) {
  std::vector<std::string_view> args;
  const auto take = [&](std::string_view option, size_t values) {
    const ArgList found = FromOption(command, option);
    const ArgList taken = found.first(std::min(found.size(), 1 + values));
    args.insert(args.end(), taken.begin(), taken.end());
    return !found.empty();
  };
  if (use.on_duplicate) take("on_duplicate", 1);
  if (use.timestamp) take("timestamp", 1);
  if (use.encoding && !take("encoding", 1) && !take("compressed", 0)) take("uncompressed", 0);
  if (use.settings) {
    for (const std::string_view option : {"retention", "chunk_size", "duplicate_policy"}) {
      take(option, 1);
    }
    if (release == RedisRelease::kUnknown && !FromOption(command, "ignore").empty()) {
      return absl::InvalidArgumentError(std::string(kUnknownInRedis) +
                                        "releases of Redis differ in IGNORE");
    }
    if (release >= kFirstReleaseWithIgnore) take("ignore", 2);
  }
  absl::StatusOr<WriteOptions> options = ParseWriteOptions(args);
  if (!options.ok() || !use.settings) return options;
  if (const ArgList labels = FromOption(command, "labels"); !labels.empty()) {
    options->labels = RedisLabels(labels, use.timestamp);
  }
  return options;
}

bool AreSameOptions(const WriteOptions& a, const WriteOptions& b) {
  const auto fields = [](const WriteOptions& one) {
    return std::tie(one.retention_ms, one.chunk_bytes, one.compressed, one.policy, one.ignore,
                    one.on_duplicate, one.timestamp);
  };
  return fields(a) == fields(b) && LabelArgsOf(a) == LabelArgsOf(b);
}

}  // namespace norn::timeseries
