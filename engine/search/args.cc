#include "engine/search/args.h"

#include <fmt/format.h>

#include "engine/base/number.h"

namespace norn::search {

void Args::FailUnknown() {
  Fail(done() ? "Missing argument" : "Unknown argument " + Quoted(Peek()));
}

std::string_view Args::Text(std::string_view what) {
  if (done()) Fail(fmt::format("Missing argument for {}", what));
  return Next();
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
  if (!count || *count > left()) {
    Fail(fmt::format("{} needs a count and that many arguments", what));
    return {};
  }
  return Next(*count);
}

void Args::Merge(const Args& part) {
  if (!part.status().ok()) Fail(std::string(part.status().message()));
  inexact_.Add(part.inexact_);
}

bool Args::AcceptInexact(std::string_view keyword, Inexact why) {
  if (!Accept(keyword)) return false;
  inexact_.Add(why);
  return true;
}

void Args::Rewrite(size_t begin, size_t end, std::vector<std::string> form) {
  CHECK(begin <= end && end <= all_.size());
  rewritten_[begin] = {end, std::move(form)};
}

std::vector<std::string> Args::Portable() const {
  std::vector<std::string> portable;
  size_t at = 0;
  for (const auto& [begin, rewritten] : rewritten_) {
    CHECK(at <= begin);
    for (; at < begin; ++at) portable.emplace_back(all_[at]);
    portable.insert(portable.end(), rewritten.form.begin(), rewritten.form.end());
    at = rewritten.end;
  }
  for (; at < all_.size(); ++at) portable.emplace_back(all_[at]);
  return portable;
}

std::string Quoted(std::string_view text) {
  constexpr size_t kShownBytesMax = 128;
  return fmt::format("'{}{}'", text.substr(0, kShownBytesMax),
                     text.size() > kShownBytesMax ? "..." : "");
}

}  // namespace norn::search
