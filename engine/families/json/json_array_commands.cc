// JSON.ARRAPPEND, JSON.ARRINSERT, JSON.ARRPOP, JSON.ARRTRIM.

#include <algorithm>

#include "engine/base/number.h"
#include "engine/command/replies.h"
#include "engine/families/json/json_access.h"
#include "engine/families/json/json_handlers.h"
#include "engine/families/json/printer.h"
#include "engine/families/json/redis_writes.h"

namespace norn::json {
namespace {

int64_t SizeAt(const Document& document, const Place& array) {
  return static_cast<int64_t>(CountItems(document.Find(array)));
}

// Calls visit(place, i) for each array, from the last to the first, so that none is moved by a change to one around it.
template <typename Visit>
void ForEachArray(const Targets& targets, Visit&& visit) {
  for (size_t i = targets.places.size(); i-- > 0;) {
    if (targets.wanted[i]) visit(targets.places[i], i);
  }
}

bool HasArray(const Targets& targets) {
  return std::find(targets.wanted.begin(), targets.wanted.end(), true) != targets.wanted.end();
}

// The words from `first` on, as values of the document. On an error those read are dropped.
ErrorText ReadValues(CommandContext& c, size_t first, const Targets& targets, Document& document,
                     std::vector<std::string>* values) {
  size_t depth = 0;
  for (const Place& place : targets.places) depth = std::max(depth, place.size());
  size_t bytes = 0;
  size_t text_bytes = 0;
  ErrorText error = kNoError;
  for (size_t i = first; i < c.count() && error.empty(); ++i) {
    Packed packed;
    const ParseResult result = document.Parse(c.word(i), DepthMax(c), &packed);
    if (result != ParseResult::kOk) {
      error = result == ParseResult::kTooDeep ? kDocumentTooDeep : kNotJson;
      break;
    }
    if (depth + packed.depth > DepthMax(c)) error = kDocumentTooDeep;
    bytes += packed.bytes.size();
    text_bytes += c.word(i).size();
    values->push_back(std::move(packed.bytes));
  }
  if (error.empty() && IsTooLarge(c, document.UsedBytes() + bytes)) error = kDocumentTooLarge;
  const auto arrays = static_cast<size_t>(std::ranges::count(targets.wanted, true));
  if (error.empty() && AreTooManyCopies(c, arrays, text_bytes)) error = kTooManyCopies;
  if (error.empty()) return error;
  for (const std::string& value : *values) document.Drop(value);
  return error;
}

// Puts the words from `first` on into each array, at index_in(size of the array); nullopt: that is outside of one.
void InsertValues(CommandContext& c, size_t first, std::string_view event,
                  absl::FunctionRef<std::optional<int64_t>(int64_t size)> index_in) {
  const std::optional<Targets> targets = FindTargets(c, c.word(2), kWantedArray);
  if (!targets) return;
  std::vector<int64_t> sizes(targets->places.size());
  ErrorText error;
  const bool inserted = Change(c, targets->key, event, [&](Document& document) {
    std::vector<std::string> values;
    error = ReadValues(c, first, *targets, document, &values);
    if (!error.empty()) return false;
    ForEachArray(*targets, [&](const Place& place, size_t) {
      if (!index_in(SizeAt(document, place))) error = kOutOfBounds;
    });
    ForEachArray(*targets, [&](const Place& place, size_t i) {
      if (!error.empty()) return;
      const int64_t size = SizeAt(document, place);
      auto index = static_cast<size_t>(*index_in(size));
      for (const std::string& value : values) {
        document.InsertElement(place, index++, document.CopyOf(value));
      }
      sizes[i] = size + static_cast<int64_t>(values.size());
    });
    for (const std::string& value : values) document.Drop(value);
    return error.empty() && HasArray(*targets);
  });
  if (!error.empty()) return c.reply.Error(error);
  if (inserted) PropagateAtExactPaths(c, *targets);
  ReplyIntegers(c, *targets, sizes, LegacyReply::kFirst);
}

// Takes an element out. Indexes outside are those of the nearest one.
std::string Pop(Document& document, const Place& array, int64_t index) {
  const int64_t size = SizeAt(document, array);
  if (size == 0) return {};
  const auto at =
      static_cast<size_t>(std::clamp<int64_t>(index < 0 ? index + size : index, 0, size - 1));
  std::string text;
  Print(FindElement(document.Find(array), at), document.keys(), {}, &text);
  document.Erase(array, at, 1);
  return text;
}

// Leaves the elements from `first` to `last`.
int64_t Trim(Document& document, const Place& array, int64_t first, int64_t last) {
  const int64_t size = SizeAt(document, array);
  first = std::max<int64_t>(first, 0);
  last = std::min(last, size - 1);
  if (first > last) {
    document.Erase(array, 0, static_cast<size_t>(size));
    return 0;
  }
  document.Erase(array, static_cast<size_t>(last + 1), static_cast<size_t>(size - 1 - last));
  document.Erase(array, 0, static_cast<size_t>(first));
  return last - first + 1;
}

// The elements that a trim has left of an array.
struct KeptElements {
  int64_t first = 0;
  int64_t count = 0;
};

// Propagates trims with indexes that mean the same in valkey-json. `kept` has an entry for each path.
void PropagateTrims(CommandContext& c, const Key& key, const ExactPaths& arrays,
                    const std::vector<KeptElements>& kept) {
  if (arrays.needs_document()) return PropagateDocument(c, key);
  for (size_t i = 0; i < kept.size(); ++i) {
    const std::string& path = arrays.paths()[i];
    const auto [first, count] = kept[i];
    if (count == 0) {
      c.effect.Instead({"JSON.CLEAR", key.bytes, path});
    } else {
      c.effect.Instead({"JSON.ARRTRIM", key.bytes, path, Int64Text(first).view(),
                        Int64Text(first + count - 1).view()});
    }
  }
}

}  // namespace

namespace handlers {

void ArrAppend(CommandContext& c) {
  if (RanAsInRedis(c)) return;
  InsertValues(c, 3, "json.arrappend", [](int64_t size) { return std::optional(size); });
}

void ArrInsert(CommandContext& c) {
  if (RanAsInRedis(c)) return;
  const std::optional<int64_t> wanted = IntegerAt(c, 3, kValueNotInteger);
  if (!wanted) return;
  InsertValues(c, 4, "json.arrinsert", [&](int64_t size) -> std::optional<int64_t> {
    const int64_t index = *wanted >= 0 ? *wanted : size == 0 ? 0 : *wanted + size;
    return index >= 0 && index <= size ? std::optional(index) : std::nullopt;
  });
}

void ArrPop(CommandContext& c) {
  if (RanAsInRedis(c)) return;
  if (c.count() > 4) return ReplyWrongArity(c);
  int64_t index = -1;
  if (c.count() == 4) {
    const std::optional<int64_t> given = IntegerAt(c, 3, kValueNotInteger);
    if (!given) return;
    index = *given;
  }
  const std::optional<Targets> targets =
      FindTargets(c, c.count() > 2 ? c.word(2) : ".", kWantedArray);
  if (!targets) return;
  std::vector<std::string> popped(targets->places.size());
  const bool has_popped = Change(c, targets->key, "json.arrpop", [&](Document& document) {
    bool changed = false;
    ForEachArray(*targets, [&](const Place& place, size_t i) {
      popped[i] = Pop(document, place, index);
      changed |= !popped[i].empty();
    });
    return changed;
  });
  if (has_popped) PropagateAtExactPaths(c, *targets);
  const auto reply = [&c](const std::string& text) {
    text.empty() ? c.reply.Null() : c.reply.Bulk(text);
  };
  if (!targets->legacy) {
    c.reply.Array(popped.size());
    std::for_each(popped.begin(), popped.end(), reply);
    return;
  }
  const auto first = std::find_if(popped.begin(), popped.end(),
                                  [](const std::string& text) { return !text.empty(); });
  reply(first == popped.end() ? std::string() : *first);
}

void ArrTrim(CommandContext& c) {
  if (RanAsInRedis(c)) return;
  const std::optional<int64_t> first = IntegerAt(c, 3, kValueNotInteger);
  if (!first) return;
  const std::optional<int64_t> last = IntegerAt(c, 4, kValueNotInteger);
  if (!last) return;
  const std::optional<Targets> targets = FindTargets(c, c.word(2), kWantedArray);
  if (!targets) return;
  std::vector<int64_t> sizes(targets->places.size());
  const bool from_end = (*first < 0 || *last < 0) && WritesAsRedis(c);
  ExactPaths arrays;
  std::vector<KeptElements> kept;
  const bool trimmed = Change(c, targets->key, "json.arrtrim", [&](Document& document) {
    bool changed = false;
    ForEachArray(*targets, [&](const Place& place, size_t i) {
      const int64_t size = SizeAt(document, place);
      const auto index = [&](int64_t given) {
        return from_end && given < 0 ? given + size : given;
      };
      sizes[i] = size == 0 ? 0 : Trim(document, place, index(*first), index(*last));
      if (sizes[i] == size) return;
      changed = true;
      if (from_end && c.effect.wanted() && arrays.Add(document, c.word(1), place)) {
        kept.push_back({.first = std::max<int64_t>(index(*first), 0), .count = sizes[i]});
      }
    });
    return changed;
  });
  if (trimmed && from_end) PropagateTrims(c, targets->key.key, arrays, kept);
  if (trimmed && !from_end) PropagateAtExactPaths(c, *targets);
  ReplyIntegers(c, *targets, sizes, LegacyReply::kFirst);
}

}  // namespace handlers
}  // namespace norn::json
