#include "engine/families/streams/stream_repeat.h"

#include <vector>

#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/command/command_budget.h"
#include "engine/families/streams/stream_words.h"
#include "engine/persist/rdb_format.h"

namespace norn {

namespace {

// Redis 7.0 brought the counts and this version.
bool ReadersCount(const CommandContext& c) {
  return c.options.rdb_write_version >= persist::kRdbVersionListpacks;
}

}  // namespace

void StreamRepeat::Claim(StreamId id, const StreamPending& pending) {
  if (!c_.effect.wanted()) return;
  c_.effect.Instead(
      {"XCLAIM", key_, group_name_, pending.consumer_name(), "0", StreamIdText(id).view(), "TIME",
       Int64Text(pending.delivered_ms()).view(), "RETRYCOUNT",
       Int64Text(NORN_PLANTED("claim-count") ? 1 : static_cast<int64_t>(pending.deliveries)).view(),
       "FORCE", "JUSTID", "LASTID", StreamIdText(group_.last_id).view()});
}

// Redis 6 would go on to list it as pending after a claim.
void StreamRepeat::Drop(StreamId id, const StreamPending& pending) {
  if (ReadersCount(c_) && !pending.is_released()) return Claim(id, pending);
  c_.effect.Instead({"XACK", key_, group_name_, StreamIdText(id).view()});
}

void StreamRepeat::Position() {
  if (!c_.effect.wanted()) return;
  const StreamIdText id(group_.last_id);
  if (!ReadersCount(c_)) {
    return c_.effect.Instead({"XGROUP", "SETID", key_, group_name_, id.view()});
  }
  c_.effect.Instead({"XGROUP", "SETID", key_, group_name_, id.view(), "ENTRIESREAD",
                     Int64Text(group_.entries_read).view()});
}

void StreamRepeat::Consumer(std::string_view name) {
  if (!c_.effect.wanted()) return;
  c_.effect.Instead({"XGROUP", "CREATECONSUMER", key_, group_name_, name});
}

bool TakeForClaims(CommandContext& c, uint64_t count, size_t name_bytes) {
  constexpr uint64_t kPendingBytes = 128;
  constexpr uint64_t kClaimBytes = 190;  // without its names
  constexpr uint64_t kClaimArgs = 16;
  if (c.memory.Take(count *
                    (kPendingBytes + BytesOfEffects(c, kClaimBytes + name_bytes, kClaimArgs))))
    return true;
  return c.reply.Error(c.memory.error()), false;
}

void RepeatWithoutCounts(CommandContext& c, size_t options_at) {
  if (!c.effect.wanted() || ReadersCount(c)) return;
  std::vector<std::string_view> words;
  for (size_t i = 0; i < c.count(); ++i) {
    const std::string_view word = c.word(i);
    const bool counts =
        i >= options_at && (WordIs(word, "entriesread") || WordIs(word, "entriesadded") ||
                            WordIs(word, "maxdeletedid"));
    counts ? void(++i) : words.push_back(word);
  }
  c.effect.Instead(words);
}

}  // namespace norn
