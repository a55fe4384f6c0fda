#pragma once
// SCAN's cursor over the shards of a node: they are walked one after the other, so that a call needs one shard's token at a time.
//
//   cursor = place << Db::kScanCursorBits | the rest of the shard's own cursor
//
// The place is a shard. In slot mode it is a slot, which tells the shard; shards are still walked one after the other, each from
// its first slot, which has the shard's number.
//
// 0 begins at shard 0 and, as an answer, means the end.
//
// A client sees it as reversed(rest) * places + place: positions are points in hash space, whose low bits are zero in all but huge
// tables, so that cursors are small numbers. Some clients keep them in 32 bits (redis-cli --cluster import).

#include <cstdint>
#include <string_view>

#include "engine/keyspace/key_map.h"

namespace norn {

// The shard where a SCAN with this cursor word begins. Any word has one: SCAN itself refuses what is no cursor.
uint32_t ScanShard(std::string_view cursor_word, const KeyMap& map);

// The NextStep::position of a SCAN that begins with `shard`.
uint64_t FirstScanCursorOf(uint32_t shard);

}  // namespace norn
