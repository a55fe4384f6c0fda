#include "engine/exec/run/key_prefetch.h"

#include <algorithm>

#include <array>
#include <span>
#include "absl/container/inlined_vector.h"
#include "engine/command/acl_category.h"
#include "engine/exec/run/element_ahead.h"
#include "engine/structs/prefetch.h"

namespace norn {
namespace {

constexpr uint32_t kSortedSetBit = AclCategoryBit("sortedset");
constexpr uint32_t kElementBits = AclCategoryBit("set") | AclCategoryBit("hash") | kSortedSetBit;

// Tells whether the command may look up an element of a set, hash or sorted set.
bool NamesElement(const CommandRef& command) {
  return command.has_first_key_hash && (command.spec->acl_bits & kElementBits) != 0 &&
         command.spec->first_key == 1 && command.word_count > 2;
}

// Tells whether the command erases its first key. A command that is only guessed from its bytes has
// no `spec`.
bool ErasesKey(const CommandRef& command) {
  return command.spec != nullptr && command.spec->Has(kOnlyDeletes) && command.spec->first_key == 1;
}

// Guesses which element the command will look up: the argument behind the key, or behind a score. A
// wrong guess costs a hash.
std::string_view ElementName(const CommandRef& command) {
  const uint32_t usual = (command.spec->acl_bits & kSortedSetBit) != 0 ? 3 : 2;
  return command.words[std::min(usual, command.word_count - 1)];
}

bool SameFirstKey(const CommandRef& a, const CommandRef& b) {
  return a.has_first_key_hash && b.has_first_key_hash && a.first_key_hash == b.first_key_hash;
}

// Tells whether both commands look up elements of the same key. Only then is the collection likely
// to be large.
bool SharesKey(const CommandRef& a, const CommandRef& b) {
  return SameFirstKey(a, b) && NamesElement(a) && NamesElement(b);
}

// Requires that the entries have been prefetched.
void PrefetchElements(const CommandRef* commands, size_t count, const KeyspaceView& view,
                      DbIndex db) {
  // This lookup finds expired keys too, and changes no statistics.
  const Moment moment{.touch = false, .count = false, .expires = false};
  absl::InlinedVector<ElementAhead, 32> elements;
  EntryRef entry;
  for (size_t i = 0; i < count; ++i) {
    const CommandRef& command = commands[i];
    const bool goes_on = i > 0 && SharesKey(commands[i - 1], command);
    if (!goes_on && (i + 1 == count || !SharesKey(command, commands[i + 1]))) continue;
    if (!goes_on) {
      const Key key{command.words[1], command.first_key_hash, command.first_key_slot};
      entry = view.DbFor(key, db).Find(key, moment);
    }
    if (entry) elements.emplace_back(*entry, ElementName(command)).PrefetchLine();
  }
  for (const ElementAhead& element : elements) element.PrefetchItem();
}

}  // namespace

void PrefetchKeys(const CommandRef* commands, size_t count, ExecutorState& state, DbIndex db) {
  struct Target {
    const Db* db;
    const CommandRef* command;
  };
  constexpr size_t kTargetsMax = 64;  // more would leave the cache before their commands run
  std::array<Target, kTargetsMax> room;
  size_t found = 0;
  const KeyspaceView view = state.view();
  bool repeats_key = false;
  bool deletes = false;
  for (size_t i = 0; i < count && found < kTargetsMax; ++i) {
    if (!commands[i].has_first_key_hash || commands[i].reads_copy) continue;
    // Pipelines often repeat a key, which needs only one prefetch.
    if (i > 0 && SameFirstKey(commands[i - 1], commands[i])) {
      repeats_key |= NamesElement(commands[i]);
      continue;
    }
    deletes |= ErasesKey(commands[i]);
    room[found++] = {&view.DbFor(commands[i].FirstKey(), db), &commands[i]};
  }
  const std::span<const Target> targets(room.data(), found);
  if (view.map().slots) {
    for (const auto& [in, command] : targets) in->PrefetchTable(command->FirstKey());
  }
  for (const auto& [in, command] : targets) in->PrefetchBucket(command->FirstKey());
  for (const auto& [in, command] : targets) in->PrefetchEntry(command->FirstKey());
  if (deletes) {
    for (const auto& [in, command] : targets) {
      if (!ErasesKey(*command)) continue;
      in->PrefetchErase({command->words[1], command->first_key_hash, command->first_key_slot});
    }
  }
  if (repeats_key) PrefetchElements(commands, count, view, db);
}

}  // namespace norn
