#pragma once
// The rows of the hash commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/core_kinds.h"
#include "engine/families/hashes/hash_forms.h"
#include "engine/families/hashes/hash_handlers.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kHashRows[] = {
    {"hdel", -3, kWrite | kFast, "hash", "idx:1>range:0:1:0(RW,DELETE)", Placement::kKeys, handlers::HDel, "hash", "2.0.0", "O(N), N the fields given", "Deletes fields of a hash; the hash goes with its last field.", "key:key field:string..."},
    {"hexists", 3, kReadonly | kFast | kConstantTime, "hash", "idx:1>range:0:1:0(RO)", Placement::kKeys, handlers::HExists, "hash", "2.0.0", "O(1)", "Returns whether a hash has a field.", "key:key field:string"},
    {"hexpire", -6, kWrite | kFast | kTimesFields, "hash", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::HExpire, "hash", "9.0.0", "O(N), N the fields given", "Sets the time to live of hash fields in seconds.", "key:key seconds:integer [condition:oneof(nx:NX|xx:XX|gt:GT|lt:LT)] fields:block(numfields:integer field:string...)=FIELDS"},
    {"hexpireat", -6, kWrite | kFast | kTimesFields, "hash", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::HExpireAt, "hash", "9.0.0", "O(N), N the fields given", "Sets the expiration time of hash fields as a Unix timestamp in seconds.", "key:key unix-time-seconds:unix-time [condition:oneof(nx:NX|xx:XX|gt:GT|lt:LT)] fields:block(numfields:integer field:string...)=FIELDS"},
    {"hexpiretime", -5, kReadonly | kFast, "hash", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::HExpireTime, "hash", "9.0.0", "O(N), N the fields given", "Returns the expiration times of hash fields as Unix timestamps in seconds.", "key:key fields:block(numfields:integer field:string...)=FIELDS"},
    {"hget", 3, kReadonly | kFast | kConstantTime, "hash", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::HGet, "hash", "2.0.0", "O(1)", "Returns the value of a hash field.", "key:key field:string"},
    {"hgetall", 2, kReadonly | kPausesInKey, "hash", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::HGetAll, "hash", "2.0.0", "O(N), N the fields", "Returns all fields and their values.", "key:key", "nondeterministic_output_order"},
    {"hgetdel", -5, kWrite | kFast, "hash", "idx:1>range:0:1:0(RW,ACCESS,DELETE)", Placement::kKeys, handlers::HGetDel, "hash", "9.1.0", "O(N), N the fields given", "Returns the values of hash fields and deletes the fields.", "key:key fields:block(numfields:integer field:string...)=FIELDS"},
    {"hgetex", -5, kWrite | kFast | kTimesFields, "hash", "idx:1>range:0:1:0(RW,ACCESS,UPDATE)", Placement::kKeys, handlers::HGetEx, "hash", "9.0.0", "O(N), N the fields given", "Returns the values of hash fields and sets their expiration time.", "key:key [expiration:oneof(seconds:integer=EX|milliseconds:integer=PX|unix-time-seconds:unix-time=EXAT|unix-time-milliseconds:unix-time=PXAT|persist:PERSIST)] fields:block(numfields:integer field:string...)=FIELDS"},
    {"hincrby", 4, kWrite | kDenyOom | kFast | kConstantTime, "hash", "idx:1>range:0:1:0(RW,ACCESS,UPDATE)", Placement::kKeys, handlers::HIncrBy, "hash", "2.0.0", "O(1)", "Increments the integer value of a hash field by a number.", "key:key field:string increment:integer"},
    {"hincrbyfloat", 4, kWrite | kDenyOom | kFast | kConstantTime, "hash", "idx:1>range:0:1:0(RW,ACCESS,UPDATE)", Placement::kKeys, handlers::HIncrByFloat, "hash", "2.6.0", "O(1)", "Increments the floating-point value of a hash field.", "key:key field:string increment:double"},
    {"hkeys", 2, kReadonly | kPausesInKey, "hash", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::HKeys, "hash", "2.0.0", "O(N), N the fields", "Returns all fields of a hash.", "key:key", "nondeterministic_output_order"},
    {"hlen", 2, kReadonly | kFast | kConstantTime, "hash", "idx:1>range:0:1:0(RO)", Placement::kKeys, handlers::HLen, "hash", "2.0.0", "O(1)", "Returns the number of fields of a hash.", "key:key"},
    {"hmget", -3, kReadonly | kFast | kPausesInKey, "hash", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::HMGet, "hash", "2.0.0", "O(N), N the fields asked for", "Returns the values of hash fields.", "key:key field:string..."},
    {"hmset", -4, kWrite | kDenyOom | kFast, "hash", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::HMSet, "hash", "2.0.0", "O(N), N the fields given", "Sets the values of several hash fields.", "key:key data:block(field:string value:string)...", "", "4.0.0", "`HSET` with multiple field-value pairs"},
    {"hpersist", -5, kWrite | kFast, "hash", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::HPersist, "hash", "9.0.0", "O(N), N the fields given", "Removes the expiration time of hash fields.", "key:key fields:block(numfields:integer field:string...)=FIELDS"},
    {"hpexpire", -6, kWrite | kFast | kTimesFields, "hash", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::HPExpire, "hash", "9.0.0", "O(N), N the fields given", "Sets the time to live of hash fields in milliseconds.", "key:key milliseconds:integer [condition:oneof(nx:NX|xx:XX|gt:GT|lt:LT)] fields:block(numfields:integer field:string...)=FIELDS"},
    {"hpexpireat", -6, kWrite | kFast | kTimesFields, "hash", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::HPExpireAt, "hash", "9.0.0", "O(N), N the fields given", "Sets the expiration time of hash fields as a Unix timestamp in milliseconds.", "key:key unix-time-milliseconds:unix-time [condition:oneof(nx:NX|xx:XX|gt:GT|lt:LT)] fields:block(numfields:integer field:string...)=FIELDS"},
    {"hpexpiretime", -5, kReadonly | kFast, "hash", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::HPExpireTime, "hash", "9.0.0", "O(N), N the fields given", "Returns the expiration times of hash fields as Unix timestamps in milliseconds.", "key:key fields:block(numfields:integer field:string...)=FIELDS"},
    {"hpttl", -5, kReadonly | kFast, "hash", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::HPTtl, "hash", "9.0.0", "O(N), N the fields given", "Returns the time to live of hash fields in milliseconds.", "key:key fields:block(numfields:integer field:string...)=FIELDS"},
    {"hrandfield", -2, kReadonly | kInSteps, "hash", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::HRandField, "hash", "6.2.0", "O(N), N the fields replied", "Returns random fields of a hash.", "key:key [options:block(count:integer [withvalues:WITHVALUES])]", "nondeterministic_output"},
    {"hscan", -3, kReadonly | kPausesInKey, "hash", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::HScan, "hash", "2.8.0", "O(1) for each call, O(N) for a whole iteration, N the fields", "Iterates over the fields of a hash.", "key:key cursor:integer [pattern:pattern=MATCH] [count:integer=COUNT] [novalues:NOVALUES]", "nondeterministic_output"},
    {"hset", -4, kWrite | kDenyOom | kFast, "hash", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::HSet, "hash", "2.0.0", "O(N), N the fields given", "Sets the values of hash fields.", "key:key data:block(field:string value:string)..."},
    {"hsetex", -6, kWrite | kDenyOom | kFast | kTimesFields, "hash", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::HSetEx, "hash", "9.0.0", "O(N), N the fields given", "Sets the values of hash fields, with optional conditions and expiration time.", "key:key [key-condition:oneof(nx:NX|xx:XX)] [fields-condition:oneof(fnx:FNX|fxx:FXX)] [expiration:oneof(seconds:integer=EX|milliseconds:integer=PX|unix-time-seconds:unix-time=EXAT|unix-time-milliseconds:unix-time=PXAT|keepttl:KEEPTTL)] fields:block(numfields:integer data:block(field:string value:string)...)=FIELDS"},
    {"hsetnx", 4, kWrite | kDenyOom | kFast | kConstantTime, "hash", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::HSetNx, "hash", "2.0.0", "O(1)", "Sets the value of a hash field if the field does not exist.", "key:key field:string value:string"},
    {"hstrlen", 3, kReadonly | kFast | kConstantTime, "hash", "idx:1>range:0:1:0(RO)", Placement::kKeys, handlers::HStrLen, "hash", "3.2.0", "O(1)", "Returns the length of the value of a field.", "key:key field:string"},
    {"httl", -5, kReadonly | kFast, "hash", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::HTtl, "hash", "9.0.0", "O(N), N the fields given", "Returns the time to live of hash fields in seconds.", "key:key fields:block(numfields:integer field:string...)=FIELDS"},
    {"hvals", 2, kReadonly | kPausesInKey, "hash", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::HVals, "hash", "2.0.0", "O(N), N the fields", "Returns all values of a hash.", "key:key", "nondeterministic_output_order"},
};
// clang-format on

inline constexpr Family kHashFamily = {
    .name = "hashes", .commands = kHashRows, .value = &kHashKind, .forms = kHashForms};

}  // namespace norn
