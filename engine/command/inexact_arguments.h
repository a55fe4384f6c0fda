#pragma once
// Arguments that norn accepts but does not carry out as written, because refusing them would stop an application that runs well without
// them. A node logs each once. server/manual/inexact.md has the same rows.

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>

namespace norn {

enum class Inexact : uint8_t {
  kPhonetic,
  kVamana,
  kVamanaOption,
  kFloat64,
  kCapacity,
  kGraphOptionOfFlat,
  kSavesMemory,
  kTagSuffixTrie,
  kPunctuation,
  kSkipScan,
  kSkipSynonymScan,
  kExpander,
  kScorer,
  kBatches,
  kWeight,
  kSlopOfUnion,
  kMaxIdle,
  kHybridWords,
  kSpellingOption,
  kLimitedProfile,
  kInfoOfCluster,
  kExpansionLimits,
  kChunkSize,
  kOtherSampleOption,
  kNoAggregation,
  kRepeatedOption,
  kSeriesInfoArgument,
  kFloatArrays,
  kCount,
};

struct InexactRow {
  Inexact id;
  std::string_view argument;
  std::string_view effect;
};

// clang-format off
inline constexpr InexactRow kInexactRows[] = {
    {Inexact::kPhonetic, "PHONETIC, $phonetic", "Words match by spelling and stem, not by sound. A fuzzy word finds misspellings."},
    {Inexact::kVamana, "SVS-VAMANA", "The field is HNSW. GRAPH_MAX_DEGREE is twice M, CONSTRUCTION_WINDOW_SIZE is EF_CONSTRUCTION, and SEARCH_WINDOW_SIZE is EF_RUNTIME."},
    {Inexact::kVamanaOption, "COMPRESSION LVQ or LeanVec, TRAINING_THRESHOLD, REDUCE, USE_SEARCH_HISTORY, SEARCH_BUFFER_CAPACITY", "No effect. Vectors get the default compression, which needs no training."},
    {Inexact::kFloat64, "TYPE FLOAT64", "Vectors are compared as FLOAT32."},
    {Inexact::kCapacity, "INITIAL_CAP, BLOCK_SIZE", "No effect. An index grows in small chunks."},
    {Inexact::kGraphOptionOfFlat, "M, EF_CONSTRUCTION, EF_RUNTIME or EPSILON of a FLAT field", "No effect. FLAT compares all vectors."},
    {Inexact::kSavesMemory, "NOOFFSETS, NOHL, NOFIELDS, NOFREQS", "No effect. Phrases, highlighting, field names and frequencies still work."},
    {Inexact::kTagSuffixTrie, "WITHSUFFIXTRIE of a TAG field", "No effect. A suffix or an infix reads all distinct tags."},
    {Inexact::kPunctuation, "PUNCTUATION beyond ASCII", "No effect. Unicode decides which of those characters separate words."},
    {Inexact::kSkipScan, "SKIPINITIALSCAN of FT.CREATE and FT.ALTER", "Holds until the index is rebuilt. After a restart or a full copy, it has the older keys too."},
    {Inexact::kSkipSynonymScan, "SKIPINITIALSCAN of FT.SYNUPDATE", "No effect. Synonyms apply to older documents too."},
    {Inexact::kExpander, "EXPANDER SBSTEM or SYNONYM", "Stems and synonyms both apply. VERBATIM turns off both."},
    {Inexact::kScorer, "SCORER BM25, TFIDF or TFIDF.DOCNORM", "BM25 is BM25STD. The other two ignore the distance between words, and TFIDF is not normalized."},
    {Inexact::kBatches, "BATCH_SIZE, SHARD_K_RATIO", "No effect. A graph is walked once with its filter, and every shard brings K neighbours."},
    {Inexact::kWeight, "$weight of a clause without words", "No effect. Only words score."},
    {Inexact::kSlopOfUnion, "$slop or $inorder of a union", "No effect. Give it to each group of words in the union."},
    {Inexact::kMaxIdle, "MAXIDLE above one hour", "The cursor ends after one idle hour."},
    {Inexact::kHybridWords, "VERBATIM, NOSTOPWORDS, SLOP, INORDER, LANGUAGE, DIALECT 1 or a late SCORER of FT.HYBRID", "No effect. Its queries are in dialect 2, and SCORER belongs after the query of SEARCH."},
    {Inexact::kSpellingOption, "SLOP, INORDER, LANGUAGE or SCORER of FT.SPELLCHECK", "No effect. It looks up each word by itself, as it is spelled."},
    {Inexact::kLimitedProfile, "LIMITED of FT.PROFILE", "No effect. The profile is always short."},
    {Inexact::kInfoOfCluster, "CLUSTER of FT.INFO", "The figures are those of the primaries."},
    {Inexact::kExpansionLimits, "MAXEXPANSIONS, MAXPREFIXEXPANSIONS or MINPREFIX of FT.CONFIG SET", "No effect. A prefix of any length matches all of its words, and a query that matches too many fails."},
    {Inexact::kChunkSize, "CHUNK_SIZE above 4096", "It affects only snapshots."},
    {Inexact::kOtherSampleOption, "TIMESTAMP of TS.ADD, ON_DUPLICATE of TS.INCRBY and TS.DECRBY", "No effect. Each belongs to the other command."},
    {Inexact::kNoAggregation, "EMPTY, BUCKETTIMESTAMP or a bucket length without AGGREGATION", "No effect. The reply has the samples."},
    {Inexact::kRepeatedOption, "A repeated option of a TS command", "The first one counts."},
    {Inexact::kSeriesInfoArgument, "An argument of TS.INFO other than DEBUG", "No effect."},
    {Inexact::kFloatArrays, "FPHA of JSON.SET", "No effect. Numbers keep all their digits."},
};
// clang-format on
static_assert(std::size(kInexactRows) == static_cast<size_t>(Inexact::kCount));

// Those that one command has used.
struct InexactSet {
  InexactSet() = default;
  InexactSet(Inexact only) { Add(only); }  // NOLINT(google-explicit-constructor)

  void Add(Inexact id) { bits |= uint64_t{1} << static_cast<int>(id); }
  void Add(InexactSet other) { bits |= other.bits; }
  bool Has(Inexact id) const { return (bits >> static_cast<int>(id) & 1) != 0; }
  bool empty() const { return bits == 0; }

  uint64_t bits = 0;
};
static_assert(static_cast<int>(Inexact::kCount) < 64);

}  // namespace norn
