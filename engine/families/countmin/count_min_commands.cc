// CMS.INITBYDIM, CMS.INITBYPROB, CMS.INCRBY, CMS.QUERY, CMS.MERGE, CMS.INFO.

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/command/arguments.h"
#include "engine/command/command_budget.h"
#include "engine/command/typed_key.h"
#include "engine/families/countmin/count_min_handlers.h"
#include "engine/families/countmin/count_min_sketch.h"

namespace norn::handlers {
namespace {

constexpr KeysOf<CountMinSketch> kSketches = {.type = kCountMinType,
                                              .missing = "CMS: key does not exist"};

// False: there is a key, of whatever type, and the error is replied.
bool IsFree(CommandContext& c, const Key& key) {
  if (!c.DbFor(key).FindForWrite(key, c.moment)) return true;
  return c.reply.Error("CMS: key already exists"), false;
}

void Create(CommandContext& c, const Key& key, CountMinSketch::Shape shape) {
  if (shape.width > INT64_MAX / shape.depth) return c.reply.Error("CMS: invalid init arguments");
  std::unique_ptr<CountMinSketch> sketch = CountMinSketch::Make(shape);
  if (sketch == nullptr) return c.reply.Error("CMS: Insufficient memory to create the key");
  if (!TakeForData(c, sketch->UsedBytes())) return;
  kSketches.Store(c, key, {}, std::move(sketch));
  c.reply.Ok();
}

// A whole number from 1 on, or a share of 1. nullopt: the error is replied.
std::optional<uint64_t> SizeAt(CommandContext& c, size_t at, ErrorText error) {
  const std::optional<int64_t> size = ParseInt64(c.word(at));
  if (size && *size >= 1) return static_cast<uint64_t>(*size);
  return c.reply.Error(error), std::nullopt;
}
std::optional<double> ShareAt(CommandContext& c, size_t at, ErrorText error) {
  const std::optional<double> share = ParseDouble(c.word(at));
  if (share && *share > 0 && *share < 1) return share;
  return c.reply.Error(error), std::nullopt;
}

// Where the weights of CMS.MERGE begin; 0: it gives none. nullopt: words are missing or too many, and the error is replied.
std::optional<size_t> FindWeights(CommandContext& c, uint64_t sources) {
  const auto is_keyword = [](std::string_view word) { return WordIs(word, "weights"); };
  const auto keyword = std::find_if(c.words.begin() + 3, c.words.end(), is_keyword);
  const auto at = static_cast<size_t>(keyword - c.words.begin());
  if (keyword == c.words.end()) {
    if (sources == c.count() - 3) return 0;
    return c.reply.Error("CMS: wrong number of keys"), std::nullopt;
  }
  if (sources == at - 3 && sources == c.count() - at - 1) return at + 1;
  return c.reply.Error("CMS: wrong number of keys/weights"), std::nullopt;
}

}  // namespace

void CmsInitByDim(CommandContext& c) {
  const Key key = c.KeyAt(1);
  if (!IsFree(c, key)) return;
  const std::optional<uint64_t> width = SizeAt(c, 2, "CMS: invalid width");
  if (!width) return;
  const std::optional<uint64_t> depth = SizeAt(c, 3, "CMS: invalid depth");
  if (depth) Create(c, key, {.width = *width, .depth = *depth});
}

void CmsInitByProb(CommandContext& c) {
  const Key key = c.KeyAt(1);
  if (!IsFree(c, key)) return;
  const std::optional<double> error = ShareAt(c, 2, "CMS: invalid overestimation value");
  if (!error) return;
  const std::optional<double> probability = ShareAt(c, 3, "CMS: invalid prob value");
  if (!probability) return;
  const double width = std::ceil(2 / *error);
  // Single precision, as Redis' module computes it: a row more or less would be another sketch.
  const double depth = std::ceil(std::log10(static_cast<float>(*probability)) / std::log10(0.5F));
  // Infinite: the probability is too small for single precision.
  if (!(width < 0x1p63) || depth < 1 || std::isinf(depth)) {
    return c.reply.Error("CMS: invalid init arguments");
  }
  Create(c, key, {.width = static_cast<uint64_t>(width), .depth = static_cast<uint64_t>(depth)});
}

void CmsIncrBy(CommandContext& c) {
  if (c.count() % 2 != 0) return ReplyWrongArity(c);
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).FindForWrite(key, c.moment);
  if (kSketches.Need(c, found) == nullptr) return;
  std::vector<uint64_t> times;
  for (size_t i = 3; i < c.count(); i += 2) {
    const std::optional<int64_t> number = ParseInt64(c.word(i));
    if (!number) return c.reply.Error("CMS: Cannot parse number");
    if (*number < 0) return c.reply.Error("CMS: Number cannot be negative");
    times.push_back(static_cast<uint64_t>(*number));
  }
  c.reply.Array(times.size());
  kSketches.ChangeValue(c, key, found, [&](CountMinSketch& sketch) {
    for (size_t i = 0; i < times.size(); ++i) {
      const uint32_t count = sketch.Add(c.word(2 + 2 * i), times[i]);
      // A replica counts as far as its primary did. With an error, it would seem to have missed a write.
      const bool overflows = count == CountMinSketch::kMax && !c.session.from_primary;
      overflows ? c.reply.Error("CMS: INCRBY overflow") : c.reply.Integer(count);
    }
  });
  c.DbFor(key).NoteChanges(key, times.size());
}

