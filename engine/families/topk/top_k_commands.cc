// TOPK.RESERVE, TOPK.ADD, TOPK.INCRBY, TOPK.QUERY, TOPK.COUNT, TOPK.LIST, TOPK.INFO.

#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/command/arguments.h"
#include "engine/command/command_budget.h"
#include "engine/command/typed_key.h"
#include "engine/families/topk/top_k.h"
#include "engine/families/topk/top_k_handlers.h"

namespace norn::handlers {
namespace {

constexpr KeysOf<TopK> kTopKs = {.type = kTopKType, .missing = "TopK: key does not exist"};

// From 1 on. nullopt: the error is replied.
std::optional<uint32_t> SizeAt(CommandContext& c, size_t at, ErrorText error) {
  const std::optional<int64_t> size = ParseInt64(c.word(at));
  if (size && *size >= 1 && *size <= UINT32_MAX) return static_cast<uint32_t>(*size);
  return c.reply.Error(error), std::nullopt;
}

// nullopt: the error is replied.
std::optional<TopK::Shape> ReadShape(CommandContext& c) {
  TopK::Shape shape;
  const std::optional<uint32_t> k = SizeAt(c, 2, "TopK: invalid k");
  if (!k) return std::nullopt;
  shape.k = *k;
  if (c.count() == 3) return shape;
  const std::optional<uint32_t> width = SizeAt(c, 3, "TopK: invalid width");
  if (!width) return std::nullopt;
  const std::optional<uint32_t> depth = SizeAt(c, 4, "TopK: invalid depth");
  if (!depth) return std::nullopt;
  const std::optional<double> decay = ParseDouble(c.word(5));
  if (!decay || !(*decay > 0 && *decay <= 1)) {
    return c.reply.Error("TopK: invalid decay value. must be '<= 1' & '> 0'"), std::nullopt;
  }
  return TopK::Shape{*k, *width, *depth, *decay};
}

struct Counted {
  std::string_view item;
  uint32_t times;
};

void Add(CommandContext& c, const Key& key, EntryRef found, std::span<const Counted> items) {
  c.reply.Array(items.size());
  kTopKs.ChangeValue(c, key, found, [&](TopK& top) {
    for (const Counted& counted : items) {
      const auto left = top.Add(counted.item, counted.times);
      left ? c.reply.Bulk(*left) : c.reply.Null();
    }
  });
  c.DbFor(key).NoteChanges(key, items.size());
}

}  // namespace

void TopKReserve(CommandContext& c) {
  if (c.count() != 3 && c.count() != 6) return ReplyWrongArity(c);
  const Key key = c.KeyAt(1);
  if (c.DbFor(key).FindForWrite(key, c.moment)) return c.reply.Error("TopK: key already exists");
  const std::optional<TopK::Shape> shape = ReadShape(c);
  if (!shape) return;
  constexpr uint64_t kBucketBytes = 8;
  constexpr uint64_t kBucketsMax = uint64_t{1} << 48;  // Make fails long before
  const uint64_t buckets = std::min(uint64_t{shape->width} * shape->depth, kBucketsMax);
  if (!TakeForData(c, uint64_t{shape->k} * sizeof(TopK::Leader) + buckets * kBucketBytes)) return;
  std::unique_ptr<TopK> top = TopK::Make(*shape);
  if (top == nullptr) {
    return c.reply.Error("ERR Insufficient memory to create topk data structure");
  }
  kTopKs.Store(c, key, {}, std::move(top));
  c.reply.Ok();
}

void TopKAdd(CommandContext& c) {
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).FindForWrite(key, c.moment);
  if (kTopKs.Need(c, found) == nullptr) return;
  std::vector<Counted> items;
  for (size_t i = 2; i < c.count(); ++i) items.push_back({c.word(i), 1});
  Add(c, key, found, items);
}

void TopKIncrBy(CommandContext& c) {
  constexpr int64_t kTimesMax = 100'000;
  if (c.count() % 2 != 0) return ReplyWrongArity(c);
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).FindForWrite(key, c.moment);
  if (kTopKs.Need(c, found) == nullptr) return;
  std::vector<Counted> items;
  for (size_t i = 2; i < c.count(); i += 2) {
    const std::optional<int64_t> times = ParseInt64(c.word(i + 1));
    if (!times || *times < 0 || *times > kTimesMax) {
      // Redis' module counts the items before this one, and ends its reply too early. Its replicas have to count them too.
      if (c.session.from_primary) break;
      return c.reply.Error(
          "TopK: increment must be an integer greater or equal to 0 and smaller or equal to "
          "100,000");
    }
    items.push_back({c.word(i), static_cast<uint32_t>(*times)});
  }
  Add(c, key, found, items);
}

void TopKQuery(CommandContext& c) {
  const TopK* top = kTopKs.NeedAt(c, 1);
  if (top == nullptr) return;
  c.reply.Array(c.count() - 2);
  for (size_t i = 2; i < c.count(); ++i) c.reply.Bool(top->Leads(c.word(i)));
}

void TopKCount(CommandContext& c) {
  const TopK* top = kTopKs.NeedAt(c, 1);
  if (top == nullptr) return;
  c.reply.Array(c.count() - 2);
  for (size_t i = 2; i < c.count(); ++i) c.reply.Integer(top->CountOf(c.word(i)));
}

void TopKList(CommandContext& c) {
  if (c.count() > 3) return ReplyWrongArity(c);
  const bool with_count = c.count() == 3;
  if (with_count && !WordIs(c.word(2), "withcount")) {
    return c.reply.Error("WITHCOUNT keyword expected");
  }
  const TopK* top = kTopKs.NeedAt(c, 1);
  if (top == nullptr) return;
  const std::vector<const TopK::Leader*> leaders = top->InOrder();
  c.reply.Array(leaders.size() * (with_count ? 2 : 1));
  for (const TopK::Leader* leader : leaders) {
    c.reply.Bulk(leader->item);
    if (with_count) c.reply.Integer(leader->count);
  }
}

void TopKInfo(CommandContext& c) {
  const TopK* top = kTopKs.NeedAt(c, 1);
  if (top == nullptr) return;
  const std::pair<std::string_view, uint32_t> sizes[] = {
      {"k", top->shape().k}, {"width", top->shape().width}, {"depth", top->shape().depth}};
  c.reply.Map(std::size(sizes) + 1);
  for (const auto& [name, size] : sizes) {
    c.reply.Simple(name);
    c.reply.Integer(size);
  }
  c.reply.Simple("decay");
  c.reply.Double(top->shape().decay);
}

}  // namespace norn::handlers
