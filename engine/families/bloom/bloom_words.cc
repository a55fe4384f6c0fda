#include "engine/families/bloom/bloom_words.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstring>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/command/command_budget.h"
#include "engine/command/module_replies.h"
#include "engine/command/replies.h"

namespace norn {
namespace {

// A plus is taken, blanks are not. In `out_of_range`: it is a number, which the type cannot hold.
template <typename Number>
std::optional<Number> ReadNumber(std::string_view word, bool* out_of_range) {
  if (word.starts_with('+')) {
    word.remove_prefix(1);
    if (word.starts_with('-')) return std::nullopt;
  }
  Number number = {};
  const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), number);
  if (error == std::errc::invalid_argument || end != word.data() + word.size()) return std::nullopt;
  *out_of_range = error != std::errc();
  return number;
}

struct Added {
  std::vector<bool> is_new;  // of each item up to an error
  size_t count = 0;          // of those that are
  ErrorText error = kNoError;
};

// Returns about how much the filter grows by with its next new item. 0 also if that is more than `bytes_max`, which Add refuses.
uint64_t BytesForNextItem(const BloomValue& filter, uint64_t bytes_max) {
  if (filter.Items() < filter.Capacity()) return 0;
  const BloomPart last = filter.PartAt(filter.CountBitmaps() - 1);
  const BloomSettings& settings = filter.settings();
  // The bits for an item are in proportion to the logarithm of the error rate.
  const double bytes = static_cast<double>(last.bytes) * settings.expansion *
                       (1 + std::log(settings.tightening) / std::log(last.error_rate));
  return bytes < static_cast<double>(bytes_max) ? static_cast<uint64_t>(bytes) : 0;
}

// `counted_bytes`: the part of the filter that the node's memory counts already.
Added AddItems(CommandContext& c, BloomValue& filter, std::span<const BloomHash> items,
               uint64_t counted_bytes) {
  const uint64_t bytes_max = BloomBytesMax(c);
  const auto add = [&](BloomHash item) {
    const uint64_t more = BytesForNextItem(filter, bytes_max);
    const bool fits = more == 0 || AskForItems(c, filter.UsedBytes() - counted_bytes + more);
    return fits ? filter.Add(item, bytes_max) : kNoRoomInProcess;
  };
  Added added;
  for (const BloomHash item : items) {
    const bool is_new = !filter.Contains(item);
    if (is_new) added.error = add(item);
    if (added.error != kNoError) return added;
    added.is_new.push_back(is_new);
    added.count += is_new;
  }
  return added;
}

std::vector<BloomHash> HashesOf(CommandContext& c, const BloomValue& filter, size_t first) {
  std::vector<BloomHash> hashes;
  hashes.reserve(c.count() - first);
  for (size_t i = first; i < c.count(); ++i) hashes.push_back(filter.HashOf(c.word(i)));
  return hashes;
}

void ReplyAdded(CommandContext& c, const Added& added, BloomItems::Reply reply) {
  if (reply == BloomItems::Reply::kOk) return c.reply.Ok();
  const bool failed = added.error != kNoError;
  if (reply == BloomItems::Reply::kEach) c.reply.Array(added.is_new.size() + failed);
  for (const bool is_new : added.is_new) ReplyWhetherBloom(c, is_new);
  if (!failed) return;
  // A primary that has a module repeats items that it refused. A replica that says so would seem to have missed a write.
  const bool is_known = c.session.from_primary && added.error == kBloomFull;
  is_known ? c.reply.Integer(0) : c.reply.Error(added.error);
}

void RepeatItems(CommandContext& c, const Key& key, std::span<const std::string_view> items) {
  std::vector<std::string_view> words = {"BF.MADD", key.bytes};
  words.insert(words.end(), items.begin(), items.end());
  c.effect.Instead(words);
}

// Without an exponent, as Rust writes numbers.
std::string PlainText(double number) {
  char text[400];
  const auto [end, error] =
      std::to_chars(text, text + sizeof(text), number, std::chars_format::fixed);
  return {text, end};
}

// The same filter wherever the command is repeated: its seed is given, and no default is relied on.
void RepeatCreation(CommandContext& c, const Key& key, const BloomSettings& settings,
                    std::span<const std::string_view> items) {
  if (!c.effect.wanted()) return;
  const std::string capacity = std::to_string(settings.capacity);
  const std::string error_rate = PlainText(settings.error_rate);
  const std::string tightening = PlainText(settings.tightening);
  const std::string expansion = std::to_string(settings.expansion);
  const std::string_view seed(reinterpret_cast<const char*>(settings.seed.data()),
                              settings.seed.size());
  std::vector<std::string_view> words = {"BF.INSERT", key.bytes,    "CAPACITY", capacity, "ERROR",
                                         error_rate,  "TIGHTENING", tightening, "SEED",   seed};
  if (settings.expansion == 0) {
    words.push_back("NONSCALING");
  } else {
    words.insert(words.end(), {"EXPANSION", expansion});
  }
  if (!items.empty()) words.push_back("ITEMS");
  words.insert(words.end(), items.begin(), items.end());
  c.effect.Instead(words);
}

// The same of a filter in the format of Redis' module, in words that Redis takes too.
void RepeatCreation(CommandContext& c, const Key& key, std::string_view header,
                    std::span<const std::string_view> items) {
  c.effect.Instead({"BF.LOADCHUNK", key.bytes, "1", header});
  if (!items.empty()) RepeatItems(c, key, items);
}

