#pragma once
// Scores of terms in documents. BM25 is that of Robertson and Zaragoza, "The Probabilistic Relevance Framework" (2009), with k1 = 1.2
// and b = 0.75; as in BM25F, an occurrence counts with the weight of its field.
//
// Equal documents and statistics give equal bits on every machine: frequencies are integers, so the order of their additions does not
// matter, and the logarithm is computed here from IEEE 754 arithmetic alone.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace norn::search::text {

// Weighted occurrences, in thousandths.
using Frequency = uint32_t;
inline constexpr Frequency kOneOccurrence = 1000;
inline constexpr Frequency kFrequencyMax = UINT16_MAX * kOneOccurrence;

inline Frequency AddOccurrences(Frequency sum, Frequency weight, uint32_t count) {
  return static_cast<Frequency>(std::min<uint64_t>(sum + uint64_t{weight} * count, kFrequencyMax));
}

// Longer documents score as if they had this many words.
inline constexpr uint16_t kLengthMax = UINT16_MAX - 1;

// What the score of a term depends on in one document.
struct Impact {
  Frequency frequency;
  uint16_t length;
};

// A few impacts that together dominate those of some documents. They bound scores whatever the statistics are at the time of a query.
struct Peaks {
  static constexpr uint16_t kNone = UINT16_MAX;

  void Add(Impact impact);

  // The lowest length among the documents with up to one occurrence, with up to two, and with more.
  std::array<uint16_t, 3> shortest = {kNone, kNone, kNone};
  uint16_t occurrences_max = 0;  // rounded up
};

// Of an index, or of all shards of a cluster.
struct Statistics {
  // Requires the same query.
  void Add(const Statistics& other);

  uint64_t documents = 0;  // that have text
  uint64_t words = 0;
  std::vector<uint64_t> term_documents = {};  // by term of the query
};

// A bound that adds scores in another order than the score itself does is raised by this factor.
inline constexpr double kRoundingMargin = 1 + 1e-9;

// kBm25 is Redis' BM25STD, and kLegacyBm25 its BM25. That one and the two of TF-IDF also divide a
// document's sum (score_divisor.h).
enum class ScoreFunction : uint8_t {
  kBm25,
  kLegacyBm25,
  kTfIdf,
  kTfIdfByLength,
  kDisMax,
  kDocumentScore
};

// Scores one term. A score never falls when the frequency rises or the length falls, even after rounding.
class Scorer {
 public:
  Scorer(ScoreFunction function, const Statistics& statistics, size_t term, double term_weight);

  double Score(Impact impact) const {
    const auto frequency = static_cast<double>(impact.frequency);
    return weight_ * (frequency / (saturation_ * frequency + (base_ + slope_ * impact.length)));
  }
  double Bound(const Peaks& peaks) const;
  // Bounds the score in any document.
  double Bound() const { return Score({kFrequencyMax, 1}); }

  // Tells how the score comes about.
  std::string Explain(Impact impact) const;

 private:
  ScoreFunction function_;
  double term_weight_;
  double idf_ = 0;
  double average_length_ = 1;
  // All functions have the one form of Score.
  double weight_ = 0;
  double saturation_ = 0;
  double base_ = kOneOccurrence;
  double slope_ = 0;
};

// Returns the natural logarithm, within a few units in the last place. Requires a positive, finite number.
double PortableLog(double x);

}  // namespace norn::search::text
