#include "engine/command/collection_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

#include "engine/base/glob.h"
#include "engine/base/hash.h"
#include "engine/base/number.h"
#include "engine/command/arguments.h"

namespace norn {
namespace {

// Behind an endpoint, a cursor has only the highest 37 of its 48 bits. The others are zero unless a table has more than four million
// segments.
constexpr int kDroppedCursorBits = 11;
constexpr int kPositionBitsMax = 37;
// An endpoint's cursor is  | position | checksum | 1 | as many zeros as `steps` |. Each step takes kStepBits from the position.
constexpr int kEndpointCursorBits = 53;
constexpr int kStepBits = 4;
constexpr int kStepsMax = 5;

int PositionShift(int steps) { return kEndpointCursorBits - kPositionBitsMax + steps * kStepBits; }

bool IsBehindEndpoint(const Session& session) {
  return session.endpoint.client != nullptr || session.endpoint.forwarded;
}

uint64_t ShownCursor(CommandContext& c, uint64_t cursor) {
  if (!IsBehindEndpoint(c.session)) return cursor;
  return ToEndpointCursor(ReverseBits(cursor >> kDroppedCursorBits, kPositionBitsMax),
                          c.keys.map().hash_seed);
}

uint64_t TableCursor(CommandContext& c, uint64_t shown) {
  if (!IsBehindEndpoint(c.session)) return shown;
  const uint64_t position = FromEndpointCursor(shown, c.keys.map().hash_seed);
  return ReverseBits(position, kPositionBitsMax) << kDroppedCursorBits;
}

// False: the error is replied.
bool ReadPair(CommandContext& c, size_t at, CollectionScan* scan) {
  if (WordIs(c.word(at), "count")) {
    const std::optional<int64_t> count = IntegerAt(c, at + 1);
    if (!count) return false;
    scan->count = static_cast<size_t>(*count);
    if (*count >= 1) return true;
  } else if (WordIs(c.word(at), "match")) {
    scan->pattern = c.word(at + 1);
    return true;
  }
  c.reply.Error(kSyntaxError);
  return false;
}

}  // namespace

bool CollectionScan::Wants(std::string_view name) const {
  return pattern == "*" || GlobMatch(pattern, name);
}

std::optional<uint64_t> ParseScanCursor(std::string_view word) {
  word.remove_prefix(std::min(word.find_first_not_of(" \t\n\v\f\r"), word.size()));
  if (word.starts_with('+') || word == "-0") word.remove_prefix(1);
  while (word.size() > 1 && word[0] == '0') word.remove_prefix(1);
  return ParseUint64(word);
}

uint64_t ReverseBits(uint64_t value, int bits) {
  uint64_t reversed = 0;
  for (int bit = 0; bit < bits; ++bit) reversed = reversed << 1 | (value >> bit & 1);
  return reversed;
}

uint64_t ToEndpointCursor(uint64_t position, uint64_t seed) {
  if (position == 0) return 0;
  const int spare_bits = kPositionBitsMax - static_cast<int>(std::bit_width(position));
  const int steps = std::clamp(spare_bits / kStepBits, 0, kStepsMax);
  const uint64_t hash = HashBytes(fmt::format_int(position).c_str(), HashBytes("scan", seed));
  const uint64_t checksum = hash >> (64 - PositionShift(steps) + steps + 1);
  return position << PositionShift(steps) | (checksum << 1 | 1) << steps;
}

uint64_t FromEndpointCursor(uint64_t cursor, uint64_t seed) {
  const uint64_t position = cursor >> PositionShift(std::min(std::countr_zero(cursor), kStepsMax));
  return ToEndpointCursor(position, seed) == cursor ? position : 0;
}

std::optional<uint64_t> ScanCursorAt(CommandContext& c, size_t at) {
  const std::optional<uint64_t> cursor = ParseScanCursor(c.word(at));
  if (!cursor) c.reply.Error("ERR invalid cursor");
  return cursor;
}

std::optional<CollectionScan> ReadCollectionScan(CommandContext& c, uint64_t cursor,
                                                 std::string_view names_only) {
  CollectionScan scan{.cursor = TableCursor(c, cursor)};
  for (size_t i = 3; i < c.count();) {
    if (WordIs(c.word(i), "novalues") || WordIs(c.word(i), "noscores")) {
      if (names_only.empty() || !WordIs(c.word(i), names_only)) {
        c.reply.Error(WordIs(c.word(i), "novalues")
                          ? "ERR NOVALUES option can only be used in HSCAN"
                          : "ERR NOSCORES option can only be used in ZSCAN");
        return std::nullopt;
      }
      scan.names_only = true;
      ++i;
      continue;
    }
    if (i + 1 == c.count()) {
      c.reply.Error(kSyntaxError);
      return std::nullopt;
    }
    if (!ReadPair(c, i, &scan)) return std::nullopt;
    i += 2;
  }
  return scan;
}

void ReplyEmptyScan(CommandContext& c) {
  c.reply.Array(2);
  c.reply.Bulk("0");
  c.reply.Array(0);
}

void BeginScanReply(CommandContext& c, uint64_t next_cursor, size_t words) {
  c.reply.Array(2);
  c.reply.Bulk(fmt::format_int(ShownCursor(c, next_cursor)).c_str());
  c.reply.Array(words);
}

}  // namespace norn
