#pragma once
// What is repeated elsewhere of commands that hand out entries: who has what from now on, in words that do not depend on the
// time or on what the stream holds, and that older servers know: Redis 6 too, where `rdb-write-version` is its own.

#include <cstddef>
#include <string_view>

#include "engine/command/command.h"
#include "engine/families/streams/stream_value.h"

namespace norn {

// Of one group of one key. Call after the change it tells of.
class StreamRepeat {
 public:
  StreamRepeat(CommandContext& c, std::string_view key, std::string_view group_name,
               const StreamGroup& group)
      : c_(c), key_(key), group_name_(group_name), group_(group) {}

  void Claim(StreamId id, const StreamPending& pending);
  // Its entry is gone, so it is pending for nobody.
  void Drop(StreamId id, const StreamPending& pending);
  void Position();
  void Consumer(std::string_view name);

 private:
  CommandContext& c_;
  std::string_view key_;
  std::string_view group_name_;
  const StreamGroup& group_;
};

// Asks for the memory of handing out `count` entries: their pending entries, and the claims that repeat them. `name_bytes`: of the key,
// the group and the consumer together. False: the error is replied.
bool TakeForClaims(CommandContext& c, uint64_t count, size_t name_bytes);

// The command's own words, without what Redis 6 refuses where it may be a reader: how many entries were added, read, deleted. Such
// words begin at `options_at`.
void RepeatWithoutCounts(CommandContext& c, size_t options_at);

}  // namespace norn
