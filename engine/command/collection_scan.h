#pragma once
// What SSCAN, HSCAN and ZSCAN share: the words, the reply around the elements.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/command/command.h"

namespace norn {

struct CollectionScan {
  uint64_t cursor = 0;
  std::string_view pattern = "*";
  size_t count = 10;
  bool names_only = false;  // NOVALUES, NOSCORES

  bool Wants(std::string_view name) const;
};

// A cursor of SCAN and its kin: a number that may have blanks, a plus sign and zeros before it. nullopt: it is none.
std::optional<uint64_t> ParseScanCursor(std::string_view word);
// Returns the lowest `bits` bits in the opposite order. A point in hash space thus becomes a small number.
uint64_t ReverseBits(uint64_t value, int bits);
// Behind an endpoint the next call may reach another node, whose tables have another order. So the cursor carries a checksum of the
// position and the tables' `seed`, in all bits that the position leaves of 53, which are exact as a double: 30 bits beside a position
// of up to 17, 3 fewer for each 4 more, and at least 15. The position 0 is the cursor 0.
uint64_t ToEndpointCursor(uint64_t position, uint64_t seed);
// Returns 0, which begins the scan again, for the cursor of other tables.
uint64_t FromEndpointCursor(uint64_t cursor, uint64_t seed);

// The cursor is word 2. nullopt: the error is replied.
std::optional<uint64_t> ScanCursorAt(CommandContext& c, size_t at);
// The options from word 3 on, `names_only` being the word that leaves values away, or "". nullopt: the error is replied.
std::optional<CollectionScan> ReadCollectionScan(CommandContext& c, uint64_t cursor,
                                                 std::string_view names_only);

// The reply of a key that is not there.
void ReplyEmptyScan(CommandContext& c);
// Begins the reply behind the elements' visit: cursor, then an array of `words` words that the caller writes.
void BeginScanReply(CommandContext& c, uint64_t next_cursor, size_t words);

}  // namespace norn
