#include "engine/families/keys/scan_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/knob.h"
#include "engine/command/arguments.h"
#include "engine/command/collection_scan.h"
#include "engine/families/keys/key_handlers.h"
#include "engine/families/reach.h"
#include "engine/families/scan_options.h"

namespace norn {
namespace {

constexpr uint64_t kPositionMask = (uint64_t{1} << Db::kScanCursorBits) - 1;

uint64_t PlacesOf(const KeyMap& map) { return map.slots ? kSlotCount : map.shard_count; }

uint64_t Reversed(uint64_t position) { return ReverseBits(position, Db::kScanCursorBits); }

uint64_t ToClient(uint64_t cursor, const KeyMap& map) {
  return Reversed(cursor & kPositionMask) * PlacesOf(map) + (cursor >> Db::kScanCursorBits);
}

uint64_t FromClient(uint64_t shown, const KeyMap& map) {
  const uint64_t place = shown % PlacesOf(map);
  const uint64_t position = shown / PlacesOf(map);
  if (position > kPositionMask) return UINT64_MAX;  // no cursor of ours
  return place << Db::kScanCursorBits | Reversed(position);
}

// Nodes have their keys in the same order if this is equal.
uint64_t SeedOfOrder(const KeyMap& map) { return map.hash_seed + map.shard_count; }

// nullopt: no cursor of ours.
std::optional<uint32_t> ShardOfCursor(uint64_t cursor, const KeyMap& map) {
  const uint64_t place = cursor >> Db::kScanCursorBits;
  if (map.slots) {
    if (place >= kSlotCount) return std::nullopt;
    return map.ShardOfSlot(SlotId{static_cast<uint16_t>(place)});
  }
  if (place >= map.shard_count) return std::nullopt;
  return static_cast<uint32_t>(place);
}

// Visited by one step: enough to make the way to it worth while, few enough for others not to notice.
constexpr Knob kVisitedAtOnce("scan-keys", 2048);

// Visits about `count` entries of one shard and adds those that are wanted to `found`. Returns the cursor behind them: in the next
// shard where this one ends, 0 at the end of all.
uint64_t ScanOneShard(CommandContext& c, uint32_t shard, uint64_t cursor, const ScanFilter& filter,
                      size_t count, NextStep* found) {
  Db& db = c.keys.shard(shard).db(c.session.db);
  ReplyWriter listed(found->kept, c.reply.resp());
  std::vector<std::string> expired;
  uint64_t next = std::as_const(db).Scan(cursor, count, [&](const Entry& entry) {
    ++found->done;
    if (!filter.Names(entry) || c.keys.shard(shard).Hides(entry.key())) return;
    if (entry.ExpiredAt(c.moment.expired_up_to_ms())) {
      expired.emplace_back(entry.key());
    } else {
      listed.Bulk(entry.key());
      ++found->listed;
    }
  });
  // Looking at a key deletes it when its time is over, and SCAN has looked.
  for (const std::string& key : expired) db.FindKey(c.keys.MakeKey(key), WithoutTouch(c));
  if (next == 0) return shard + 1 < c.keys.shard_count() ? FirstScanCursorOf(shard + 1) : 0;
  return c.keys.map().slots ? next : next | FirstScanCursorOf(shard);
}

void ReplyScan(CommandContext& c, uint64_t cursor, const NextStep& found) {
  // The keys exist twice while they are copied into the reply.
  if (!c.memory.Take(found.kept.size())) return c.reply.Error(c.memory.error());
  uint64_t shown = ToClient(cursor, c.keys.map());
  if (ServesEndpoint(c.session)) shown = ToEndpointCursor(shown, SeedOfOrder(c.keys.map()));
  c.reply.Array(2);
  c.reply.Bulk(fmt::format_int(shown).c_str());
  c.reply.Array(found.listed);
  c.reply.Raw(found.kept.view());
}

}  // namespace

uint64_t FirstScanCursorOf(uint32_t shard) { return uint64_t{shard} << Db::kScanCursorBits; }

uint32_t ScanShard(std::string_view cursor_word, const KeyMap& map) {
  return ShardOfCursor(FromClient(ParseScanCursor(cursor_word).value_or(0), map), map).value_or(0);
}

namespace handlers {

void Scan(CommandContext& c) {
  std::optional<uint64_t> shown = ParseScanCursor(c.word(1));
  if (!shown) return c.reply.Error("ERR invalid cursor");
  if (ServesEndpoint(c.session)) shown = FromEndpointCursor(*shown, SeedOfOrder(c.keys.map()));
  const std::optional<ScanOptions> options = ReadScanOptions(c.words, c.reply);
  if (!options) return;
  NextStep all_at_once;
  NextStep& found = c.next != nullptr ? *c.next : all_at_once;
  uint64_t cursor = found.begun ? found.position : FromClient(*shown, c.keys.map());
  found.begun = true;
  std::optional<uint32_t> shard = ShardOfCursor(cursor, c.keys.map());
  if (!shard) return ReplyScan(c, 0, found);
  found.kept.set_limit(c.reply.out().limit());
  // ScanShard does not know of checksums, so the first step may have the token of another shard.
  while (c.next == nullptr || *shard == found.shard) {
    const size_t wanted = std::min(options->count - found.done, kVisitedAtOnce.value());
    cursor = ScanOneShard(c, *shard, cursor, options->filter, wanted, &found);
    if (cursor == 0 || found.done >= options->count) return ReplyScan(c, cursor, found);
    found.met_empty_shard = c.keys.shard(*shard).db(c.session.db).Size() == 0;
    shard = ShardOfCursor(cursor, c.keys.map());
    if (c.next != nullptr) break;
  }
  found.position = cursor;
  found.shard = *shard;
  found.asked = true;
}

}  // namespace handlers
}  // namespace norn
