#include "engine/command/collection_scan.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/glob.h"
#include "engine/base/hash.h"
#include "engine/base/number.h"
#include "engine/command/arguments.h"

namespace norn {
namespace {

// A cursor is a point in the hash space of one node, and behind an endpoint the next call may reach another. There it has 53 bits,
// which are exact as a double: the highest 37 of its own 48, and a fingerprint of the hash seed. The lowest 11 are zero unless a
// table has more than four million segments.
constexpr int kDroppedCursorBits = 11;
constexpr int kSeedFingerprintBits = 16;

bool IsBehindEndpoint(const Session& session) {
  return session.endpoint.client != nullptr || session.endpoint.forwarded;
}

uint64_t SeedFingerprint(CommandContext& c) {
  return HashBytes("scan", c.keys.map().hash_seed) >> (64 - kSeedFingerprintBits);
}

uint64_t ShownCursor(CommandContext& c, uint64_t cursor) {
  if (cursor == 0 || !IsBehindEndpoint(c.session)) return cursor;
  return cursor >> kDroppedCursorBits << kSeedFingerprintBits | SeedFingerprint(c);
}

// The cursor of another node begins the scan again.
uint64_t TableCursor(CommandContext& c, uint64_t shown) {
  if (shown == 0 || !IsBehindEndpoint(c.session)) return shown;
  const uint64_t cursor = shown >> kSeedFingerprintBits << kDroppedCursorBits;
  return ShownCursor(c, cursor) == shown ? cursor : 0;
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
