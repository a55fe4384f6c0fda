#pragma once
// Arguments that norn does not carry out as written. A hint changes no result, and is accepted from
// every session. The others are refused to clients, but a primary or a stored file may have them. A
// node logs each accepted one once. server/manual/inexact.md has the same rows.

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>

namespace norn {

enum class Inexact : uint8_t {
  kVamana,
  kVamanaOption,
  kCapacity,
  kGraphOptionOfFlat,
  kSavesMemory,
  kTagSuffixTrie,
  kBatches,
  kLimitedProfile,
  kChunkSize,
  kNoAggregation,
  kPhonetic,
  kFloat64,
  kPunctuation,
  kSkipScan,
  kSkipSynonymScan,
  kOtherSampleOption,
  kRepeatedOption,
  kCount,
};

struct InexactRow {
  Inexact id;
  std::string_view argument;
  std::string_view effect;
  std::string_view refusal = {};  // the error for a client; empty for a hint
};

// clang-format off
inline constexpr InexactRow kInexactRows[] = {
    {Inexact::kVamana, "SVS-VAMANA", "The field is HNSW. GRAPH_MAX_DEGREE is twice M, CONSTRUCTION_WINDOW_SIZE is EF_CONSTRUCTION, and SEARCH_WINDOW_SIZE is EF_RUNTIME."},
    {Inexact::kVamanaOption, "COMPRESSION LVQ or LeanVec, TRAINING_THRESHOLD, REDUCE, USE_SEARCH_HISTORY, SEARCH_BUFFER_CAPACITY", "No effect. Vectors get the default compression, which needs no training."},
    {Inexact::kCapacity, "INITIAL_CAP, BLOCK_SIZE", "No effect. An index grows in small chunks."},
    {Inexact::kGraphOptionOfFlat, "M, EF_CONSTRUCTION, EF_RUNTIME or EPSILON of a FLAT field", "No effect. FLAT compares all vectors."},
    {Inexact::kSavesMemory, "NOOFFSETS, NOHL, NOFIELDS, NOFREQS", "No effect. Phrases, highlighting, field names and frequencies still work."},
    {Inexact::kTagSuffixTrie, "WITHSUFFIXTRIE of a TAG field", "No effect. A suffix or an infix reads all distinct tags."},
    {Inexact::kBatches, "BATCH_SIZE, SHARD_K_RATIO", "No effect. A graph is walked once with its filter, and every shard brings K neighbours."},
    {Inexact::kLimitedProfile, "LIMITED of FT.PROFILE", "No effect. The profile is always short."},
    {Inexact::kChunkSize, "CHUNK_SIZE above 4096", "It affects only snapshots."},
    {Inexact::kNoAggregation, "EMPTY, BUCKETTIMESTAMP or a bucket length without AGGREGATION", "No effect. The reply has the samples."},
    {Inexact::kPhonetic, "PHONETIC", "Words match by spelling and stem, not by sound.",
     "PHONETIC is not supported: leave it out, and find misspellings with fuzzy words such as %word%"},
    {Inexact::kFloat64, "TYPE FLOAT64", "Vectors are compared as FLOAT32.",
     "TYPE FLOAT64 is not supported: use TYPE FLOAT32, and send vectors of 32-bit floats"},
    {Inexact::kPunctuation, "PUNCTUATION with a letter or emoji beyond ASCII", "That character does not separate words.",
     "PUNCTUATION cannot have a letter or emoji beyond ASCII: leave it out, and replace it in your texts"},
    {Inexact::kSkipScan, "SKIPINITIALSCAN of FT.CREATE and FT.ALTER", "Holds until the index is rebuilt. After a restart or a full sync, it has the older keys too.",
     "SKIPINITIALSCAN is not supported, because a restart indexes all keys: leave it out, and exclude keys with PREFIX or FILTER"},
    {Inexact::kSkipSynonymScan, "SKIPINITIALSCAN of FT.SYNUPDATE", "Synonyms apply to older documents too.",
     "SKIPINITIALSCAN is not supported: leave it out. Synonyms apply to all documents, without a scan"},
    {Inexact::kOtherSampleOption, "TIMESTAMP of TS.ADD, ON_DUPLICATE of TS.INCRBY and TS.DECRBY", "No effect.",
     "TIMESTAMP is only for TS.INCRBY and TS.DECRBY, and ON_DUPLICATE only for TS.ADD: leave it out"},
    {Inexact::kRepeatedOption, "A repeated option of a TS command", "The first one counts.",
     "is repeated: give each option once"},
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

// Returns the error for a client whose command has used these arguments. Empty if all are hints.
inline std::string_view RefusalOf(InexactSet used) {
  if (used.empty()) return {};
  for (const InexactRow& row : kInexactRows) {
    if (used.Has(row.id) && !row.refusal.empty()) return row.refusal;
  }
  return {};
}

}  // namespace norn
