#pragma once
// What INFO tells of all values of a type, kept as values come, change and go, so that nobody has to count them.

#include <cstdint>
#include <vector>

namespace norn {

struct NamedType;  // engine/types/named_object.h

// Of one value, or of all of its type.
struct ObjectSums {
  const NamedType* type = nullptr;
  uint64_t objects = 0;
  uint64_t bytes = 0;
  uint64_t parts = 0;  // that they consist of
  uint64_t items = 0;
  uint64_t capacity = 0;  // items that they have room for

  bool operator==(const ObjectSums&) const = default;
};

class SumsByType {
 public:
  void Add(const ObjectSums& sums);
  void Remove(const ObjectSums& sums);
  void AddAll(const SumsByType& others);
  void RemoveAll(const SumsByType& others);
  ObjectSums Of(const NamedType& type) const;
  bool operator==(const SumsByType& others) const;

 private:
  ObjectSums& RowOf(const NamedType* type);

  std::vector<ObjectSums> rows_;  // one for each type that ever had a value
};

}  // namespace norn
