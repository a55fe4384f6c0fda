#include "engine/families/json/measure.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/allocation.h"

namespace norn::json {
namespace {

// Calls visit(value, depth) for `value` and each within it, in order.
template <typename Visit>
void Walk(Value value, Visit&& visit) {
  visit(value, 0);
  std::vector<Items> open;
  if (value.IsContainer()) open.emplace_back(value);
  while (!open.empty()) {
    if (!open.back().Next()) {
      open.pop_back();
      continue;
    }
    const Value item = open.back().value();
    visit(item, open.size());
    if (item.IsContainer()) open.emplace_back(item);
  }
}

bool AreEqualScalars(Value a, Value b) {
  if (a.kind() == Kind::kInteger && b.kind() == Kind::kInteger) return a.Integer() == b.Integer();
  if (a.IsNumber() && b.IsNumber()) return a.Double() == b.Double();
  if (a.kind() != b.kind()) return false;
  return a.kind() != Kind::kString || a.String() == b.String();
}

}  // namespace

size_t DepthOf(Value value) {
  size_t depth_max = 0;
  Walk(value, [&](Value item, size_t depth) {
    if (item.IsContainer()) depth_max = std::max(depth_max, depth + 1);
  });
  return depth_max;
}

size_t PathDepthOf(Value value) {
  size_t depth_max = 0;
  Walk(value, [&](Value, size_t depth) { depth_max = std::max(depth_max, depth); });
  return depth_max;
}

size_t CountFields(Value value) {
  size_t count = 0;
  Walk(value, [&](Value, size_t) { ++count; });
  return value.IsContainer() ? count - 1 : count;
}

size_t BytesOf(Value value) {
  auto bytes = static_cast<size_t>(Behind(value.token()) - value.token());
  Walk(value, [&](Value item, size_t) {
    const FarValue* far = item.far();
    if (far == nullptr) return;
    if (far->kind < Kind::kArray) {
      bytes += AllocationBytes(sizeof(FarText) + static_cast<const FarText*>(far)->size_bytes);
      return;
    }
    bytes += AllocationBytes(sizeof(FarTree));
    for (const Piece& piece : static_cast<const FarTree*>(far)->pieces) {
      bytes += AllocationBytes(piece.size_bytes);
    }
  });
  return bytes;
}

bool AreEqual(Value a, Value b) {
  std::vector<std::pair<Value, Value>> left = {{a, b}};
  while (!left.empty()) {
    const auto [one, other] = left.back();
    left.pop_back();
    if (!one.IsContainer()) {
      if (!AreEqualScalars(one, other)) return false;
      continue;
    }
    if (one.kind() != other.kind() || CountItems(one) != CountItems(other)) return false;
    Items others(other);
    for (Items items(one); items.Next();) {
      const Value match =
          items.keyed() ? FindMember(other, items.key()) : (others.Next(), others.value());
      if (!match) return false;
      left.emplace_back(items.value(), match);
    }
  }
  return true;
}

}  // namespace norn::json
