#pragma once
// Told of every change to a shard's keys, whoever makes it: a command, a script, a primary, a deadline, eviction. An index over
// values begins here. Runs under the shard's token, and must not touch the keyspace.
//
// What is told is that a key changes, and not what it becomes: the value may be the old one still, or half way. A listener notes the
// key, and reads it when the command is over. Some commands tell of each element (LPUSH). Groups of streams are no part of a value.

#include <cstdint>
#include <string_view>

#include "engine/base/ids.h"
#include "engine/base/key_slot.h"

namespace norn {

class ChangeListener {
 public:
  virtual ~ChangeListener() = default;

  // Its value, its deadline, or whether there is such a key.
  virtual void KeyChanged(DbIndex db, std::string_view key) = 0;
  // All keys of the database, those that it had and those that it has: FLUSHDB, SWAPDB, a full copy from a primary.
  virtual void DbChanged(DbIndex db) = 0;
  // All keys of the slot are gone.
  virtual void SlotCleared(DbIndex db, SlotId slot) = 0;
};

// Is told before the number of a shard's keys may change. Runs under the shard's token.
class KeyCountListener {
 public:
  virtual void BeforeKeyCountChange(uint32_t shard) = 0;

 protected:
  ~KeyCountListener() = default;
};

}  // namespace norn
