// What a t-digest is asked: TDIGEST.MIN, MAX, QUANTILE, CDF, TRIMMED_MEAN, RANK, REVRANK, BYRANK, BYREVRANK.

#include <cmath>
#include <limits>
#include <vector>

#include "engine/base/number.h"
#include "engine/families/tdigest/t_digest_handlers.h"
#include "engine/families/tdigest/t_digest_keys.h"

namespace norn::handlers {
namespace {

constexpr double kNan = std::numeric_limits<double>::quiet_NaN();
constexpr double kInfinity = std::numeric_limits<double>::infinity();

enum class From : uint8_t { kLowest, kHighest };

// The words from 2 on. nullopt: one is none, and the error is replied.
std::optional<std::vector<double>> NumbersAt(CommandContext& c, ErrorText error) {
  std::vector<double> numbers;
  for (size_t i = 2; i < c.count(); ++i) {
    const std::optional<double> number = ParseDouble(c.word(i));
    if (!number || std::isnan(*number)) return c.reply.Error(error), std::nullopt;
    numbers.push_back(*number);
  }
  return numbers;
}

bool ArePartsOfOne(const std::vector<double>& numbers) {
  for (const double number : numbers) {
    if (!(number >= 0 && number <= 1)) return false;
  }
  return true;
}

int64_t RankOf(const Distribution& values, double value, From from) {
  const auto weight = static_cast<int64_t>(values.weight);
  if (weight == 0) return -2;
  if (value < values.min) return from == From::kLowest ? -1 : weight;
  if (value > values.max) return from == From::kLowest ? weight : -1;
  const double below = values.CountBelow(value);
  if (from == From::kHighest) return weight - std::llround(below);
  return std::llround(std::ceil(below - 0.5));
}

double ValueAt(const Distribution& values, int64_t rank, From from) {
  const auto at = static_cast<double>(rank);
  if (values.weight == 0) return kNan;
  if (at >= values.weight) return from == From::kLowest ? kInfinity : -kInfinity;
  if (rank == 0) return from == From::kLowest ? values.min : values.max;
  return values.Quantile((from == From::kLowest ? at : values.weight - at - 1) / values.weight);
}

// Returns the digest of the first key, with the memory for TDigest::Ask. Null: the error is replied.
const TDigest* DigestToAsk(CommandContext& c) {
  const TDigest* digest = kTDigests.NeedAt(c, 1);
  if (digest == nullptr || c.memory.Take(digest->BytesToAsk())) return digest;
  c.reply.Error(c.memory.error());
  return nullptr;
}

void ReplyRanks(CommandContext& c, From from) {
  const TDigest* digest = DigestToAsk(c);
  if (digest == nullptr) return;
  const auto numbers = NumbersAt(c, "ERR T-Digest: error parsing value");
  if (!numbers) return;
  const Distribution values = digest->Ask();
  c.reply.Array(numbers->size());
  for (const double number : *numbers) c.reply.Integer(RankOf(values, number, from));
}

void ReplyValuesAtRanks(CommandContext& c, From from) {
  const TDigest* digest = DigestToAsk(c);
  if (digest == nullptr) return;
  std::vector<int64_t> ranks;
  for (size_t i = 2; i < c.count(); ++i) {
    const std::optional<int64_t> rank = ParseInt64(c.word(i));
    if (!rank) return c.reply.Error("ERR T-Digest: error parsing rank");
    if (*rank < 0) return c.reply.Error("ERR T-Digest: rank needs to be non negative");
    ranks.push_back(*rank);
  }
  const Distribution values = digest->Ask();
  c.reply.Array(ranks.size());
  for (const int64_t rank : ranks) c.reply.Double(ValueAt(values, rank, from));
}

}  // namespace

void TDigestMin(CommandContext& c) {
  const TDigest* digest = kTDigests.NeedAt(c, 1);
  if (digest != nullptr) c.reply.Double(digest->weight() == 0 ? kNan : digest->min());
}

void TDigestMax(CommandContext& c) {
  const TDigest* digest = kTDigests.NeedAt(c, 1);
  if (digest != nullptr) c.reply.Double(digest->weight() == 0 ? kNan : digest->max());
}

void TDigestQuantile(CommandContext& c) {
  const TDigest* digest = DigestToAsk(c);
  if (digest == nullptr) return;
  const auto parts = NumbersAt(c, "ERR T-Digest: error parsing quantile");
  if (!parts) return;
  if (!ArePartsOfOne(*parts)) return c.reply.Error("ERR T-Digest: quantile should be in [0,1]");
  const Distribution values = digest->Ask();
  c.reply.Array(parts->size());
  for (const double part : *parts) c.reply.Double(values.Quantile(part));
}

void TDigestCdf(CommandContext& c) {
  const TDigest* digest = DigestToAsk(c);
  if (digest == nullptr) return;
  const auto numbers = NumbersAt(c, "ERR T-Digest: error parsing cdf");
  if (!numbers) return;
  const Distribution values = digest->Ask();
  c.reply.Array(numbers->size());
  for (const double number : *numbers) {
    c.reply.Double(values.weight == 0 ? kNan : values.CountBelow(number) / values.weight);
  }
}

void TDigestTrimmedMean(CommandContext& c) {
  const TDigest* digest = DigestToAsk(c);
  if (digest == nullptr) return;
  const std::optional<double> low = ParseDouble(c.word(2));
  if (!low) return c.reply.Error("ERR T-Digest: error parsing low_cut_percentile");
  const std::optional<double> high = ParseDouble(c.word(3));
  if (!high) return c.reply.Error("ERR T-Digest: error parsing high_cut_percentile");
  if (!ArePartsOfOne({*low, *high})) {
    return c.reply.Error(
        "ERR T-Digest: low_cut_percentile and high_cut_percentile should be in [0,1]");
  }
  if (*low >= *high) {
    return c.reply.Error(
        "ERR T-Digest: low_cut_percentile should be lower than high_cut_percentile");
  }
  c.reply.Double(digest->Ask().TrimmedMean(*low, *high));
}

void TDigestRank(CommandContext& c) { ReplyRanks(c, From::kLowest); }

void TDigestRevRank(CommandContext& c) { ReplyRanks(c, From::kHighest); }

void TDigestByRank(CommandContext& c) { ReplyValuesAtRanks(c, From::kLowest); }

void TDigestByRevRank(CommandContext& c) { ReplyValuesAtRanks(c, From::kHighest); }

}  // namespace norn::handlers
