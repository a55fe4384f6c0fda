// SORT and SORT_RO: the elements are copied first, because looking up what a pattern names may delete keys that have expired.

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/command/arguments.h"
#include "engine/command/command_budget.h"
#include "engine/command/typed_key.h"
#include "engine/families/hashes/expired_fields.h"
#include "engine/families/hashes/hash_value.h"
#include "engine/families/lists/list_value.h"
#include "engine/families/sets/set_value.h"
#include "engine/families/sort/sort_handlers.h"
#include "engine/families/sort/sort_order.h"
#include "engine/families/sort/sort_words.h"
#include "engine/families/zsets/zset_value.h"
#include "engine/types/rebuild.h"

namespace norn::handlers {
namespace {

using Items = std::vector<SortItem>;

struct Range {
  size_t first = 0;
  size_t count = 0;
};

// LIMIT within `size` elements.
Range Within(const SortWords& sort, size_t size) {
  const auto end = static_cast<int64_t>(size);
  const int64_t first = std::clamp<int64_t>(sort.offset, 0, end);
  const int64_t count = sort.count < 0 ? end - first : std::min(sort.count, end - first);
  return {static_cast<size_t>(first), static_cast<size_t>(count)};
}

// ---- elements in the order of the value ----

using VisitElement = absl::FunctionRef<bool(const PackedValue& element)>;  // false: enough

void VisitListRange(const ListReader& reader, const Range& range, bool descending,
                    VisitElement visit) {
  if (range.count == 0) return;
  const size_t begin = descending ? reader.size() - 1 - range.first : range.first;
  size_t left = range.count;
  reader.Visit(begin, descending ? ListEnd::kBack : ListEnd::kFront,
               [&](const PackedValue& element) { return visit(element) && --left > 0; });
}

void VisitZsetRange(const ZsetReader& reader, const Range& range, bool descending,
                    VisitElement visit) {
  const size_t first = descending ? reader.size() - range.first - range.count : range.first;
  reader.Visit({first, range.count},
               descending ? ZsetReader::Direction::kDown : ZsetReader::Direction::kUp,
               [&](const ZsetMember& member) { return visit(member.name); });
}

// ---- what patterns name ----

// A string, or a field's value; nullopt: there is none of that type.
std::optional<std::string> LookUp(CommandContext& c, const SortPattern& pattern,
                                  const std::string& element) {
  if (pattern.is_element) return element;
  if (!pattern.ReachesKeys()) return std::nullopt;
  const std::string name = pattern.KeyFor(element);
  const Key key = c.keys.MakeKey(name);
  c.keys.ShardFor(key).SettleLateValues();  // of earlier lookups
  if (const std::string_view field = pattern.field; !field.empty()) {
    EraseExpiredFields(c, key, {&field, 1});
  }
  const EntryRef found = c.DbFor(key).Find(key, c.moment);
  if (!found) return std::nullopt;
  if (pattern.field.empty()) {
    if (!found->IsString()) return std::nullopt;
    StringScratch scratch;
    return std::string(found->String(scratch));
  }
  if (found->type() != ValueType::kHash) return std::nullopt;
  const std::optional<HashField> field =
      HashReader(*found, c.moment.expired_up_to_ms()).Find(pattern.field);
  return field ? std::optional(field->value.ToString()) : std::nullopt;
}

// False: an element has no number where one is needed. Ends early if the budget refuses.
bool Weigh(CommandContext& c, const SortWords& sort, RequestBudget& budget, Items* items) {
  bool numbers = true;
  for (SortItem& item : *items) {
    if (sort.alpha && !sort.by) continue;
    std::optional<std::string> weight = sort.by ? LookUp(c, *sort.by, item.element) : item.element;
    if (sort.alpha) {
      if (weight && !budget.Take(weight->size())) break;
      item.text = std::move(weight);
    } else if (weight) {
      const std::optional<double> number = SortNumber(*weight);
      numbers = numbers && number;
      item.number = number.value_or(0);
    }
  }
  return numbers;
}

SortBy OrderOf(const SortWords& sort) {
  if (!sort.alpha) return SortBy::kNumber;
  return sort.by ? SortBy::kText : SortBy::kElement;
}

void VisitElements(const Entry& entry, const SortWords& sort, VisitElement visit) {
  if (entry.type() == ValueType::kSet) {
    bool enough = false;
    return SetReader(entry).ForEach(
        [&](const PackedValue& member) { enough = enough || !visit(member); });
  }
  if (entry.type() == ValueType::kList) {
    const ListReader reader(entry);
    const Range range = sort.unsorted ? Within(sort, reader.size()) : Range{0, reader.size()};
    return VisitListRange(reader, range, sort.unsorted && sort.descending, visit);
  }
  const ZsetReader reader(entry);
  const Range range = sort.unsorted ? Within(sort, reader.size()) : Range{0, reader.size()};
  VisitZsetRange(reader, range, sort.unsorted && sort.descending, visit);
}

// nullopt: they do not fit, and the error is replied.
std::optional<Items> ItemsOf(CommandContext& c, const Entry& entry, const SortWords& sort) {
  const uint64_t copies = sort.destination_at != 0 ? 2 : 1;  // the stored list is the second
  Items items;
  uint64_t bytes = 0;
  VisitElements(entry, sort, [&](const PackedValue& element) {
    items.push_back({.element = element.ToString(), .text = {}});
    bytes += sizeof(SortItem) + copies * items.back().element.size();
    return c.memory.Reach(bytes);
  });
  if (c.memory.refused()) return c.reply.Error(c.memory.error()), std::nullopt;
  return items;
}

// The elements that are asked for, in order. nullopt: the error is replied.
std::optional<Items> Sorted(CommandContext& c, EntryRef found, SortWords& sort,
                            RequestBudget& budget) {
  if (!found) return Items();
  const bool is_set = found->type() == ValueType::kSet;
  // What is stored must be the same wherever this is repeated, and scripts rely on it too; a set has no order of its own.
  if (is_set && sort.unsorted && (sort.destination_at != 0 || c.session.executing)) {
    sort.unsorted = false;
    sort.alpha = true;
    sort.by.reset();
  }
  std::optional<Items> read = ItemsOf(c, *found, sort);
  if (!read) return std::nullopt;
  Items items = *std::move(read);
  if (sort.unsorted && !is_set) return items;
  const Range range = Within(sort, items.size());
  if (!sort.unsorted) {
    // Equal texts stay as they came, and a set's members come in another order on each node.
    if (is_set && OrderOf(sort) == SortBy::kText) SortItems(items, SortBy::kElement, false);
    const bool numbers = Weigh(c, sort, budget, &items);
    if (!numbers || !budget.error().empty()) {
      c.reply.Error(numbers ? budget.error()
                            : "ERR One or more scores can't be converted into double");
      return std::nullopt;
    }
    SortItems(items, OrderOf(sort), sort.descending, range.first + range.count);
  }
  items.resize(range.first + range.count);
  items.erase(items.begin(), items.begin() + static_cast<std::ptrdiff_t>(range.first));
  return items;
}

// ---- what becomes of them ----

void ReplySorted(CommandContext& c, const SortWords& sort, const Items& items,
                 RequestBudget& budget) {
  constexpr size_t kFrameBytes = 8;
  const size_t reply_begin = c.reply.out().size();
  c.reply.Array(items.size() * std::max<size_t>(sort.gets.size(), 1));
  for (const SortItem& item : items) {
    if (sort.gets.empty()) c.reply.Bulk(item.element);
    for (const SortPattern& get : sort.gets) {
      const std::optional<std::string> value = LookUp(c, get, item.element);
      if (!budget.Take(kFrameBytes + (value ? value->size() : 0))) {
        c.reply.out().Truncate(std::min(reply_begin, c.reply.out().size()));
        return c.reply.Error(budget.error());
      }
      value ? c.reply.Bulk(*value) : c.reply.Null();
    }
  }
}

// Ends early if the budget refuses.
std::vector<std::string> Results(CommandContext& c, const SortWords& sort, Items&& items,
                                 RequestBudget& budget) {
  std::vector<std::string> results;
  for (SortItem& item : items) {
    if (sort.gets.empty()) results.push_back(std::move(item.element));
    for (const SortPattern& get : sort.gets) {
      results.push_back(LookUp(c, get, item.element).value_or(""));
      // The list gets a copy.
      if (!budget.Take(sizeof(std::string) + 2 * results.back().size())) return results;
    }
  }
  return results;
}

// The list itself: a field that has expired here may still be there where this is repeated.
void RepeatList(CommandContext& c, std::string_view key, const std::vector<std::string>& elements,
                bool replaces) {
  if (replaces) c.effect.Instead({"DEL", key});
  const auto repeat = [&](std::span<const std::string_view> words) { c.effect.Instead(words); };
  RebuildCommand command("RPUSH", key, 1, repeat);
  for (const std::string& element : elements) command.Add(element);
  command.Finish();
}

void StoreSorted(CommandContext& c, const SortWords& sort, Items&& items, RequestBudget& budget) {
  const std::vector<std::string> elements = Results(c, sort, std::move(items), budget);
  if (!budget.error().empty()) return c.reply.Error(budget.error());
  const Key key = c.keys.MakeKey(c.word(sort.destination_at));
  const bool replaces = static_cast<bool>(c.DbFor(key).FindForWrite(key, c.moment));
  LoosePlace list;
  ListWriter writer(list, c.rules());
  const std::vector<std::string_view> words(elements.begin(), elements.end());
  if (!words.empty()) writer.PushAll(ListEnd::kBack, words);
  StoreResult(c, key, list, ValueType::kList, config::kNotifyList, "sortstore");
  if (sort.ReadsFields()) RepeatList(c, key.bytes, elements, replaces);
  c.reply.Integer(static_cast<int64_t>(elements.size()));
}

bool IsSortable(const Entry& entry) {
  return entry.type() == ValueType::kList || entry.type() == ValueType::kSet ||
         entry.type() == ValueType::kZset;
}

void RunSort(CommandContext& c, bool may_store) {
  std::optional<SortWords> sort = ReadSortWords(c, may_store);
  if (!sort) return;
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).Find(key, c.moment);
  if (found && !IsSortable(*found)) return c.reply.Error(kWrongType);
  CommandBudget budget(c);
  std::optional<Items> items = Sorted(c, found, *sort, budget);
  if (!items) return;
  if (sort->destination_at == 0) return ReplySorted(c, *sort, *items, budget);
  StoreSorted(c, *sort, std::move(*items), budget);
}

}  // namespace

void Sort(CommandContext& c) { RunSort(c, /*may_store=*/true); }

void SortRo(CommandContext& c) { RunSort(c, /*may_store=*/false); }

}  // namespace norn::handlers
