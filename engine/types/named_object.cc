#include "engine/types/named_object.h"

#include "engine/base/check.h"
#include "engine/base/glob.h"
#include "engine/keyspace/cold_values.h"

namespace norn {

const NamedType* FindNamedType(std::string_view name) {
  for (const NamedType* type : NamedTypes()) {
    if (type->name == name) return type;
  }
  return nullptr;
}

const NamedObject& NamedObjectOf(const Entry& entry) {
  CHECK(entry.type() == ValueType::kNamed);
  return static_cast<const NamedObject&>(*entry.object());
}

const NamedType& NamedTypeOf(const Entry& entry) {
  return entry.IsCold() ? *NamedTypes()[AddressOf(entry).tag()] : NamedObjectOf(entry).type();
}

const NamedObject* FindObjectOf(const Entry& entry, const NamedType& type) {
  const bool has_type = entry.type() == ValueType::kNamed && &NamedTypeOf(entry) == &type;
  return has_type ? &NamedObjectOf(entry) : nullptr;
}

std::string_view TypeNameOf(const Entry& entry) {
  return entry.type() == ValueType::kNamed ? NamedTypeOf(entry).name : KindOf(entry.type()).name;
}

std::optional<TypeFilter> TypeFilterOf(std::string_view name) {
  // No name has a character that means anything in a pattern.
  for (const ValueKind* kind : ValueKinds()) {
    const bool is_named = !kind->name.empty() && GlobMatch(kind->name, name, Case::kIgnore);
    if (is_named) return TypeFilter{kind->type};
  }
  for (const NamedType* named : NamedTypes()) {
    if (GlobMatch(named->name, name, Case::kIgnore)) return TypeFilter{ValueType::kNamed, named};
  }
  return std::nullopt;
}

}  // namespace norn
