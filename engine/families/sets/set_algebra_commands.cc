// The commands of several sets: what is in all, in any, in the first alone.

#include <algorithm>
#include <optional>
#include <vector>

#include "engine/command/arguments.h"
#include "engine/command/typed_key.h"
#include "engine/families/set_difference.h"
#include "engine/families/sets/set_handlers.h"
#include "engine/families/sets/set_value.h"

namespace norn::handlers {
namespace {

constexpr ValueType kType = ValueType::kSet;

// The sets of the keys at `first` up to `end`, none for a key that is not there.
using Sets = std::vector<std::optional<SetReader>>;

// nullopt: one is of another type, and the error is replied.
std::optional<Sets> ReadSets(CommandContext& c, size_t first, size_t end) {
  Sets sets;
  for (size_t i = first; i < end; ++i) {
    const std::optional<EntryRef> found = FindOfType(c, c.KeyAt(i), kType);
    if (!found) return std::nullopt;
    sets.push_back(*found ? std::optional<SetReader>(SetReader(**found)) : std::nullopt);
  }
  return sets;
}

using Visit = absl::FunctionRef<bool(std::string_view member)>;  // false: enough

// Visits what is in all sets.
void VisitCommon(Sets sets, Visit visit) {
  for (const std::optional<SetReader>& set : sets) {
    if (!set) return;
  }
  // The smallest is walked, the others are asked, small ones first: those turn down most.
  std::sort(sets.begin(), sets.end(),
            [](const auto& a, const auto& b) { return a->size() < b->size(); });
  bool enough = false;
  sets[0]->ForEach([&](const PackedValue& member) {
    if (enough) return;
    PackedScratch scratch;
    const std::string_view name = member.View(scratch);
    for (size_t i = 1; i < sets.size(); ++i) {
      if (!sets[i]->Contains(name)) return;
    }
    enough = !visit(name);
  });
}

// Presents the sets to SetDifference.
struct NumberedSets {
  size_t count() const { return sets.size(); }
  size_t SizeOf(size_t at) const {
    const std::optional<SetReader>& set = sets[at];
    return set ? set->size() : 0;
  }
  bool Contains(size_t at, std::string_view member) const {
    const std::optional<SetReader>& set = sets[at];
    return set && set->Contains(member);
  }
  void ForEach(size_t at, absl::FunctionRef<void(std::string_view member)> visit) const {
    const std::optional<SetReader>& set = sets[at];
    PackedScratch scratch;
    if (set) set->ForEach([&](const PackedValue& member) { visit(member.View(scratch)); });
  }

