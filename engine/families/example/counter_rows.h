#pragma once
// The rows of the example's commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/example/counter.h"
#include "engine/families/example/counter_forms.h"

namespace norn {

namespace handlers {
void CounterAdd(CommandContext& c);
void CounterGet(CommandContext& c);
}  // namespace handlers

// clang-format off
inline constexpr CommandSpec kCounterRows[] = {
    {"counter.add", 3, kWrite | kDenyOom | kFast | kConstantTime, "", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::CounterAdd, "module", "0.2.0", "O(1)", "Adds to a counter, and returns its value.", "key:key increment:integer"},
    {"counter.get", 2, kReadonly | kFast | kConstantTime, "", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::CounterGet, "module", "0.2.0", "O(1)", "Returns the value of a counter.", "key:key"},
};
// clang-format on

inline constexpr const NamedType* kCounterTypes[] = {&kCounterType};

inline constexpr Family kCounterFamily = {.name = "example",
                                          .commands = kCounterRows,
                                          .types = kCounterTypes,
                                          .forms = kCounterForms,
                                          .words = kCounterWords};

}  // namespace norn
