// TDIGEST.CREATE, TDIGEST.RESET, TDIGEST.ADD, TDIGEST.MERGE, TDIGEST.INFO.

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/command/arguments.h"
#include "engine/command/command_budget.h"
#include "engine/families/tdigest/t_digest_handlers.h"
#include "engine/families/tdigest/t_digest_keys.h"

namespace norn::handlers {
namespace {

constexpr int64_t kUsualCompression = 100;

// nullopt: the error is replied.
std::optional<int64_t> CompressionAt(CommandContext& c, size_t at, ErrorText too_high) {
  const std::optional<int64_t> compression = ParseInt64(c.word(at));
  if (!compression) {
    c.reply.Error("ERR T-Digest: error parsing compression parameter");
  } else if (*compression <= 0) {
    c.reply.Error("ERR T-Digest: compression parameter needs to be a positive integer");
  } else if (*compression > TDigest::kCompressionMax) {
    c.reply.Error(too_high);
  } else {
    return compression;
  }
  return std::nullopt;
}

// Where a keyword stands from word `first` on; the count of words: nowhere.
size_t FindWord(const CommandContext& c, size_t first, std::string_view keyword) {
  size_t at = first;
  while (at < c.count() && !WordIs(c.word(at), keyword)) ++at;
  return at;
}

// What stands behind the keys of TDIGEST.MERGE.
struct MergeOptions {
  std::optional<int64_t> compression;
  bool overrides = false;
};
// nullopt: the error is replied.
std::optional<MergeOptions> ReadMergeOptions(CommandContext& c, size_t first) {
  MergeOptions options;
  if (first == c.count()) return options;
  const size_t compression = FindWord(c, first, "compression");
  if (compression + 1 == c.count()) return ReplyWrongArity(c), std::nullopt;
  if (compression < c.count()) {
    options.compression =
        CompressionAt(c, compression + 1, "ERR T-Digest: allocation of destination digest failed");
    if (!options.compression) return std::nullopt;
  }
  options.overrides = FindWord(c, first, "override") < c.count();
  if (options.overrides || options.compression) return options;
  return c.reply.Error("ERR T-Digest: wrong keyword"), std::nullopt;
}

// The count of keys in word 2. nullopt: the error is replied.
std::optional<size_t> SourceCount(CommandContext& c) {
  const std::optional<int64_t> keys = ParseInt64(c.word(2));
  if (!keys) return c.reply.Error("ERR T-Digest: error parsing numkeys"), std::nullopt;
  if (*keys <= 0) {
    return c.reply.Error("ERR T-Digest: numkeys needs to be a positive integer"), std::nullopt;
  }
  if (static_cast<uint64_t>(*keys) > c.count() - 3) return ReplyWrongArity(c), std::nullopt;
  return static_cast<size_t>(*keys);
}

}  // namespace

void TDigestCreate(CommandContext& c) {
  if (c.count() != 2 && c.count() != 4) return ReplyWrongArity(c);
  const Key key = c.KeyAt(1);
  if (const EntryRef found = c.DbFor(key).FindForWrite(key, c.moment)) {
    return c.reply.Error(kTDigests.Find(found) == nullptr ? kWrongType
                                                          : "ERR T-Digest: key already exists");
  }
  std::optional<int64_t> compression = kUsualCompression;
  if (c.count() == 4) {
    if (FindWord(c, 2, "compression") == c.count()) {
      return c.reply.Error("ERR T-Digest: wrong keyword");
    }
    compression = CompressionAt(c, 3, "ERR T-Digest: allocation failed");
  }
  if (!compression) return;
  kTDigests.Store(c, key, {}, std::make_unique<TDigest>(*compression));
  c.reply.Ok();
}

void TDigestReset(CommandContext& c) {
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).FindForWrite(key, c.moment);
  if (kTDigests.Need(c, found) == nullptr) return;
  kTDigests.ChangeValue(c, key, found, [](TDigest& digest) { digest.Clear(); });
  c.DbFor(key).NoteChanges(key, 1);
  c.reply.Ok();
}

void TDigestAdd(CommandContext& c) {
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).FindForWrite(key, c.moment);
  if (kTDigests.Need(c, found) == nullptr) return;
  std::vector<double> values;
  for (size_t i = 2; i < c.count(); ++i) {
    const std::optional<double> value = ParseDouble(c.word(i));
    if (!value || std::isnan(*value)) {
      return c.reply.Error("ERR T-Digest: error parsing val parameter");
    }
    if (std::isinf(*value)) {
      return c.reply.Error("ERR T-Digest: val parameter needs to be a finite number");
    }
    values.push_back(*value);
  }
  bool fits = false;
  kTDigests.ChangeValue(c, key, found, [&](TDigest& digest) { fits = digest.Add(values); });
  if (!fits) return c.reply.Error("ERR T-Digest: overflow detected");
  c.DbFor(key).NoteChanges(key, values.size());
  c.reply.Ok();
}

void TDigestMerge(CommandContext& c) {
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).FindForWrite(key, c.moment);
  const TDigest* into = kTDigests.Find(found);
  if (found && into == nullptr) return c.reply.Error(kWrongType);
  const std::optional<size_t> sources = SourceCount(c);
  if (!sources) return;
  const std::optional<MergeOptions> options = ReadMergeOptions(c, 3 + *sources);
  if (!options) return;
  std::vector<const TDigest*> parts;
  if (into != nullptr && !options->overrides) parts.push_back(into);
  // That of the destination stays; where there is none, or none of it is left, the highest one counts.
  int64_t compression = parts.empty() ? 0 : into->compression();
  for (size_t i = 0; i < *sources; ++i) {
    const TDigest* source = kTDigests.NeedAt(c, 3 + i);
    if (source == nullptr) return;
    if (into == nullptr || options->overrides) {
      compression = std::max(compression, source->compression());
    }
    parts.push_back(source);
  }
  uint64_t part_bytes = 0;
  for (const TDigest* part : parts) part_bytes = std::max<uint64_t>(part_bytes, part->UsedBytes());
  // The nodes of a part are copied and sorted, beside those of the result.
  if (!TakeForData(c, part_bytes, 3 * part_bytes)) return;
  auto merged = std::make_unique<TDigest>(options->compression.value_or(compression));
  for (const TDigest* part : parts) {
    if (!merged->AddAllOf(*part)) return c.reply.Error("ERR T-Digest: overflow detected");
  }
  kTDigests.Store(c, key, found, std::move(merged));
  c.reply.Ok();
}

void TDigestInfo(CommandContext& c) {
  const TDigest* digest = kTDigests.NeedAt(c, 1);
  if (digest == nullptr) return;
  double unmerged = 0;
  for (const Centroid& node : digest->unmerged()) unmerged += node.weight;
  const auto integer = [](auto value) { return static_cast<int64_t>(value); };
  const std::pair<std::string_view, int64_t> fields[] = {
      {"Compression", digest->compression()},
      {"Capacity", digest->capacity()},
      {"Merged nodes", integer(digest->merged().size())},
      {"Unmerged nodes", integer(digest->unmerged().size())},
      {"Merged weight", integer(digest->weight() - unmerged)},
      {"Unmerged weight", integer(unmerged)},
      {"Observations", integer(digest->weight())},
      {"Total compressions", digest->merges()},
      {"Memory usage", integer(digest->UsedBytes())}};
  c.reply.Map(std::size(fields));
  for (const auto& [name, value] : fields) {
    c.reply.Simple(name);
    c.reply.Integer(value);
  }
}

}  // namespace norn::handlers
