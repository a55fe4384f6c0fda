#pragma once
// The rows of the count-min sketch commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/countmin/count_min_forms.h"
#include "engine/families/countmin/count_min_handlers.h"
#include "engine/families/countmin/count_min_sketch.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kCountMinRows[] = {
    {"cms.incrby", -4, kWrite | kDenyOom, "cms", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::CmsIncrBy, "cms", "2.0.0", "O(N * D), N the items and D the depth", "Adds to the counts of items in a count-min sketch.", "key:key items:block(item:string increment:integer)..."},
    {"cms.info", 2, kReadonly | kFast | kConstantTime, "cms", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::CmsInfo, "cms", "2.0.0", "O(1)", "Returns the size of a count-min sketch, and the sum of all that was counted.", "key:key"},
    {"cms.initbydim", 4, kWrite | kDenyOom | kFast | kConstantTime, "cms", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::CmsInitByDim, "cms", "2.0.0", "O(1)", "Creates a count-min sketch of a size.", "key:key width:integer depth:integer"},
    {"cms.initbyprob", 4, kWrite | kDenyOom | kFast | kConstantTime, "cms", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::CmsInitByProb, "cms", "2.0.0", "O(1)", "Creates a count-min sketch that errs by so much, and so often.", "key:key error:double probability:double"},
    {"cms.merge", -4, kWrite | kDenyOom, "cms", "idx:1>range:0:1:0(RW,INSERT) ; idx:2>keynum:0:1:1(RO,ACCESS)", Placement::kKeys, handlers::CmsMerge, "cms", "2.0.0", "O(N * S), N the sketches and S the counters of one", "Makes a count-min sketch the sum of several.", "destination:key numkeys:integer source:key#1... [weight:integer=WEIGHTS]..."},
    {"cms.query", -3, kReadonly, "cms", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::CmsQuery, "cms", "2.0.0", "O(N * D), N the items and D the depth", "Returns the counts of items in a count-min sketch.", "key:key item:string..."},
};
// clang-format on

inline constexpr const NamedType* kCountMinTypes[] = {&kCountMinType};

// Redis has it in the module of Bloom filters.
inline constexpr Family kCountMinFamily = {.name = "countmin",
                                           .commands = kCountMinRows,
                                           .types = kCountMinTypes,
                                           .module = "bf",
                                           .forms = kCountMinForms,
                                           .words = kCountMinWords};

}  // namespace norn
