#pragma once
// What a family of commands brings: one constant in its folder, engine/families/<name>/, and one line in engine/families/catalog/catalog.h.
// Nothing else in the server knows of it.
//
// The columns of a row: name, arity, flags, ACL categories, key specifications, placement, handler, group, since, complexity,
// summary, arguments, and where there are any tips, deprecated since, replaced by. Alphabetical in a group.

#include <span>
#include <string_view>

#include "engine/command/command.h"
#include "engine/command/drawn_form.h"
#include "engine/types/named_object.h"
#include "engine/types/value_types.h"

namespace norn {

// A line of INFO about a module's values: the section and the field, both behind the module's name there.
struct InfoField {
  std::string_view section;
  std::string_view name;
  uint64_t ObjectSums::*
      sum;  // over all values of the family's first type; null: of what never happens here, 0
};

struct Family {
  std::string_view name;  // of its folder
  std::span<const CommandSpec> commands;
  std::span<const CommandSpec> subcommands = {};  // those of one container stand together
  const ValueKind* value = nullptr;               // of a family about one of the core's types
  // Types beyond the core's (named_object.h).
  std::span<const NamedType* const> types = {};
  // For a family that other servers load as a module: its name there, and the version that clients may take this one for.
  // Where several are of one module, the first one tells its version.
  std::string_view module = {};
  int module_version = 0;
  std::span<const InfoField> info = {};
  // For drawing its commands at random: every write command has a form, or is in `undrawn`.
  std::span<const DrawnForm> forms = {};
  std::span<const DrawnWord> words = {};
  std::span<const UndrawnCommand> undrawn = {};
};

// Every family, in the order of the catalogue.
std::span<const Family* const> Families();

}  // namespace norn
