#include "engine/search/args.h"

#include <fmt/format.h>

#include "engine/base/number.h"
#include "engine/base/words.h"

namespace norn::search {

void Args::Fail(std::string_view message) {
  if (status_.ok()) status_ = absl::InvalidArgumentError(std::string(message));
  args_ = {};
}

void Args::FailUnknown() {
  Fail(done() ? "Missing argument" : "Unknown argument " + Quoted(args_[0]));
}

bool Args::Accept(std::string_view keyword) {
  if (done() || !WordIs(args_[0], keyword)) return false;
  args_ = args_.subspan(1);
  return true;
}

std::string_view Args::Text(std::string_view what) {
  if (done()) {
    Fail(fmt::format("Missing argument for {}", what));
    return "";
  }
  const std::string_view text = args_[0];
  args_ = args_.subspan(1);
  return text;
}

int64_t Args::Integer(std::string_view what, int64_t min, int64_t max) {
  const std::optional<int64_t> value = ParseInt64(Text(what));
  if (value && *value >= min && *value <= max) return *value;
  Fail(fmt::format("{} must be an integer from {} to {}", what, min, max));
  return min;
}

double Args::Number(std::string_view what) {
  const std::optional<double> value = ParseDouble(Text(what));
  if (!value) Fail(fmt::format("{} must be a number", what));
  return value.value_or(0);
}

std::span<const std::string_view> Args::Counted(std::string_view what) {
  const std::optional<uint64_t> count = ParseUint64(Text(what));
  if (!count || *count > args_.size()) {
    Fail(fmt::format("{} needs a count and that many arguments", what));
    return {};
  }
  const std::span<const std::string_view> part = args_.first(*count);
  args_ = args_.subspan(*count);
  return part;
}

void Args::Merge(const Args& part) {
  if (!part.status().ok()) Fail(std::string(part.status().message()));
}

std::string Quoted(std::string_view text) {
  constexpr size_t kShownBytesMax = 128;
  return fmt::format("'{}{}'", text.substr(0, kShownBytesMax),
                     text.size() > kShownBytesMax ? "..." : "");
}

}  // namespace norn::search
