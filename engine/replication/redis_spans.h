#pragma once
// Records which parts of a replication stream Redis has written. A replica relays its primary's stream unchanged, so its own replicas need
// this to give each command its meaning (engine/session/redis_source.h).
//
//     offset   0 -------- Redis 8.2 -------- 5123 -------- norn -------->      text: "0:802,5123:0"
//
// A replica announces kRedisSpansCapability. Its primary then sends the text behind the id of +CONTINUE, or as a field of the snapshot.

#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/redis_release.h"
#include "engine/replication/offset.h"

namespace norn {

class RedisSpans {
 public:
  static constexpr StreamOffset kNoEnd = std::numeric_limits<StreamOffset>::max();

  // The whole stream is of one release.
  explicit RedisSpans(RedisRelease release = RedisRelease::kNone) : releases_{{0, release}} {}
  // Returns nullopt if `text` is not what Text returns.
  static std::optional<RedisSpans> Parse(std::string_view text);
  std::string Text() const;

  // ReleaseAt, EndOfSpanAt and HasRedisFrom require at >= 0.
  RedisRelease ReleaseAt(StreamOffset at) const;
  // Returns the first offset after `at` that has another release, or kNoEnd.
  StreamOffset EndOfSpanAt(StreamOffset at) const;
  bool HasRedisFrom(StreamOffset at) const {
    return ReleaseAt(at) != RedisRelease::kNone || EndOfSpanAt(at) != kNoEnd;
  }

  // Takes the spans of `next` from `at` on. Returns whether any release has changed.
  bool ContinueWith(StreamOffset at, const RedisSpans& next);
  // Forgets the spans that end at or before `at`.
  void DropBefore(StreamOffset at);

  bool operator==(const RedisSpans&) const = default;

 private:
  // By the first offset of each span. The first is 0, and neighbours have different releases.
  std::map<StreamOffset, RedisRelease> releases_;
};

}  // namespace norn
