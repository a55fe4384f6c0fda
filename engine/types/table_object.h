#pragma once
// A big hash or set, as the keyspace owns it.

#include <cstddef>
#include <memory>
#include <utility>

#include "engine/keyspace/object.h"
#include "engine/structs/block_mover.h"
#include "engine/structs/field_table.h"

namespace norn {

class TableObject final : public Object {
 public:
  explicit TableObject(uint64_t hash_seed) : table(hash_seed) {}
  explicit TableObject(const FieldTable& other) : table(other) {}
  explicit TableObject(FieldTable&& other) : table(std::move(other)) {}

  size_t UsedBytes() const override { return sizeof(Object) + table.UsedBytes(); }
  // The lengths of a name and a value each take up to two bytes more in a payload.
  size_t EncodedBytesMax() const override { return table.field_bytes() + 4 * table.size(); }
  std::unique_ptr<Object> Copy() const override { return std::make_unique<TableObject>(table); }
  size_t FreeEffort() const override { return table.size(); }
  bool FreeSome(size_t effort) override { return table.FreeSome(effort); }
  bool MoveSome(MoveCursor& cursor, BlockMover& mover) override {
    return table.MoveSome(cursor, mover);
  }
  std::unique_ptr<Object> Moved(BlockMover& mover) override {
    if (!mover.Wants(this, sizeof(*this))) return nullptr;
    return std::make_unique<TableObject>(std::move(table));
  }
  int64_t FieldExpiryMs() const override { return table.ExpiryBoundMs(); }

  static TableObject& Of(Object& object) { return static_cast<TableObject&>(object); }
  static const TableObject& Of(const Object& object) {
    return static_cast<const TableObject&>(object);
  }

  FieldTable table;
};

}  // namespace norn
