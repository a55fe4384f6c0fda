// CF.RESERVE, CF.ADD and its relatives, CF.EXISTS, CF.COUNT, CF.DEL.

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/command/arguments.h"
#include "engine/command/command_budget.h"
#include "engine/families/cuckoo/cuckoo_handlers.h"
#include "engine/families/cuckoo/cuckoo_words.h"

namespace norn::handlers {
namespace {

constexpr int64_t kCapacityMax = int64_t{1} << 30;

// The number behind `option`, wherever that stands; `initial` without it. nullopt: the error is replied.
std::optional<uint16_t> OptionOf(CommandContext& c, std::string_view option, std::string_view title,
                                 uint16_t initial, std::pair<int64_t, int64_t> range) {
  const auto is_option = [&](std::string_view word) { return WordIs(word, option); };
  const auto at = std::find_if(c.words.begin() + 3, c.words.end(), is_option);
  if (at == c.words.end()) return initial;
  const std::optional<int64_t> value =
      at + 1 == c.words.end() ? std::nullopt : ParseInt64(*(at + 1));
  if (!value) return c.reply.Error(fmt::format("Couldn't parse {}", title)), std::nullopt;
  if (*value >= range.first && *value <= range.second) return static_cast<uint16_t>(*value);
  c.reply.Error(
      fmt::format("{}: value must be in the range [{}, {}]", title, range.first, range.second));
  return std::nullopt;
}

struct Addition {
  bool only_new;  // the commands with NX
  bool single;    // one item, and no array
  size_t first;   // the items: from this word on
  int64_t capacity = 1024;
  bool may_create = true;
};

// Of one item: 1 it was added, 0 it was there, -1 there was no room.
void ReplyOne(CommandContext& c, const Addition& how, int added) {
  if (added < 0 && how.single) return c.reply.Error("Filter is full");
  // In RESP3 truth values, but for CF.INSERTNX, whose -1 is none.
  if (how.only_new && !how.single) return c.reply.Integer(added);
  if (c.reply.resp() == Resp::k3) return c.reply.Bool(added > 0);
  c.reply.Integer(added);
}

// Replies for each item; returns how many were added. `counted_bytes`: the part of the filter that the node's memory counts already.
size_t AddEach(CommandContext& c, const Addition& how, CuckooFilter& filter,
               uint64_t counted_bytes) {
  if (!how.single) c.reply.Array(c.count() - how.first);
  size_t changes = 0;
  for (size_t i = how.first; i < c.count(); ++i) {
    const uint64_t hash = CuckooFilter::HashOf(c.word(i));
    const bool is_there = how.only_new && filter.CountOf(hash) > 0;
    bool is_added = !is_there && filter.AddInPlace(hash);
    if (const uint64_t more = is_there || is_added ? 0 : filter.NextTableBytes(); more != 0) {
      if (!AskForItems(c, filter.UsedBytes() - counted_bytes + more)) {
        for (size_t rest = i; rest < c.count(); ++rest) c.reply.Error(kNoRoomInProcess);
        // A replica would add the refused items.
        if (changes > 0) c.effect.Instead(c.words.first(i));
        break;
      }
      is_added = filter.Add(hash);
    }
    changes += is_added;
    ReplyOne(c, how, is_added ? 1 : is_there ? 0 : -1);
  }
  return changes;
}

void AddItems(CommandContext& c, const Addition& how) {
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).FindForWrite(key, c.moment);
  if (!found && how.may_create) {
    std::unique_ptr<CuckooFilter> filter = CuckooFilter::Make(how.capacity, {});
    if (filter == nullptr) return c.reply.Error("ERR Insufficient memory to create filter");
    if (!TakeForData(c, filter->UsedBytes())) return;
    AddEach(c, how, *filter, 0);
    return kCuckooFilters.Store(c, key, {}, std::move(filter));
  }
  const CuckooFilter* filter = kCuckooFilters.Need(c, found);
  if (filter == nullptr) return;
  if (filter->tables() >= CuckooFilter::kTablesMax) {
    return c.reply.Error("Maximum expansions reached");
  }
  size_t changes = 0;
  kCuckooFilters.ChangeValue(c, key, found, [&](CuckooFilter& changed) {
    changes = AddEach(c, how, changed, changed.UsedBytes());
  });
  if (changes > 0) c.DbFor(key).NoteChanges(key, changes);
}

void Insert(CommandContext& c, bool only_new) {
  Addition how = {.only_new = only_new, .single = false, .first = 0};
  size_t at = 2;
  for (; at < c.count() && !WordIs(c.word(at), "items"); ++at) {
    if (WordIs(c.word(at), "nocreate")) {
      how.may_create = false;
    } else if (WordIs(c.word(at), "capacity")) {
      if (++at == c.count()) return ReplyWrongArity(c);
      const std::optional<int64_t> capacity = ParseInt64(c.word(at));
      if (!capacity) return c.reply.Error("Bad capacity");
      if (*capacity < 4 || *capacity > kCapacityMax) {
        return c.reply.Error(
            fmt::format("Capacity must be in the range [cf-bucket-size * 2, {}]", kCapacityMax));
      }
      how.capacity = *capacity;
    } else {
      return c.reply.Error("Unknown argument received");
    }
  }
  how.first = at + 1;
  if (how.first >= c.count()) return ReplyWrongArity(c);
  AddItems(c, how);
}

enum class Ask : uint8_t { kWhether, kHowOften };

void Answer(CommandContext& c, const CuckooFilter* filter, std::string_view item, Ask what) {
  const uint64_t count = filter == nullptr ? 0 : filter->CountOf(CuckooFilter::HashOf(item));
  what == Ask::kWhether ? c.reply.Bool(count > 0) : c.reply.Integer(static_cast<int64_t>(count));
}

// A key with something else has no items, as if it were not there.
const CuckooFilter* FilterToAsk(CommandContext& c) {
  const Key key = c.KeyAt(1);
  return kCuckooFilters.Find(c.DbFor(key).Find(key, c.moment));
}

}  // namespace

