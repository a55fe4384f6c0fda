#pragma once
// The rows of the transaction commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kTransactionRows[] = {
    {"discard", 1, kNoScript | kLoading | kStale | kFast | kAllowBusy | kNotQueued | kDropsMulti, "transaction", "", Placement::kDispatcher, nullptr, "transactions", "2.0.0", "O(N), N the queued commands", "Discards a transaction.", ""},
    {"exec", -1, kNoScript | kLoading | kStale | kSkipCommandLog | kNotQueued | kRunsMulti, "transaction", "", Placement::kDispatcher, nullptr, "transactions", "1.2.0", "That of the queued commands", "Executes the commands of a transaction, if its conditions hold.", "[condition:oneof(ifeq:block(key:string value:string)=IFEQ|ifne:block(key:string value:string)=IFNE|nx:string=NX|xx:string=XX)@9.2.0]..."},
    {"multi", 1, kNoScript | kLoading | kStale | kFast | kNoMulti | kAllowBusy | kNotQueued | kOpensMulti, "transaction", "", Placement::kDispatcher, nullptr, "transactions", "1.2.0", "O(1)", "Starts a transaction.", ""},
    {"unwatch", 1, kNoScript | kLoading | kStale | kFast | kAllowBusy, "transaction", "", Placement::kDispatcher, nullptr, "transactions", "2.2.0", "O(1)", "Unwatches all watched keys.", ""},
    {"watch", -2, kNoScript | kLoading | kStale | kFast | kNoMulti | kAllowBusy | kNotQueued | kWatches, "transaction", "idx:1>range:-1:1:0(RO)", Placement::kDispatcher, nullptr, "transactions", "2.2.0", "O(1) for each key", "Watches keys: the next EXEC fails if one of them was modified.", "key:key..."},
};
// clang-format on

inline constexpr Family kTransactionFamily = {.name = "transactions", .commands = kTransactionRows};

}  // namespace norn
