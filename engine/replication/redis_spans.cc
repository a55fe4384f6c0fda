#include "engine/replication/redis_spans.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <iterator>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/number.h"

namespace norn {

std::optional<RedisSpans> RedisSpans::Parse(std::string_view text) {
  RedisSpans spans;
  spans.releases_.clear();
  const std::vector<std::string> items = absl::StrSplit(std::string(text), ',');
  for (const std::string_view item : items) {
    const size_t colon = item.find(':');
    if (colon == std::string_view::npos) return std::nullopt;
    const std::optional<int64_t> from = ParseInt64(item.substr(0, colon));
    const std::optional<uint64_t> number = ParseUint64(item.substr(colon + 1));
    if (!from || !number || *number > UINT16_MAX) return std::nullopt;
    const auto release = static_cast<RedisRelease>(*number);
    const auto last = spans.releases_.rbegin();
    const bool follows =
        spans.releases_.empty() ? *from == 0 : *from > last->first && release != last->second;
    if (!follows) return std::nullopt;
    spans.releases_[*from] = release;
  }
  if (spans.releases_.empty()) return std::nullopt;
  return spans;
}

std::string RedisSpans::Text() const {
  std::string text;
  for (const auto& [from, release] : releases_) {
    text += fmt::format("{}{}:{}", text.empty() ? "" : ",", from, static_cast<int>(release));
  }
  return text;
}

RedisRelease RedisSpans::ReleaseAt(StreamOffset at) const {
  CHECK(at >= 0);
  return std::prev(releases_.upper_bound(at))->second;
}

StreamOffset RedisSpans::EndOfSpanAt(StreamOffset at) const {
  const auto next = releases_.upper_bound(at);
  return next == releases_.end() ? kNoEnd : next->first;
}

bool RedisSpans::ContinueWith(StreamOffset at, const RedisSpans& next) {
  std::map<StreamOffset, RedisRelease> joined(releases_.begin(), releases_.lower_bound(at));
  if (joined.empty() || joined.rbegin()->second != next.ReleaseAt(at)) {
    joined[at] = next.ReleaseAt(at);
  }
  joined.insert(next.releases_.upper_bound(at), next.releases_.end());
  return std::exchange(releases_, joined) != joined;
}

void RedisSpans::DropBefore(StreamOffset at) {
  const RedisRelease release = ReleaseAt(at);
  releases_.erase(releases_.begin(), releases_.upper_bound(at));
  releases_[0] = release;
}

}  // namespace norn
