#pragma once
// The rows of the string commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/core_kinds.h"
#include "engine/families/strings/string_forms.h"
#include "engine/families/strings/string_handlers.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kStringRows[] = {
    {"append", 3, kWrite | kDenyOom | kFast, "string", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::Append, "string", "2.0.0", "O(1) amortized for short values", "Appends to the string value of a key and returns its new length.", "key:key value:string"},
    {"decr", 2, kWrite | kDenyOom | kFast | kConstantTime, "string", "idx:1>range:0:1:0(RW,ACCESS,UPDATE)", Placement::kKeys, handlers::Decr, "string", "1.0.0", "O(1)", "Decrements the integer value of a key by one.", "key:key"},
    {"decrby", 3, kWrite | kDenyOom | kFast | kConstantTime, "string", "idx:1>range:0:1:0(RW,ACCESS,UPDATE)", Placement::kKeys, handlers::DecrBy, "string", "1.0.0", "O(1)", "Decrements the integer value of a key by a number.", "key:key decrement:integer"},
    {"delex", -2, kWrite | kFast, "string", "idx:1>range:0:1:0(RW,ACCESS,DELETE,VARIABLE_FLAGS)", Placement::kKeys, handlers::DelEx, "string", "8.4.0", "O(1), or O(N) for a string of N bytes that is compared", "Deletes a key, optionally only if its string value or the digest of that is, or is not, the given one.", "key:key [condition:oneof(ifeq-value:string=IFEQ|ifne-value:string=IFNE|ifdeq-digest:string=IFDEQ|ifdne-digest:string=IFDNE)]", "", {}, {}, nullptr, handlers::DelExKeyFlags},
    {"delifeq", 3, kWrite | kConstantTime, "string", "idx:1>range:0:1:0(RM,ACCESS,DELETE)", Placement::kKeys, handlers::DelIfEq, "string", "9.0.0", "O(1)", "Deletes a key if its string value equals the given one.", "key:key value:string"},
    {"digest", 2, kReadonly | kFast, "string", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::Digest, "string", "8.4.0", "O(N), N the bytes of the value", "Returns the XXH3 hash of the string value of a key.", "key:key"},
    {"get", 2, kReadonly | kFast | kConstantTime | kGetsString, "string", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::Get, "string", "1.0.0", "O(1)", "Returns the string value of a key.", "key:key"},
    {"getdel", 2, kWrite | kFast | kConstantTime, "string", "idx:1>range:0:1:0(RW,ACCESS,DELETE)", Placement::kKeys, handlers::GetDel, "string", "6.2.0", "O(1)", "Returns the string value of a key and deletes the key.", "key:key"},
    {"getex", -2, kWrite | kFast | kConstantTime, "string", "idx:1>range:0:1:0(RW,ACCESS,UPDATE)", Placement::kKeys, handlers::GetEx, "string", "6.2.0", "O(1)", "Returns the string value of a key and sets its expiration time.", "key:key [expiration:oneof(seconds:integer=EX|milliseconds:integer=PX|unix-time-seconds:unix-time=EXAT|unix-time-milliseconds:unix-time=PXAT|persist:PERSIST)]"},
    {"getrange", 4, kReadonly, "string", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::GetRange, "string", "2.4.0", "O(N), N the bytes replied", "Returns a substring of the string value of a key.", "key:key start:integer end:integer"},
    {"getset", 3, kWrite | kDenyOom | kFast | kConstantTime, "string", "idx:1>range:0:1:0(RW,ACCESS,UPDATE)", Placement::kKeys, handlers::GetSet, "string", "1.0.0", "O(1)", "Sets the string value of a key and returns its old value.", "key:key value:string", "", "6.2.0", "`SET` with the `!GET` argument"},
    {"incr", 2, kWrite | kDenyOom | kFast | kConstantTime, "string", "idx:1>range:0:1:0(RW,ACCESS,UPDATE)", Placement::kKeys, handlers::Incr, "string", "1.0.0", "O(1)", "Increments the integer value of a key by one.", "key:key"},
    {"incrby", 3, kWrite | kDenyOom | kFast | kConstantTime, "string", "idx:1>range:0:1:0(RW,ACCESS,UPDATE)", Placement::kKeys, handlers::IncrBy, "string", "1.0.0", "O(1)", "Increments the integer value of a key by a number.", "key:key increment:integer"},
    {"incrbyfloat", 3, kWrite | kDenyOom | kFast | kConstantTime, "string", "idx:1>range:0:1:0(RW,ACCESS,UPDATE)", Placement::kKeys, handlers::IncrByFloat, "string", "2.6.0", "O(1)", "Increments the floating-point value of a key.", "key:key increment:double"},
    {"increx", -2, kWrite | kDenyOom | kFast | kConstantTime, "string", "idx:1>range:0:1:0(RW,ACCESS,UPDATE)", Placement::kKeys, handlers::IncrEx, "string", "8.8.0", "O(1)", "Increments the numeric value of a key within bounds, and sets its expiration time.", "key:key [condition:oneof(nx:NX|xx:XX)@9.2.0] [increment:oneof(float:double=BYFLOAT|integer:integer=BYINT)] [saturate:SATURATE] [lowerbound:string=LBOUND] [upperbound:string=UBOUND] [expiration:oneof(seconds:integer=EX|milliseconds:integer=PX|unix-time-seconds:unix-time=EXAT|unix-time-milliseconds:unix-time=PXAT|persist:PERSIST)] [enx:ENX]"},
    {"lcs", -3, kReadonly, "string", "idx:1>range:1:1:0(RO,ACCESS)", Placement::kKeys, handlers::Lcs, "string", "7.0.0", "O(N*M), N and M the lengths of the two strings", "Returns the longest common subsequence of two strings.", "key1:key key2:key [len:LEN] [idx:IDX] [min-match-len:integer=MINMATCHLEN] [withmatchlen:WITHMATCHLEN]"},
    {"mget", -2, kReadonly | kFast | kPausesBetweenKeys | kGetsStrings, "string", "idx:1>range:-1:1:0(RO,ACCESS)", Placement::kKeys, handlers::MGet, "string", "1.0.0", "O(N), N the keys given", "Returns the string values of several keys.", "key:key...", "request_policy:multi_shard"},
    {"mset", -3, kWrite | kDenyOom, "string", "idx:1>range:-1:2:0(OW,UPDATE)", Placement::kKeys, handlers::MSet, "string", "1.0.1", "O(N), N the keys given", "Sets the string values of several keys.", "data:block(key:key value:string)...", "request_policy:multi_shard,response_policy:all_succeeded"},
    {"msetex", -4, kWrite | kDenyOom, "string", "idx:1>keynum:0:1:2(OW,UPDATE)", Placement::kKeys, handlers::MSetEx, "string", "9.1.0", "O(N), N the keys given", "Sets the string values of several keys, with optional conditions and expiration time.", "numkeys:integer data:block(key:key value:string)... [condition:oneof(nx:NX|xx:XX)] [expiration:oneof(seconds:integer=EX|milliseconds:integer=PX|unix-time-seconds:unix-time=EXAT|unix-time-milliseconds:unix-time=PXAT|keepttl:KEEPTTL)]", "request_policy:multi_shard,response_policy:all_succeeded"},
    {"msetnx", -3, kWrite | kDenyOom, "string", "idx:1>range:-1:2:0(OW,INSERT)", Placement::kKeys, handlers::MSetNx, "string", "1.0.1", "O(N), N the keys given", "Sets the string values of several keys if none of them exists.", "data:block(key:key value:string)..."},
    {"psetex", 4, kWrite | kDenyOom | kConstantTime, "string", "idx:1>range:0:1:0(OW,UPDATE)", Placement::kKeys, handlers::PSetEx, "string", "2.6.0", "O(1)", "Sets the string value and the time to live in milliseconds of a key.", "key:key milliseconds:integer value:string", "", "2.6.12", "`SET` with the `PX` argument"},
    {"set", -3, kWrite | kDenyOom | kConstantTime, "string", "idx:1>range:0:1:0(RW,ACCESS,UPDATE,VARIABLE_FLAGS)", Placement::kKeys, handlers::Set, "string", "1.0.0", "O(1)", "Sets the string value of a key, with optional conditions and expiration time.", "key:key value:string [condition:oneof(nx:NX@2.6.12|xx:XX@2.6.12|comparison-value:string=IFEQ@8.1.0|ifne-value:string=IFNE|ifdeq-digest:string=IFDEQ|ifdne-digest:string=IFDNE)] [get:GET@6.2.0] [expiration:oneof(seconds:integer=EX@2.6.12|milliseconds:integer=PX@2.6.12|unix-time-seconds:unix-time=EXAT@6.2.0|unix-time-milliseconds:unix-time=PXAT@6.2.0|keepttl:KEEPTTL@6.0.0)]", "", {}, {}, nullptr, handlers::SetKeyFlags},
    {"setex", 4, kWrite | kDenyOom | kConstantTime, "string", "idx:1>range:0:1:0(OW,UPDATE)", Placement::kKeys, handlers::SetEx, "string", "2.0.0", "O(1)", "Sets the string value and the time to live in seconds of a key.", "key:key seconds:integer value:string", "", "2.6.12", "`SET` with the `EX` argument"},
    {"setnx", 3, kWrite | kDenyOom | kFast | kConstantTime, "string", "idx:1>range:0:1:0(OW,INSERT)", Placement::kKeys, handlers::SetNx, "string", "1.0.0", "O(1)", "Sets the string value of a key if the key does not exist.", "key:key value:string", "", "2.6.12", "`SET` with the `NX` argument"},
    {"setrange", 4, kWrite | kDenyOom, "string", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::SetRange, "string", "2.2.0", "O(M), M the bytes of the value", "Overwrites a part of a string value from an offset on, padding it with zero bytes.", "key:key offset:integer value:string"},
    {"strlen", 2, kReadonly | kFast | kConstantTime, "string", "idx:1>range:0:1:0(RO)", Placement::kKeys, handlers::StrLen, "string", "2.2.0", "O(1)", "Returns the length of a string.", "key:key"},
    {"substr", 4, kReadonly, "string", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::SubStr, "string", "1.0.0", "O(N), N the bytes replied", "Returns a substring of the string value of a key.", "key:key start:integer end:integer", "", "2.0.0", "`GETRANGE`"},
};
// clang-format on

inline constexpr Family kStringFamily = {
    .name = "strings", .commands = kStringRows, .value = &kStringKind, .forms = kStringForms};

}  // namespace norn