void CmsQuery(CommandContext& c) {
  const CountMinSketch* sketch = kSketches.NeedAt(c, 1);
  if (sketch == nullptr) return;
  c.reply.Array(c.count() - 2);
  for (size_t i = 2; i < c.count(); ++i) c.reply.Integer(sketch->CountOf(c.word(i)));
}

void CmsMerge(CommandContext& c) {
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).FindForWrite(key, c.moment);
  const CountMinSketch* into = kSketches.Need(c, found);
  if (into == nullptr) return;
  const std::optional<int64_t> sources = ParseInt64(c.word(2));
  if (!sources) return c.reply.Error("CMS: invalid numkeys");
  if (*sources <= 0) return c.reply.Error("CMS: Number of keys must be positive");
  const std::optional<size_t> weights_at = FindWeights(c, static_cast<uint64_t>(*sources));
  if (!weights_at) return;
  std::vector<CountMinSketch::Weighted> parts;
  for (size_t i = 0; i < static_cast<size_t>(*sources); ++i) {
    const auto weight = *weights_at == 0 ? 1 : ParseInt64(c.word(*weights_at + i));
    if (!weight) return c.reply.Error("CMS: invalid weight value");
    const CountMinSketch* sketch = kSketches.NeedAt(c, 3 + i);
    if (sketch == nullptr) return;
    if (sketch->shape() != into->shape()) return c.reply.Error("CMS: width/depth is not equal");
    parts.push_back({sketch, *weight});
  }
  if (!TakeForData(c, 0, into->UsedBytes())) return;
  bool fits = false;
  kSketches.ChangeValue(c, key, found,
                        [&](CountMinSketch& sketch) { fits = sketch.BecomeSumOf(parts); });
  if (!fits) return c.reply.Error("CMS: MERGE overflow");
  c.DbFor(key).NoteChanges(key, 1);
  c.reply.Ok();
}

void CmsInfo(CommandContext& c) {
  const CountMinSketch* sketch = kSketches.NeedAt(c, 1);
  if (sketch == nullptr) return;
  const std::pair<std::string_view, uint64_t> fields[] = {{"width", sketch->shape().width},
                                                          {"depth", sketch->shape().depth},
                                                          {"count", sketch->total()}};
  c.reply.Map(std::size(fields));
  for (const auto& [name, value] : fields) {
    c.reply.Simple(name);
    c.reply.Integer(static_cast<int64_t>(value));
  }
}

}  // namespace norn::handlers
