#include "engine/command/table.h"

#include <algorithm>

#include "engine/base/text.h"
#include "engine/command/name_index.h"
#include "engine/command/spec_parse.h"
#include "engine/families/catalog/catalog.h"

namespace norn {
namespace {

constexpr size_t Count(std::span<const CommandSpec> Family::*rows) {
  size_t count = 0;
  for (const Family* family : kFamilies) count += (family->*rows).size();
  return count;
}

constexpr size_t kCommandCount = Count(&Family::commands);
constexpr size_t kSpecCount = kCommandCount + Count(&Family::subcommands);

struct Specs {
  CommandSpec rows[kSpecCount];  // commands, then subcommands; the index is the id
};
extern const Specs kSpecs;

constexpr void Complete(CommandSpec& spec, uint32_t id) {
  spec.id = id;
  spec.full_name = spec.name;
  spec.acl_bits = spec_parse::AclBits(spec.acl, spec.flags);
  spec_parse::ReadKeySpecs(spec.keys, spec);
  spec_parse::SetLegacyRange(spec);
}

// Compilers bound the steps of what they evaluate: few are made here for each row.
constexpr bool Same(std::string_view a, std::string_view b) {
  return a.size() == b.size() && __builtin_memcmp(a.data(), b.data(), a.size()) == 0;
}

constexpr size_t IndexOfContainer(const Specs& specs, std::string_view name) {
  for (size_t i = 0; i < kCommandCount; ++i) {
    if (Same(specs.rows[i].name, name)) return i;
  }
  throw "a subcommand without its container";
}

constexpr void LinkSubcommands(Specs& specs) {
  size_t parent = 0;
  for (size_t i = kCommandCount; i < kSpecCount; ++i) {
    CommandSpec& spec = specs.rows[i];
    const size_t bar = spec.full_name.find('|');
    const std::string_view container = spec.full_name.substr(0, bar);
    if (i == kCommandCount || !Same(specs.rows[parent].name, container)) {
      parent = IndexOfContainer(specs, container);
    }
    spec.name = spec.full_name.substr(bar + 1);
    spec.parent = &kSpecs.rows[parent];
    std::span<const CommandSpec>& all = specs.rows[parent].subcommands;
    if (!all.empty() && all.data() + all.size() != &kSpecs.rows[i]) throw "subcommands apart";
    all = all.empty() ? std::span<const CommandSpec>(&kSpecs.rows[i], 1)
                      : std::span<const CommandSpec>(all.data(), all.size() + 1);
  }
}

constexpr Specs BuildSpecs() {
  Specs specs = {};
  uint32_t id = 0;
  const auto add = [&](std::span<const CommandSpec> rows) {
    for (const CommandSpec& row : rows) {
      specs.rows[id] = row;
      Complete(specs.rows[id], id);
      ++id;
    }
  };
  for (const Family* family : kFamilies) add(family->commands);
  for (const Family* family : kFamilies) add(family->subcommands);
  LinkSubcommands(specs);
  return specs;
}

constexpr Specs kSpecs = BuildSpecs();

// Four slots a name or more: nearly every lookup is one probe.
using Index = NameIndex<2048>;
static_assert(kSpecCount * 2 <= 2048);

constexpr Index BuildIndex() {
  Index index;
  for (size_t i = 0; i < kCommandCount; ++i) {
    index.Add(kSpecs.rows[i].name, static_cast<uint16_t>(i));
  }
  return index;
}

constinit const Index kIndex = BuildIndex();

// Rows of what other servers have from modules are in upper case, so WordIs would not find them.
const CommandSpec* FindSubcommand(const CommandSpec& container, std::string_view name) {
  for (const CommandSpec& spec : container.subcommands) {
    if (EqualsIgnoreCase(name, spec.name)) return &spec;
  }
  return nullptr;
}

}  // namespace

std::span<const CommandSpec> AllCommands() { return {kSpecs.rows, kCommandCount}; }

size_t CommandIdCount() { return kSpecCount; }

const CommandSpec& CommandById(uint32_t id) { return kSpecs.rows[id]; }

const CommandSpec* FindCommand(std::string_view name) {
  const uint16_t at = kIndex.Find(name);
  if (at == Index::kNone) return nullptr;
  const CommandSpec& spec = kSpecs.rows[at];
  if (name.size() > NameWords::kExactBytes && !EqualsIgnoreCase(name, spec.name)) return nullptr;
  return &spec;
}

const CommandSpec* FindByFullName(std::string_view name) {
  const size_t bar = name.find('|');
  const CommandSpec* spec = FindCommand(name.substr(0, bar));
  if (spec == nullptr || bar == std::string_view::npos) return spec;
  return FindSubcommand(*spec, name.substr(bar + 1));
}

Resolved ResolveCommand(std::span<const std::string_view> words) {
  if (words.empty()) return {};
  const CommandSpec* spec = FindCommand(words[0]);
  if (spec == nullptr || spec->subcommands.empty() || words.size() == 1) return {spec, false};
  const CommandSpec* subcommand = FindSubcommand(*spec, words[1]);
  if (subcommand == nullptr) return {spec, true};
  return {subcommand, false};
}

}  // namespace norn