  const Sets& sets;
};

// Visits what is in the first set and in none of the others.
void VisitDifference(const Sets& sets, Visit visit) {
  const NumberedSets numbered{sets};
  const SetDifference difference(numbered);
  numbered.ForEach(0, [&](std::string_view member) {
    if (difference.Keeps(member)) visit(member);
  });
}

// Visits what is in any set, once for each set that has it.
void VisitAll(const Sets& sets, Visit visit) {
  bool enough = false;
  for (const std::optional<SetReader>& set : sets) {
    if (!set || enough) continue;
    set->ForEach([&](const PackedValue& member) {
      PackedScratch scratch;
      enough = enough || !visit(member.View(scratch));
    });
  }
}

size_t LargestSize(const Sets& sets) {
  size_t largest = 0;
  for (const std::optional<SetReader>& set : sets) {
    if (set) largest = std::max(largest, set->size());
  }
  return largest;
}

enum class Operation { kInter, kUnion, kDiff };

// Returns the number of members. nullopt: the result does not fit, and the error is replied.
std::optional<size_t> Build(CommandContext& c, Operation operation, const Sets& sets,
                            LoosePlace& result) {
  SetWriter writer(result, c.rules());
  // A result that is too large for a listpack does not begin as one: each addition would search it.
  const size_t members_min = operation == Operation::kUnion ? LargestSize(sets) : 0;
  const bool is_large = members_min > static_cast<size_t>(c.options.set_max_listpack_entries);
  const auto add = [&](std::string_view member) {
    if (!c.memory.Reach(result.UsedBytes() + member.size())) return false;
    if (is_large && !result.exists()) writer.Expect(member, members_min);
    writer.Add(member);
    return true;
  };
  switch (operation) {
    case Operation::kInter:
      VisitCommon(sets, add);
      break;
    case Operation::kUnion:
      VisitAll(sets, add);
      break;
    case Operation::kDiff:
      VisitDifference(sets, add);
      break;
  }
  if (c.memory.refused()) return c.reply.Error(c.memory.error()), std::nullopt;
  return writer.size();
}

void ReplyResult(CommandContext& c, Operation operation) {
  const std::optional<Sets> sets = ReadSets(c, 1, c.count());
  if (!sets) return;
  if (operation == Operation::kUnion) {
    LoosePlace result;
    const std::optional<size_t> members = Build(c, operation, *sets, result);
    if (!members) return;
    c.reply.Set(*members);
    if (!result.exists()) return;
    SetReader(result).ForEach([&](const PackedValue& member) {
      PackedScratch scratch;
      c.reply.Bulk(member.View(scratch));
    });
    return;
  }
  // The others visit no member twice, so they need no result to look into.
  const ReplyWriter::Deferred begun = c.reply.BeginDeferred();
  size_t members = 0;
  const auto reply = [&](std::string_view member) {
    c.reply.Bulk(member);
    ++members;
    return true;
  };
  operation == Operation::kInter ? VisitCommon(*sets, reply) : VisitDifference(*sets, reply);
  c.reply.EndSet(begun, members);
}

void StoreOf(CommandContext& c, Operation operation) {
  const std::optional<Sets> sets = ReadSets(c, 2, c.count());
  if (!sets) return;
  LoosePlace result;
  const std::optional<size_t> members = Build(c, operation, *sets, result);
  if (!members) return;
  constexpr std::string_view kEvents[] = {"sinterstore", "sunionstore", "sdiffstore"};
  StoreResult(c, c.KeyAt(1), result, kType, config::kNotifySet,
              kEvents[static_cast<size_t>(operation)]);
  c.reply.Integer(static_cast<int64_t>(*members));
}

// nullopt: the error is replied. 0: no limit.
std::optional<size_t> ReadLimit(CommandContext& c, size_t first) {
  size_t limit = 0;
  for (size_t i = first; i < c.count(); i += 2) {
    if (!WordIs(c.word(i), "limit") || i + 1 == c.count()) {
      c.reply.Error(kSyntaxError);
      return std::nullopt;
    }
    const std::optional<int64_t> given = IntegerAt(c, i + 1, "ERR LIMIT can't be negative");
    if (!given) return std::nullopt;
    if (*given < 0) {
      c.reply.Error("ERR LIMIT can't be negative");
      return std::nullopt;
    }
    limit = static_cast<size_t>(*given);
  }
  return limit;
}

}  // namespace

void SInter(CommandContext& c) { ReplyResult(c, Operation::kInter); }
void SUnion(CommandContext& c) { ReplyResult(c, Operation::kUnion); }
void SDiff(CommandContext& c) { ReplyResult(c, Operation::kDiff); }
void SInterStore(CommandContext& c) { StoreOf(c, Operation::kInter); }
void SUnionStore(CommandContext& c) { StoreOf(c, Operation::kUnion); }
void SDiffStore(CommandContext& c) { StoreOf(c, Operation::kDiff); }

void SInterCard(CommandContext& c) {
  const std::optional<int64_t> keys = IntegerAt(c, 1, kTooFewKeys);
  if (!keys) return;
  if (*keys < 1) return c.reply.Error(kTooFewKeys);
  if (static_cast<uint64_t>(*keys) > c.count() - 2) {
    return c.reply.Error("ERR Number of keys can't be greater than number of args");
  }
  const size_t end = 2 + static_cast<size_t>(*keys);
  const std::optional<size_t> limit = ReadLimit(c, end);
  if (!limit) return;
  const std::optional<Sets> sets = ReadSets(c, 2, end);
  if (!sets) return;
  size_t members = 0;
  VisitCommon(*sets, [&](std::string_view) { return ++members != *limit; });
  c.reply.Integer(static_cast<int64_t>(members));
}

}  // namespace norn::handlers
