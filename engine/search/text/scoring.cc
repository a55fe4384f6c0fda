#include "engine/search/text/scoring.h"

#include <fmt/format.h>

#include <cmath>
#include <numbers>

#include "engine/base/check.h"

namespace norn::search::text {
namespace {

constexpr double kBm25K1 = 1.2;
constexpr double kBm25B = 0.75;
constexpr double kLegacyBm25B = 0.5;

}  // namespace

void Peaks::Add(Impact impact) {
  const auto occurrences =
      static_cast<uint16_t>((impact.frequency + kOneOccurrence - 1) / kOneOccurrence);
  uint16_t& length = shortest[std::clamp<size_t>(occurrences, 1, shortest.size()) - 1];
  length = std::min(length, impact.length);
  occurrences_max = std::max(occurrences_max, occurrences);
}

void Statistics::Add(const Statistics& other) {
  CHECK(other.term_documents.size() == term_documents.size());
  documents += other.documents;
  words += other.words;
  for (size_t i = 0; i < term_documents.size(); ++i) term_documents[i] += other.term_documents[i];
}

Scorer::Scorer(ScoreFunction function, const Statistics& statistics, size_t term,
               double term_weight)
    : function_(function), term_weight_(term_weight) {
  // Statistics that were gathered before a write may lack the documents that are scored.
  const auto all = static_cast<double>(std::max<uint64_t>(statistics.documents, 1));
  const double with_term =
      std::clamp(static_cast<double>(statistics.term_documents[term]), 1.0, all);
  average_length_ = std::max(static_cast<double>(statistics.words) / all, 1.0);
  if (function == ScoreFunction::kBm25) {
    idf_ = PortableLog(1 + (all - with_term + 0.5) / (with_term + 0.5));
    weight_ = term_weight * idf_ * (kBm25K1 + 1);
    saturation_ = 1;
    base_ = kOneOccurrence * kBm25K1 * (1 - kBm25B);
    slope_ = kOneOccurrence * kBm25K1 * kBm25B / average_length_;
  } else if (function == ScoreFunction::kDisMax) {
    idf_ = 1;
    weight_ = term_weight;
  } else if (function != ScoreFunction::kDocumentScore) {
    idf_ = std::ilogb(1 + (all + 1) / with_term);  // rounded down, as in Redis
    weight_ = term_weight * idf_;
  }
  if (function == ScoreFunction::kLegacyBm25) {
    saturation_ = 1;
    base_ = kOneOccurrence * kBm25K1 * (1 - kLegacyBm25B + kLegacyBm25B * average_length_);
  }
}

double Scorer::Bound(const Peaks& peaks) const {
  const Frequency frequencies[] = {kOneOccurrence, 2 * kOneOccurrence,
                                   peaks.occurrences_max * kOneOccurrence};
  double bound = 0;
  for (size_t i = 0; i < peaks.shortest.size(); ++i) {
    if (peaks.shortest[i] == Peaks::kNone) continue;
    bound = std::max(bound, Score({frequencies[i], peaks.shortest[i]}));
  }
  return bound;
}

std::string Scorer::Explain(Impact impact) const {
  const double frequency = static_cast<double>(impact.frequency) / kOneOccurrence;
  const std::string common = fmt::format("{:.6g} = Weight {:.6g} * IDF {:.6g} * F {:.6g}",
                                         Score(impact), term_weight_, idf_, frequency);
  if (function_ == ScoreFunction::kLegacyBm25) {
    return fmt::format("{} / (F + k1 {} * (1 - b {} + b * Average {:.6g}))", common, kBm25K1,
                       kLegacyBm25B, average_length_);
  }
  if (function_ != ScoreFunction::kBm25) return common;
  return fmt::format("{} * (k1 {} + 1) / (F + k1 * (1 - b {} + b * Length {} / Average {:.6g}))",
                     common, kBm25K1, kBm25B, impact.length, average_length_);
}

// With x = m * 2^e and s = (m - 1) / (m + 1), ln x = e ln 2 + 2 (s + s^3/3 + s^5/5 + ...). Here |s| < 0.172, so 11 terms suffice.
double PortableLog(double x) {
  int exponent = 0;
  double mantissa = std::frexp(x, &exponent);
  if (mantissa < std::numbers::sqrt2 / 2) {
    mantissa *= 2;
    --exponent;
  }
  const double s = (mantissa - 1) / (mantissa + 1);
  double series = 0;
  for (int power = 21; power >= 1; power -= 2) series = series * (s * s) + 1.0 / power;
  return exponent * std::numbers::ln2 + 2 * s * series;
}

}  // namespace norn::search::text
