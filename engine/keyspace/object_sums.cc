#include "engine/keyspace/object_sums.h"

#include <algorithm>

namespace norn {

ObjectSums& SumsByType::RowOf(const NamedType* type) {
  for (ObjectSums& row : rows_) {
    if (row.type == type) return row;
  }
  return rows_.emplace_back(ObjectSums{.type = type});
}

void SumsByType::Add(const ObjectSums& sums) {
  ObjectSums& row = RowOf(sums.type);
  row.objects += sums.objects;
  row.bytes += sums.bytes;
  row.parts += sums.parts;
  row.items += sums.items;
  row.capacity += sums.capacity;
}

void SumsByType::Remove(const ObjectSums& sums) {
  ObjectSums& row = RowOf(sums.type);
  row.objects -= sums.objects;
  row.bytes -= sums.bytes;
  row.parts -= sums.parts;
  row.items -= sums.items;
  row.capacity -= sums.capacity;
}

void SumsByType::AddAll(const SumsByType& others) {
  for (const ObjectSums& row : others.rows_) Add(row);
}

void SumsByType::RemoveAll(const SumsByType& others) {
  for (const ObjectSums& row : others.rows_) Remove(row);
}

ObjectSums SumsByType::Of(const NamedType& type) const {
  for (const ObjectSums& row : rows_) {
    if (row.type == &type) return row;
  }
  return {.type = &type};
}

bool SumsByType::operator==(const SumsByType& others) const {
  const auto has_all_of = [](const SumsByType& sums, const SumsByType& of) {
    return std::all_of(of.rows_.begin(), of.rows_.end(),
                       [&](const ObjectSums& row) { return sums.Of(*row.type) == row; });
  };
  return has_all_of(*this, others) && has_all_of(others, *this);
}

}  // namespace norn
