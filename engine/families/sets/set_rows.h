#pragma once
// The rows of the set commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/core_kinds.h"
#include "engine/families/sets/set_forms.h"
#include "engine/families/sets/set_handlers.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kSetRows[] = {
    {"sadd", -3, kWrite | kDenyOom | kFast, "set", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::SAdd, "set", "1.0.0", "O(1) for each member", "Adds members to a set.", "key:key member:string..."},
    {"scard", 2, kReadonly | kFast | kConstantTime, "set", "idx:1>range:0:1:0(RO)", Placement::kKeys, handlers::SCard, "set", "1.0.0", "O(1)", "Returns the number of members of a set.", "key:key"},
    {"sdiff", -2, kReadonly, "set", "idx:1>range:-1:1:0(RO,ACCESS)", Placement::kKeys, handlers::SDiff, "set", "1.0.0", "O(N), N the members of all sets", "Returns the difference of sets.", "key:key...", "nondeterministic_output_order"},
    {"sdiffstore", -3, kWrite | kDenyOom, "set", "idx:1>range:0:1:0(OW,UPDATE) ; idx:2>range:-1:1:0(RO,ACCESS)", Placement::kKeys, handlers::SDiffStore, "set", "1.0.0", "O(N), N the members of all sets", "Stores the difference of sets.", "destination:key key:key#1..."},
    {"sinter", -2, kReadonly, "set", "idx:1>range:-1:1:0(RO,ACCESS)", Placement::kKeys, handlers::SInter, "set", "1.0.0", "O(N*M) at worst, N the members of the smallest set, M the number of sets", "Returns the intersection of sets.", "key:key...", "nondeterministic_output_order"},
    {"sintercard", -3, kReadonly, "set", "idx:1>keynum:0:1:1(RO,ACCESS)", Placement::kKeys, handlers::SInterCard, "set", "7.0.0", "O(N*M) at worst, N the members of the smallest set, M the number of sets", "Returns the number of members of the intersection of sets.", "numkeys:integer key:key... [limit:integer=LIMIT]"},
    {"sinterstore", -3, kWrite | kDenyOom, "set", "idx:1>range:0:1:0(OW,UPDATE) ; idx:2>range:-1:1:0(RO,ACCESS)", Placement::kKeys, handlers::SInterStore, "set", "1.0.0", "O(N*M) at worst, N the members of the smallest set, M the number of sets", "Stores the intersection of sets.", "destination:key key:key#1..."},
    {"sismember", -3, kReadonly | kFast | kConstantTime, "set", "idx:1>range:0:1:0(RO)", Placement::kKeys, handlers::SIsMember, "set", "1.0.0", "O(1)", "Returns whether a set has a member.", "key:key member:string [xx:XX@9.2.0]"},
    {"smembers", 2, kReadonly | kPausesInKey, "set", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::SMembers, "set", "1.0.0", "O(N), N the members", "Returns all members of a set.", "key:key", "nondeterministic_output_order"},
    {"smismember", -3, kReadonly | kFast, "set", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::SMIsMember, "set", "6.2.0", "O(N), N the members asked for", "Returns whether each of several members is in a set.", "key:key member:string..."},
    {"smove", 4, kWrite | kFast | kConstantTime, "set", "idx:1>range:0:1:0(RW,ACCESS,DELETE) ; idx:2>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::SMove, "set", "1.0.0", "O(1)", "Moves a member from one set to another.", "source:key destination:key#1 member:string"},
    {"spop", -2, kWrite | kFast, "set", "idx:1>range:0:1:0(RW,ACCESS,DELETE)", Placement::kKeys, handlers::SPop, "set", "1.0.0", "O(1) for each member", "Removes and returns random members of a set.", "key:key [count:integer@3.2.0]", "nondeterministic_output"},
    {"srandmember", -2, kReadonly | kInSteps, "set", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::SRandMember, "set", "1.0.0", "O(1) for each member", "Returns random members.", "key:key [count:integer@2.6.0]", "nondeterministic_output"},
    {"srem", -3, kWrite | kFast, "set", "idx:1>range:0:1:0(RW,DELETE)", Placement::kKeys, handlers::SRem, "set", "1.0.0", "O(1) for each member", "Removes members from a set.", "key:key member:string..."},
    {"sscan", -3, kReadonly | kPausesInKey, "set", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::SScan, "set", "2.8.0", "O(1) for each call, O(N) for a whole iteration, N the members", "Iterates over the members of a set.", "key:key cursor:integer [pattern:pattern=MATCH] [count:integer=COUNT]", "nondeterministic_output"},
    {"sunion", -2, kReadonly, "set", "idx:1>range:-1:1:0(RO,ACCESS)", Placement::kKeys, handlers::SUnion, "set", "1.0.0", "O(N), N the members of all sets", "Returns the union of sets.", "key:key...", "nondeterministic_output_order"},
    {"sunionstore", -3, kWrite | kDenyOom, "set", "idx:1>range:0:1:0(OW,UPDATE) ; idx:2>range:-1:1:0(RO,ACCESS)", Placement::kKeys, handlers::SUnionStore, "set", "1.0.0", "O(N), N the members of all sets", "Stores the union of sets.", "destination:key key:key#1..."},
};
// clang-format on

inline constexpr Family kSetFamily = {
    .name = "sets", .commands = kSetRows, .value = &kSetKind, .forms = kSetForms};

}  // namespace norn
