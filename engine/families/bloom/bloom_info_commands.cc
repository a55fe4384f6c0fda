// BF.INFO: a filter's properties, all or one. BF.DEBUG: its parts.

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "engine/base/words.h"
#include "engine/command/arguments.h"
#include "engine/command/module_replies.h"
#include "engine/families/bloom/bloom_handlers.h"
#include "engine/families/bloom/bloom_words.h"

namespace norn::handlers {
namespace {

struct Property {
  std::string_view word;   // as the command takes it
  std::string_view title;  // as the list of all has it
  void (*reply)(CommandContext& c, const BloomValue& filter);
  bool only_scaling = false;  // of filters that grow
  bool only_valkey = false;   // not in the list of Redis' module
};

void ReplyExpansion(CommandContext& c, const BloomValue& filter) {
  const uint32_t expansion = filter.settings().expansion;
  expansion == 0 ? c.reply.Null() : c.reply.Integer(expansion);
}

void ReplyReach(CommandContext& c, const BloomValue& filter) {
  const auto bytes_max = static_cast<uint64_t>(c.options.bf_bloom_memory_usage_limit);
  BloomSettings settings = filter.settings();
  if (settings.for_redis) settings.error_rate *= settings.tightening;  // of its first bitmap
  const BloomReach reach = ReachOf(settings, INT64_MAX, bytes_max);
  if (reach.stopped_by == kBloomBadCapacity) return c.reply.Error(reach.stopped_by);
  c.reply.Integer(reach.capacity);
}

// clang-format off
constexpr Property kProperties[] = {
    {"capacity", "Capacity", [](CommandContext& c, const BloomValue& f) { c.reply.Integer(f.Capacity()); }},
    {"size", "Size", [](CommandContext& c, const BloomValue& f) { c.reply.Integer(static_cast<int64_t>(f.ReportedBytes())); }},
    {"filters", "Number of filters", [](CommandContext& c, const BloomValue& f) { c.reply.Integer(static_cast<int64_t>(f.CountBitmaps())); }},
    {"items", "Number of items inserted", [](CommandContext& c, const BloomValue& f) { c.reply.Integer(f.Items()); }},
    {"error", "Error rate", [](CommandContext& c, const BloomValue& f) { c.reply.Double(f.settings().error_rate); }, false, true},
    {"expansion", "Expansion rate", ReplyExpansion},
    {"tightening", "Tightening ratio", [](CommandContext& c, const BloomValue& f) { c.reply.Double(f.settings().tightening); }, true, true},
    {"maxscaledcapacity", "Max scaled capacity", ReplyReach, true, true},
};
// clang-format on

void ReplyAll(CommandContext& c, const BloomValue& filter) {
  const bool scales = filter.settings().expansion != 0;
  const bool as_redis = WantsRedisModule(c);
  const auto is_listed = [&](const Property& property) {
    return as_redis ? !property.only_valkey : scales || !property.only_scaling;
  };
  const auto count = static_cast<size_t>(std::ranges::count_if(kProperties, is_listed));
  as_redis ? c.reply.Map(count) : c.reply.Array(2 * count);  // Valkey: an array in RESP3 too
  for (const Property& property : kProperties) {
    if (!is_listed(property)) continue;
    c.reply.Simple(property.title);
    property.reply(c, filter);
  }
}

void ReplyOne(CommandContext& c, const BloomValue& filter, const Property& property) {
  if (WantsRedisResp3(c)) {
    c.reply.Map(1);
    c.reply.Simple(property.title);
  } else if (WantsRedisModule(c)) {
    c.reply.Array(1);
  }
  property.reply(c, filter);
}

}  // namespace

void BfDebug(CommandContext& c) {
  const BloomValue* filter = kBloomFilters.NeedAt(c, 1);
  if (filter == nullptr) return;
  c.reply.Array(1 + filter->CountBitmaps());
  c.reply.Bulk(fmt::format("size:{}", filter->Items()));
  for (size_t i = 0; i < filter->CountBitmaps(); ++i) {
    const BloomPart part = filter->PartAt(i);
    c.reply.Bulk(fmt::format(
        "bytes:{} bits:{} hashes:{} hashwidth:{} capacity:{} size:{} ratio:{:g}", part.bytes,
        part.bits, part.hashes, part.hash_bits, part.capacity, part.items, part.error_rate));
  }
}

void BfInfo(CommandContext& c) {
  if (c.count() > 3) return ReplyWrongArity(c);
  const BloomValue* filter = kBloomFilters.NeedAt(c, 1);
  if (filter == nullptr) return;
  if (c.count() == 2) return ReplyAll(c, *filter);
  for (const Property& property : kProperties) {
    const bool has_it = filter->settings().expansion != 0 || !property.only_scaling;
    if (has_it && WordIs(c.word(2), property.word)) return ReplyOne(c, *filter, property);
  }
  c.reply.Error("ERR invalid information value");
}

}  // namespace norn::handlers