void CfReserve(CommandContext& c) {
  if (c.count() % 2 == 0) return ReplyWrongArity(c);
  const std::optional<int64_t> capacity = ParseInt64(c.word(2));
  if (!capacity) return c.reply.Error("Bad capacity");
  const auto moves = OptionOf(c, "maxiterations", "MAXITERATIONS", 20, {1, 65535});
  if (!moves) return;
  const auto bucket_size = OptionOf(c, "bucketsize", "BUCKETSIZE", 2, {1, 255});
  if (!bucket_size) return;
  const auto expansion = OptionOf(c, "expansion", "EXPANSION", 1, {0, 32768});
  if (!expansion) return;
  if (*capacity < 2 * int64_t{*bucket_size} || *capacity > kCapacityMax) {
    return c.reply.Error(
        fmt::format("Capacity must be in the range [2 * BUCKETSIZE, {}]", kCapacityMax));
  }
  const Key key = c.KeyAt(1);
  if (const EntryRef found = c.DbFor(key).FindForWrite(key, c.moment)) {
    return c.reply.Error(kCuckooFilters.Find(found) == nullptr ? kWrongType : "ERR item exists");
  }
  std::unique_ptr<CuckooFilter> filter = CuckooFilter::Make(
      *capacity, {.bucket_size = *bucket_size, .moves_max = *moves, .expansion = *expansion});
  if (filter == nullptr) return c.reply.Error("ERR Insufficient memory to create filter");
  if (!TakeForData(c, filter->UsedBytes())) return;
  kCuckooFilters.Store(c, key, {}, std::move(filter));
  c.reply.Ok();
}

void CfAdd(CommandContext& c) { AddItems(c, {.only_new = false, .single = true, .first = 2}); }

void CfAddNx(CommandContext& c) { AddItems(c, {.only_new = true, .single = true, .first = 2}); }

void CfInsert(CommandContext& c) { Insert(c, false); }

void CfInsertNx(CommandContext& c) { Insert(c, true); }

void CfExists(CommandContext& c) { Answer(c, FilterToAsk(c), c.word(2), Ask::kWhether); }

void CfCount(CommandContext& c) { Answer(c, FilterToAsk(c), c.word(2), Ask::kHowOften); }

void CfMexists(CommandContext& c) {
  const CuckooFilter* filter = FilterToAsk(c);
  c.reply.Array(c.count() - 2);
  for (size_t i = 2; i < c.count(); ++i) Answer(c, filter, c.word(i), Ask::kWhether);
}

void CfDel(CommandContext& c) {
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).FindForWrite(key, c.moment);
  const CuckooFilter* filter = kCuckooFilters.Find(found);
  if (filter == nullptr) return c.reply.Error("Not found");
  const uint64_t hash = CuckooFilter::HashOf(c.word(2));
  const bool is_there = filter->CountOf(hash) > 0;
  if (is_there) {
    kCuckooFilters.ChangeValue(c, key, found, [&](CuckooFilter& changed) { changed.Remove(hash); });
    c.DbFor(key).NoteChanges(key, 1);
  }
  c.reply.Bool(is_there);
}

}  // namespace norn::handlers
