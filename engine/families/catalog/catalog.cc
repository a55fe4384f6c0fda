#include "engine/families/catalog/catalog.h"

#include <array>

#include "engine/base/check.h"
#include "engine/persist/value_codec.h"

namespace norn {
namespace {

constexpr size_t CountNamedTypes() {
  size_t count = 0;
  for (const Family* family : kFamilies) count += family->types.size();
  return count;
}

constexpr std::array<const NamedType*, CountNamedTypes()> ListNamedTypes() {
  std::array<const NamedType*, CountNamedTypes()> types = {};
  size_t at = 0;
  for (const Family* family : kFamilies) {
    for (const NamedType* type : family->types) types[at++] = type;
  }
  return types;
}

constexpr size_t kCoreKinds = 6;

// Strings first, which most values are.
constexpr std::array<const ValueKind*, kCoreKinds + 1> ListKinds() {
  std::array<const ValueKind*, kCoreKinds + 1> kinds = {&kStringKind};
  size_t at = 1;
  for (const Family* family : kFamilies) {
    if (family->value != nullptr && family->value != &kStringKind) kinds[at++] = family->value;
  }
  if (at != kCoreKinds) throw "a type of the core without its family";
  kinds[at] = &kNamedKind;
  return kinds;
}

constexpr auto kNamedTypes = ListNamedTypes();
constexpr auto kKinds = ListKinds();

}  // namespace

std::span<const Family* const> Families() { return kFamilies; }

std::span<const NamedType* const> NamedTypes() { return kNamedTypes; }

std::span<const ValueKind* const> ValueKinds() { return kKinds; }

const ValueKind& KindOf(ValueType type) {
  for (const ValueKind* kind : kKinds) {
    if (kind->type == type) return *kind;
  }
  CheckFailed(__FILE__, __LINE__, "the type has a kind", "");
}

}  // namespace norn
