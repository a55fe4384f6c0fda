#pragma once
// What commands share that take from the first of several keys that has anything: LMPOP and ZMPOP, and those that wait for it.

#include <cstddef>
#include <cstdint>
#include <optional>

#include "engine/command/blocking.h"
#include "engine/command/typed_key.h"
#include "engine/structs/listpack.h"

namespace norn {

// The words that are keys: from `first` up to `end`.
struct KeyWords {
  size_t first = 0;
  size_t end = 0;
};

// Their count in word `at`, and then the keys; at least one word comes behind them. nullopt: the error is replied.
std::optional<KeyWords> CountedKeysAt(CommandContext& c, size_t at);

// COUNT and a number from word `at` on, or nothing: then 1. nullopt: the error is replied.
std::optional<size_t> PopCountAt(CommandContext& c, size_t at);

// As WaitOrReplyNull, for those keys.
void WaitForWords(CommandContext& c, const KeyWords& words, KeyWait wait);

// Asks for the memory of a write that replies elements of the value at `place`, because a write
// cannot end half way. `visit(add)` must call add(element) for each. Returns false if the error is
// replied.
template <typename Visit>
bool TakeForElements(CommandContext& c, const KeyPlace& place, Visit&& visit) {
  constexpr uint64_t kFramingBytes = 32;  // with a score
  const Object* const object = place.object();
  const size_t value_bytes = object != nullptr ? object->EncodedBytesMax() : place.bytes().size();
  if (value_bytes <= kSmallRequestBytes.value() / 8) return true;
  uint64_t bytes = 0;
  uint64_t count = 0;
  visit([&](const PackedValue& element) {
    PackedScratch scratch;
    bytes += element.View(scratch).size() + kFramingBytes;
    ++count;
  });
  // The buffer of a reply with many elements exists twice while it grows.
  if (c.memory.Take(count > 1 ? 2 * bytes : bytes)) return true;
  c.reply.Error(c.memory.error());
  return false;
}

// Calls take(key, place) with the first of the keys that is there. True: it did, or replied that a key is of another type.
template <typename Take>
bool TakeFirst(CommandContext& c, const KeyWords& words, ValueType type, Take&& take) {
  for (size_t i = words.first; i < words.end; ++i) {
    const Key key = c.KeyAt(i);
    const std::optional<EntryRef> found = FindOfTypeForWrite(c, key, type);
    if (!found) return true;
    if (!*found) continue;
    KeyPlace place = PlaceOf(c, key, *found, type);
    take(key, place);
    return true;
  }
  return false;
}

}  // namespace norn
