#include "engine/families/search/dictionary_guard.h"

#include <algorithm>
#include <utility>

#include "engine/base/words.h"
#include "engine/command/table.h"

namespace norn {

bool DictionaryGuard::Allows(std::span<const std::string_view> args) {
  if (args.size() > 1 && WordIs(args[0], "ft.dictadd")) {
    announced_.emplace(args[1]);
    return true;
  }
  if (announced_.empty() && source_.dictionaries.empty()) return true;
  if (WordIs(args[0], "ft.dictdel")) return true;
  const CommandSpec* const spec = ResolveCommand(args).spec;
  if (spec == nullptr || !spec->Has(kWrite)) return true;
  // A command with too few arguments fails by itself.
  if (std::cmp_less(args.size(), std::max<int>(spec->arity, -spec->arity))) return true;
  const auto keys = FindKeys(*spec, args);
  return !keys || std::ranges::none_of(*keys, [&](const KeyPosition& key) {
    return announced_.contains(args[key.word]) || source_.dictionaries.contains(args[key.word]);
  });
}

}  // namespace norn
