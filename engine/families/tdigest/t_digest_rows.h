#pragma once
// The rows of the TDIGEST commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/tdigest/t_digest.h"
#include "engine/families/tdigest/t_digest_forms.h"
#include "engine/families/tdigest/t_digest_handlers.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kTDigestRows[] = {
    {"tdigest.add", -3, kWrite | kDenyOom, "tdigest", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::TDigestAdd, "tdigest", "2.4.0", "O(N), N the values", "Adds values to a t-digest.", "key:key value:double..."},
    {"tdigest.byrank", -3, kReadonly | kFast, "tdigest", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TDigestByRank, "tdigest", "2.4.0", "O(N), N the ranks", "Estimates the values at ranks from the lowest one on.", "key:key rank:double..."},
    {"tdigest.byrevrank", -3, kReadonly | kFast, "tdigest", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TDigestByRevRank, "tdigest", "2.4.0", "O(N), N the ranks", "Estimates the values at ranks from the highest one down.", "key:key reverse_rank:double..."},
    {"tdigest.cdf", -3, kReadonly | kFast, "tdigest", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TDigestCdf, "tdigest", "2.4.0", "O(N), N the values", "Estimates the part of all values that is lower than each one given.", "key:key value:double..."},
    {"tdigest.create", -2, kWrite | kDenyOom | kFast | kConstantTime, "tdigest", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::TDigestCreate, "tdigest", "2.4.0", "O(1)", "Creates an empty t-digest.", "key:key [compression:integer=COMPRESSION]"},
    {"tdigest.info", 2, kReadonly | kFast | kConstantTime, "tdigest", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TDigestInfo, "tdigest", "2.4.0", "O(1)", "Returns the size of a t-digest, and how many values it has seen.", "key:key"},
    {"tdigest.max", 2, kReadonly | kFast | kConstantTime, "tdigest", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TDigestMax, "tdigest", "2.4.0", "O(1)", "Returns the highest value that a t-digest has seen.", "key:key"},
    {"tdigest.merge", -4, kWrite | kDenyOom, "tdigest", "idx:1>range:0:1:0(RW,INSERT) ; idx:2>keynum:0:1:1(RO,ACCESS)", Placement::kKeys, handlers::TDigestMerge, "tdigest", "2.4.0", "O(N * K), N the centroids of one and K the t-digests", "Merges t-digests into one.", "destination-key:key numkeys:integer source-key:key#1... [compression:integer=COMPRESSION] [override:OVERRIDE]"},
    {"tdigest.min", 2, kReadonly | kFast | kConstantTime, "tdigest", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TDigestMin, "tdigest", "2.4.0", "O(1)", "Returns the lowest value that a t-digest has seen.", "key:key"},
    {"tdigest.quantile", -3, kReadonly | kFast, "tdigest", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TDigestQuantile, "tdigest", "2.4.0", "O(N), N the quantiles", "Estimates the values below which parts of all values lie.", "key:key quantile:double..."},
    {"tdigest.rank", -3, kReadonly | kFast, "tdigest", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TDigestRank, "tdigest", "2.4.0", "O(N), N the values", "Estimates the ranks of values from the lowest one on.", "key:key value:double..."},
    {"tdigest.reset", 2, kWrite | kDenyOom | kFast | kConstantTime, "tdigest", "idx:1>range:0:1:0(RW,DELETE)", Placement::kKeys, handlers::TDigestReset, "tdigest", "2.4.0", "O(1)", "Forgets all values of a t-digest.", "key:key"},
    {"tdigest.revrank", -3, kReadonly | kFast, "tdigest", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TDigestRevRank, "tdigest", "2.4.0", "O(N), N the values", "Estimates the ranks of values from the highest one down.", "key:key value:double..."},
    {"tdigest.trimmed_mean", 4, kReadonly, "tdigest", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TDigestTrimmedMean, "tdigest", "2.4.0", "O(N), N the centroids", "Estimates the mean of the values between two quantiles.", "key:key low_cut_quantile:double high_cut_quantile:double"},
};
// clang-format on

inline constexpr const NamedType* kTDigestTypes[] = {&kTDigestType};

// Redis has it in the module of Bloom filters.
inline constexpr Family kTDigestFamily = {.name = "tdigest",
                                          .commands = kTDigestRows,
                                          .types = kTDigestTypes,
                                          .module = "bf",
                                          .forms = kTDigestForms,
                                          .words = kTDigestWords};

}  // namespace norn
