// Where the keys of a command line stand, by the rules of the key specifications (COMMAND GETKEYS; the dispatcher for
// commands whose keys are not simple).

#include <algorithm>

#include "engine/base/number.h"
#include "engine/base/text.h"
#include "engine/command/access.h"
#include "engine/command/exec_conditions.h"
#include "engine/command/table.h"

namespace norn {
namespace {

struct Range {
  int64_t first;
  int64_t last;
};

// MIGRATE's keys are all that stands behind its option KEYS. Searched from the end, as the specification says, a key that is called
// "keys" would hide those before it.
int64_t BehindKeysOption(std::span<const std::string_view> words) {
  constexpr size_t kFirstOption = 6;
  for (size_t i = kFirstOption; i < words.size(); ++i) {
    if (EqualsIgnoreCase(words[i], "keys")) return static_cast<int64_t>(i) + 1;
    if (EqualsIgnoreCase(words[i], "auth")) i += 1;
    if (EqualsIgnoreCase(words[i], "auth2")) i += 2;
  }
  return 0;
}

// GEORADIUS takes STORE and STOREDIST more than once, and stores where the last one says; 0: that is not `spec`'s option.
int64_t BehindLastDestination(const KeySpec& spec, std::span<const std::string_view> words) {
  int64_t found = 0;
  for (size_t i = static_cast<size_t>(spec.index); i + 1 < words.size(); ++i) {
    const bool distances = EqualsIgnoreCase(words[i], "storedist");
    if (!distances && !EqualsIgnoreCase(words[i], "store")) continue;
    const bool own = EqualsIgnoreCase(words[i], spec.keyword);
    ++i;
    found = own ? static_cast<int64_t>(i) : 0;
  }
  return found;
}

// The word that the search begins at; 0 when a keyword is not there, which is no error: the keys behind it are optional.
int64_t BeginOf(const KeySpec& spec, std::span<const std::string_view> words) {
  if (spec.begin == KeySpec::Begin::kIndex) return spec.index;
  if (spec.index < 0) return BehindKeysOption(words);
  if ((spec.flags & kKeyOw) != 0) return BehindLastDestination(spec, words);
  for (size_t i = static_cast<size_t>(spec.index); i < words.size(); ++i) {
    if (EqualsIgnoreCase(words[i], spec.keyword)) return static_cast<int64_t>(i) + 1;
  }
  return 0;
}

std::optional<Range> RangeOf(const KeySpec& spec, int64_t begin,
                             std::span<const std::string_view> words) {
  const int64_t count = static_cast<int64_t>(words.size());
  Range range{begin, 0};
  if (spec.find == KeySpec::Find::kKeyNum) {
    const int64_t number_at = begin + spec.keynum_index;
    if (number_at >= count) return std::nullopt;
    const std::optional<int64_t> keys = ParseInt64(words[static_cast<size_t>(number_at)]);
    if (!keys || *keys < 0 || *keys > count) return std::nullopt;
    range.first = begin + spec.first_key;
    range.last = range.first + (*keys - 1) * spec.step;
  } else if (spec.last >= 0) {
    range.last = begin + spec.last;
  } else if (spec.limit == 0) {
    range.last = count + spec.last;
  } else {
    range.last = begin + (count - begin) / spec.limit + spec.last;
  }
  if (range.first >= count || range.last >= count || range.last < range.first) return std::nullopt;
  return range;
}

// EVAL script 0: none is an answer, too, where the command says so.
bool HasNoKeys(const CommandSpec& command, const KeySpec& spec, int64_t begin,
               std::span<const std::string_view> words) {
  const auto number_at = static_cast<size_t>(begin + spec.keynum_index);
  return command.Has(kNoMandatoryKeys) && spec.find == KeySpec::Find::kKeyNum &&
         number_at < words.size() && ParseInt64(words[number_at]) == 0;
}

// PFMERGE destination: the keys that reach from behind another key to the end may be none.
bool IsEmptyTail(const KeySpec& spec, std::span<const std::string_view> words) {
  return spec.begin == KeySpec::Begin::kIndex && spec.find != KeySpec::Find::kKeyNum &&
         spec.last == -1 && spec.index > 1 && static_cast<size_t>(spec.index) == words.size();
}

// What only SORT has: keys that no specification tells. Of those among its words that is the destination, behind the last STORE
// that is no other option's argument; 0: there is none.
size_t UntoldKey(const KeySpec& spec, std::span<const std::string_view> words) {
  size_t found = 0;
  if ((spec.flags & kKeyOw) == 0) return found;
  for (size_t i = 2; i + 1 < words.size(); ++i) {
    if (WordIs(words[i], "limit")) {
      i += 2;
    } else if (WordIs(words[i], "by") || WordIs(words[i], "get")) {
      ++i;
    } else if (WordIs(words[i], "store")) {
      found = ++i;
    }
  }
  return found;
}

// MIGRATE host port "" 0 100 KEYS a b: the empty word stands where a single key would.
bool IsPlaceholder(const CommandSpec& command, const KeySpec& spec,
                   std::span<const std::string_view> words, size_t at) {
  if (spec.begin != KeySpec::Begin::kIndex || !words[at].empty()) return false;
  const KeySpec& last = command.key_specs[command.key_spec_count - 1];
  return (last.flags & kKeyIncomplete) != 0 && BeginOf(last, words) != 0;
}

// Appends the keys that each specification finds. False: the words do not follow one of them, which then finds none.
template <typename Keys>
bool CollectKeys(const CommandSpec& command, std::span<const std::string_view> words, bool channels,
                 Keys* keys) {
  if (command.Has(kRunsMulti)) {
    const std::optional<std::vector<ExecCondition>> conditions = ParseExecConditions(words);
    if (!conditions) return false;
    for (const ExecCondition& one : *conditions) keys->push_back({one.key_at, kKeyRo | kKeyAccess});
    return true;
  }
  bool followed = true;
  for (uint8_t i = 0; i < command.key_spec_count; ++i) {
    const KeySpec& spec = command.key_specs[i];
    if ((spec.flags & kKeyNotKey) != 0 && !channels) continue;
    if (spec.begin == KeySpec::Begin::kUnknown) {
      if (const size_t at = UntoldKey(spec, words)) keys->push_back({at, spec.flags});
      continue;
    }
    const int64_t begin = BeginOf(spec, words);
    if (begin == 0) continue;
    if (HasNoKeys(command, spec, begin, words) || IsEmptyTail(spec, words)) continue;
    const std::optional<Range> range = RangeOf(spec, begin, words);
    if (!range) {
      followed = false;
      continue;
    }
    const bool variable = (spec.flags & kKeyVariableFlags) != 0;
    const uint32_t flags = variable ? command.key_flags(words) : spec.flags;
    for (int64_t at = range->first; at <= range->last; at += spec.step) {
      if (IsPlaceholder(command, spec, words, static_cast<size_t>(at))) continue;
      keys->push_back({static_cast<size_t>(at), flags});
    }
  }
  return followed;
}

}  // namespace

std::optional<std::vector<KeyPosition>> FindKeys(const CommandSpec& command,
                                                 std::span<const std::string_view> words,
                                                 bool channels) {
  std::vector<KeyPosition> keys;
  if (!CollectKeys(command, words, channels, &keys)) return std::nullopt;
  return keys;
}

KeyPositions FindKeysForAccess(const CommandSpec& command,
                               std::span<const std::string_view> words) {
  KeyPositions keys;
  CollectKeys(command, words, /*channels=*/false, &keys);
  return keys;
}

}  // namespace norn