std::unique_ptr<BloomValue> MakeFilter(const BloomSettings& settings, uint64_t bytes_max) {
  if (settings.for_redis) return RedisBloomFilter::Make(settings, bytes_max);
  return BloomFilter::Make(settings, bytes_max);
}

}  // namespace

void ReplyWhetherBloom(CommandContext& c, bool is_so) {
  WantsRedisResp3(c) ? c.reply.Bool(is_so) : c.reply.Integer(is_so ? 1 : 0);
}

std::optional<double> RateAt(CommandContext& c, size_t at, ErrorText not_number,
                             ErrorText out_of_range) {
  bool overflows = false;
  const std::optional<double> rate = ReadNumber<double>(c.word(at), &overflows);
  if (!rate) return c.reply.Error(not_number), std::nullopt;
  if (overflows || !(*rate > 0 && *rate < 1)) return c.reply.Error(out_of_range), std::nullopt;
  return rate;
}

std::optional<int64_t> BloomCapacityAt(CommandContext& c, size_t at) {
  bool overflows = false;
  const std::optional<int64_t> capacity = ReadNumber<int64_t>(c.word(at), &overflows);
  if (!capacity || overflows || *capacity < 0) {
    return c.reply.Error(kBloomBadCapacity), std::nullopt;
  }
  if (*capacity > 0) return capacity;
  return c.reply.Error("ERR (capacity should be larger than 0)"), std::nullopt;
}

std::optional<uint32_t> BloomExpansionAt(CommandContext& c, size_t at) {
  bool overflows = false;
  const std::optional<uint32_t> expansion = ReadNumber<uint32_t>(c.word(at), &overflows);
  const bool may_be_none = c.session.from_primary || WantsRedisModule(c);  // as NONSCALING
  const uint32_t lowest = may_be_none ? 0 : 1;
  if (expansion && !overflows && *expansion >= lowest) return expansion;
  return c.reply.Error(kBloomBadExpansion), std::nullopt;
}

BloomSettings DefaultBloomSettings(CommandContext& c, const Key& key) {
  BloomSettings settings = {
      .capacity = c.options.bf_bloom_capacity,
      .error_rate = ParseDouble(c.options.bf_bloom_fp_rate).value_or(0.01),
      .tightening = ParseDouble(c.options.bf_bloom_tightening_ratio).value_or(0.5),
      .expansion = static_cast<uint32_t>(c.options.bf_bloom_expansion),
      .for_redis = c.session.from_primary || c.options.bf_bloom_redis_format};
  if (c.options.bf_bloom_use_random_seed) {
    Prng& prng = PrngFor(c, key);
    for (size_t at = 0; at < settings.seed.size(); at += sizeof(uint64_t)) {
      const uint64_t drawn = prng.Next();
      std::memcpy(settings.seed.data() + at, &drawn, sizeof(drawn));
    }
  }
  return settings;
}

uint64_t BloomBytesMax(const CommandContext& c) {
  return c.session.from_primary ? UINT64_MAX
                                : static_cast<uint64_t>(c.options.bf_bloom_memory_usage_limit);
}

void AddToBloomFilter(CommandContext& c, const Key& key, EntryRef found, BloomItems items) {
  const BloomValue& filter = *kBloomFilters.Find(found);
  const std::vector<BloomHash> hashes = HashesOf(c, filter, items.first);
  Added added;
  const auto is_there = [&](BloomHash hash) { return filter.Contains(hash); };
  if (std::all_of(hashes.begin(), hashes.end(), is_there)) {
    added.is_new.resize(
        hashes.size());  // a snapshot need not save the filter before nothing happens to it
  } else {
    kBloomFilters.ChangeValue(c, key, found, [&](BloomValue& changed) {
      added = AddItems(c, changed, hashes, changed.UsedBytes());
    });
  }
  if (added.count > 0) {
    c.DbFor(key).NoteChanges(key, added.count);
    if (added.error != kNoError) {
      // What failed here is not to be tried elsewhere.
      RepeatItems(c, key, c.words.subspan(items.first, added.is_new.size()));
    }
    c.Notify(config::kNotifyGeneric, "bloom.add", key.bytes);
  }
  ReplyAdded(c, added, items.reply);
}

void CreateBloomFilter(CommandContext& c, const Key& key, const BloomSettings& settings,
                       BloomItems items) {
  std::unique_ptr<BloomValue> filter = MakeFilter(settings, BloomBytesMax(c));
  if (filter == nullptr) return c.reply.Error(kBloomTooLarge);
  if (!TakeForData(c, filter->UsedBytes())) return;
  std::string header;  // of the empty filter
  if (settings.for_redis) header = static_cast<const RedisBloomFilter&>(*filter).Header();
  const Added added = AddItems(c, *filter, HashesOf(c, *filter, items.first), 0);
  const auto done = c.words.subspan(items.first, added.is_new.size());
  settings.for_redis ? RepeatCreation(c, key, header, done)
                     : RepeatCreation(c, key, settings, done);
  if (added.count > 0) c.Notify(config::kNotifyGeneric, "bloom.add", key.bytes);
  StoreBloomFilter(c, key, std::move(filter));
  ReplyAdded(c, added, items.reply);
}

void StoreBloomFilter(CommandContext& c, const Key& key, std::unique_ptr<BloomValue> filter) {
  kBloomFilters.Store(c, key, {}, std::move(filter));
  c.Notify(config::kNotifyGeneric, "bloom.reserve", key.bytes);
}

}  // namespace norn
