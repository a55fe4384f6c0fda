#pragma once
// The rows of the TOPK commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/topk/top_k.h"
#include "engine/families/topk/top_k_forms.h"
#include "engine/families/topk/top_k_handlers.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kTopKRows[] = {
    {"topk.add", -3, kWrite | kDenyOom, "topk", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::TopKAdd, "topk", "2.0.0", "O(N * K), N the items", "Counts items, and returns those that leave the most frequent ones.", "key:key items:string..."},
    {"topk.count", -3, kReadonly, "topk", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TopKCount, "topk", "2.0.0", "O(N * K), N the items", "Returns how often items came, which may be too low.", "key:key item:string...", "", "2.4.0", "`TOPK.QUERY` or `TOPK.LIST WITHCOUNT`"},
    {"topk.incrby", -4, kWrite | kDenyOom, "topk", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::TopKIncrBy, "topk", "2.0.0", "O(N * K * I), N the items and I what is added to their counts", "Counts items several times, and returns those that leave the most frequent ones.", "key:key items:block(item:string increment:integer)..."},
    {"topk.info", 2, kReadonly | kFast | kConstantTime, "topk", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TopKInfo, "topk", "2.0.0", "O(1)", "Returns how many items are kept, and the size of what counts them.", "key:key"},
    {"topk.list", -2, kReadonly, "topk", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TopKList, "topk", "2.0.0", "O(K log K)", "Returns the most frequent items.", "key:key [withcount:WITHCOUNT]"},
    {"topk.query", -3, kReadonly, "topk", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TopKQuery, "topk", "2.0.0", "O(N * K), N the items", "Tells which items are among the most frequent.", "key:key item:string..."},
    {"topk.reserve", -3, kWrite | kDenyOom | kFast | kConstantTime, "topk", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::TopKReserve, "topk", "2.0.0", "O(1)", "Begins to look for the most frequent items.", "key:key topk:integer [params:block(width:integer depth:integer decay:double)]"},
};
// clang-format on

inline constexpr const NamedType* kTopKTypes[] = {&kTopKType};

// Redis has it in the module of Bloom filters.
inline constexpr Family kTopKFamily = {.name = "topk",
                                       .commands = kTopKRows,
                                       .types = kTopKTypes,
                                       .module = "bf",
                                       .forms = kTopKForms,
                                       .words = kTopKWords};

}  // namespace norn
