#pragma once
// The rows of the generic commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/keys/key_forms.h"
#include "engine/families/keys/key_handlers.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kKeyRows[] = {
    {"copy", -3, kWrite | kDenyOom | kMayLeaveDb, "keyspace", "idx:1>range:0:1:0(RO,ACCESS) ; idx:2>range:0:1:0(OW,UPDATE)", Placement::kKeys, handlers::Copy, "generic", "6.2.0", "O(N), N the elements of a collection; O(1) for a string", "Copies the value of a key to another key.", "source:key destination:key#1 [destination-db:integer=DB] [replace:REPLACE]"},
    {"del", -2, kWrite | kOnlyDeletes | kIgnoresValues, "keyspace", "idx:1>range:-1:1:0(RM,DELETE)", Placement::kKeys, handlers::Del, "generic", "1.0.0", "O(N), N the keys given, and for each collection O(M), M its elements", "Deletes keys.", "key:key...", "request_policy:multi_shard,response_policy:agg_sum"},
    {"dump", 2, kReadonly, "keyspace", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::Dump, "generic", "2.6.0", "O(N), N the bytes of the value", "Returns a serialized form of the value of a key, for RESTORE.", "key:key", "nondeterministic_output"},
    {"exists", -2, kReadonly | kFast | kIgnoresValues, "keyspace", "idx:1>range:-1:1:0(RO)", Placement::kKeys, handlers::Exists, "generic", "1.0.0", "O(N), N the keys given", "Returns how many of the given keys exist.", "key:key...", "request_policy:multi_shard,response_policy:agg_sum"},
    {"expire", -3, kWrite | kFast | kConstantTime | kIgnoresValues, "keyspace", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::Expire, "generic", "1.0.0", "O(1)", "Sets the time to live of a key in seconds.", "key:key seconds:integer [condition:oneof(nx:NX|xx:XX|gt:GT|lt:LT)@7.0.0]"},
    {"expireat", -3, kWrite | kFast | kConstantTime | kIgnoresValues, "keyspace", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::ExpireAt, "generic", "1.2.0", "O(1)", "Sets the expiration time of a key as a Unix timestamp in seconds.", "key:key unix-time-seconds:unix-time [condition:oneof(nx:NX|xx:XX|gt:GT|lt:LT)@7.0.0]"},
    {"expiretime", 2, kReadonly | kFast | kConstantTime | kIgnoresValues, "keyspace", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::ExpireTime, "generic", "7.0.0", "O(1)", "Returns the expiration time of a key as a Unix timestamp in seconds.", "key:key"},
    {"keys", 2, kReadonly | kPausesBetweenKeys, "keyspace,dangerous", "", Placement::kAllShards, handlers::Keys, "generic", "1.0.0", "O(N), N the keys of the database", "Returns all keys that match a pattern.", "pattern:pattern", "request_policy:all_shards,nondeterministic_output_order", {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kOfPattern},
    {"migrate", -6, kWrite | kMigratesKeys, "keyspace,dangerous", "idx:3>range:0:1:0(RW,ACCESS,DELETE) ; kw:KEYS:-2>range:-1:1:0(RW,ACCESS,DELETE,INCOMPLETE)", Placement::kAllShards, handlers::Migrate, "generic", "2.6.0", "A DUMP and DEL at the source and a RESTORE at the target for each key", "Transfers keys to another server atomically.", "host:string port:integer key-selector:oneof(key:key|empty-string:\"\") destination-db:integer timeout:integer [copy:COPY@3.0.0] [replace:REPLACE@3.0.0] [authentication:oneof(auth:string=AUTH@4.0.7|auth2:block(username:string password:string)=AUTH2@6.0.0)] [keys:key#1=KEYS@3.0.6]...", "", {}, {}, nullptr, nullptr, handlers::IsSecretOfMigrate},
    {"move", -3, kWrite | kFast | kLeavesDb | kConstantTime, "keyspace", "idx:1>range:0:1:0(RW,ACCESS,UPDATE)", Placement::kKeys, handlers::Move, "generic", "1.0.0", "O(1)", "Moves a key to another database.", "key:key db:integer [replace:REPLACE@9.2.0]"},
    {"object", -2, 0, "", "", Placement::kHome, nullptr, "generic", "2.2.3", "That of the subcommand", "Commands for inspecting how values are stored.", ""},
    {"persist", 2, kWrite | kFast | kConstantTime | kIgnoresValues, "keyspace", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::Persist, "generic", "2.2.0", "O(1)", "Removes the expiration time of a key.", "key:key"},
    {"pexpire", -3, kWrite | kFast | kConstantTime | kIgnoresValues, "keyspace", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::PExpire, "generic", "2.6.0", "O(1)", "Sets the time to live of a key in milliseconds.", "key:key milliseconds:integer [condition:oneof(nx:NX|xx:XX|gt:GT|lt:LT)@7.0.0]"},
    {"pexpireat", -3, kWrite | kFast | kConstantTime | kIgnoresValues, "keyspace", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::PExpireAt, "generic", "2.6.0", "O(1)", "Sets the expiration time of a key as a Unix timestamp in milliseconds.", "key:key unix-time-milliseconds:unix-time [condition:oneof(nx:NX|xx:XX|gt:GT|lt:LT)@7.0.0]"},
    {"pexpiretime", 2, kReadonly | kFast | kConstantTime | kIgnoresValues, "keyspace", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::PExpireTime, "generic", "7.0.0", "O(1)", "Returns the expiration time of a key as a Unix timestamp in milliseconds.", "key:key"},
    {"pttl", 2, kReadonly | kFast | kConstantTime | kIgnoresValues, "keyspace", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::PTtl, "generic", "2.6.0", "O(1)", "Returns the time to live of a key in milliseconds.", "key:key", "nondeterministic_output"},
    {"randomkey", 1, kReadonly | kTouchesArbitraryKeys | kPausesBetweenKeys, "keyspace", "", Placement::kAllShards, handlers::RandomKey, "generic", "1.0.0", "O(1)", "Returns a random key of the database.", "", "request_policy:all_shards,response_policy:special,nondeterministic_output", {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kRandomKey},
    {"rename", 3, kWrite | kFollowsLinks | kConstantTime | kRenamesKey, "keyspace", "idx:1>range:0:1:0(RW,ACCESS,DELETE) ; idx:2>range:0:1:0(OW,UPDATE)", Placement::kKeys, handlers::Rename, "generic", "1.0.0", "O(1)", "Renames a key, replacing the destination.", "key:key newkey:key#1"},
    {"renamenx", 3, kWrite | kFast | kFollowsLinks | kConstantTime | kRenamesKey, "keyspace", "idx:1>range:0:1:0(RW,ACCESS,DELETE) ; idx:2>range:0:1:0(OW,INSERT)", Placement::kKeys, handlers::RenameNx, "generic", "1.0.0", "O(1)", "Renames a key if the destination does not exist.", "key:key newkey:key#1"},
    {"restore", -4, kWrite | kDenyOom | kTakesPayload | kIgnoresValues, "keyspace,dangerous", "idx:1>range:0:1:0(OW,UPDATE)", Placement::kKeys, handlers::Restore, "generic", "2.6.0", "O(N), N the bytes of the value; O(N*log(N)) for a sorted set of N elements", "Creates a key from the output of DUMP.", "key:key ttl:integer serialized-value:string [replace:REPLACE@3.0.0] [absttl:ABSTTL@5.0.0] [seconds:integer=IDLETIME@5.0.0] [frequency:integer=FREQ@5.0.0]"},
    {"restore-asking", -4, kWrite | kDenyOom | kAsking | kTakesPayload | kIgnoresValues, "keyspace,dangerous", "idx:1>range:0:1:0(OW,UPDATE)", Placement::kKeys, handlers::Restore, "server", "3.0.0", "O(N), N the bytes of the value; O(N*log(N)) for a sorted set of N elements", "An internal command that restores a migrated key.", "key:key ttl:integer serialized-value:string [replace:REPLACE@3.0.0] [absttl:ABSTTL@5.0.0] [seconds:integer=IDLETIME@5.0.0] [frequency:integer=FREQ@5.0.0]"},
    {"scan", -2, kReadonly | kTouchesArbitraryKeys | kInSteps, "keyspace", "", Placement::kScan, handlers::Scan, "generic", "2.8.0", "O(1) for each call, O(N) for a whole iteration, N the keys of the database", "Iterates over the keys of a database.", "cursor:integer [pattern:pattern=MATCH] [count:integer=COUNT] [type:string=TYPE@6.0.0]", "nondeterministic_output,request_policy:special,response_policy:special"},
    {"touch", -2, kReadonly | kFast | kIgnoresValues, "keyspace", "idx:1>range:-1:1:0(RO)", Placement::kKeys, handlers::Touch, "generic", "3.2.1", "O(N), N the keys given", "Updates the last access time of keys and returns how many exist.", "key:key...", "request_policy:multi_shard,response_policy:agg_sum"},
    {"ttl", 2, kReadonly | kFast | kConstantTime | kIgnoresValues, "keyspace", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::Ttl, "generic", "1.0.0", "O(1)", "Returns the time to live of a key in seconds.", "key:key", "nondeterministic_output"},
    {"type", 2, kReadonly | kFast | kConstantTime | kIgnoresValues, "keyspace", "idx:1>range:0:1:0(RO)", Placement::kKeys, handlers::Type, "generic", "1.0.0", "O(1)", "Returns the type of the value of a key.", "key:key"},
    {"unlink", -2, kWrite | kFast | kOnlyDeletes | kIgnoresValues, "keyspace", "idx:1>range:-1:1:0(RM,DELETE)", Placement::kKeys, handlers::Unlink, "generic", "4.0.0", "O(1) for each key; memory is given back later, O(M) for each collection of M elements", "Deletes keys and frees their memory in the background.", "key:key...", "request_policy:multi_shard,response_policy:agg_sum"},
    {"wait", 3, kBlocking, "connection", "", Placement::kHome, handlers::Wait, "generic", "3.0.0", "O(1)", "Blocks until replicas have acknowledged the connection's writes.", "numreplicas:integer timeout:integer", "request_policy:all_shards,response_policy:agg_min"},
    {"waitaof", 4, kBlocking, "connection", "", Placement::kHome, handlers::WaitAof, "generic", "7.2.0", "O(1)", "Blocks until the connection's writes are in the append-only file here and at replicas.", "numlocal:integer numreplicas:integer timeout:integer", "request_policy:all_shards,response_policy:agg_min"},
};

// The subcommands of one container stand together.
inline constexpr CommandSpec kKeySubcommandRows[] = {
    {"object|encoding", 3, kReadonly | kConstantTime, "keyspace", "idx:2>range:0:1:0(RO)", Placement::kKeys, handlers::ObjectEncoding, "generic", "2.2.3", "O(1)", "Returns the internal encoding of a value.", "key:key", "nondeterministic_output"},
    {"object|freq", 3, kReadonly | kConstantTime | kIgnoresValues, "keyspace", "idx:2>range:0:1:0(RO)", Placement::kKeys, handlers::ObjectFreq, "generic", "4.0.0", "O(1)", "Returns the logarithmic access frequency counter of a key.", "key:key", "nondeterministic_output"},
    {"object|help", 2, kLoading | kStale, "keyspace", "", Placement::kHome, handlers::ObjectHelp, "generic", "6.2.0", "O(1)", "Lists the subcommands of OBJECT.", ""},
    {"object|idletime", 3, kReadonly | kConstantTime | kIgnoresValues, "keyspace", "idx:2>range:0:1:0(RO)", Placement::kKeys, handlers::ObjectIdleTime, "generic", "2.2.3", "O(1)", "Returns the seconds since the last access of a key.", "key:key", "nondeterministic_output"},
    {"object|refcount", 3, kReadonly | kConstantTime | kIgnoresValues, "keyspace", "idx:2>range:0:1:0(RO)", Placement::kKeys, handlers::ObjectRefCount, "generic", "2.2.3", "O(1)", "Returns the reference count of a value.", "key:key", "nondeterministic_output"},
};
// clang-format on

inline constexpr Family kKeyFamily = {.name = "keys",
                                      .commands = kKeyRows,
                                      .subcommands = kKeySubcommandRows,
                                      .forms = kKeyForms,
                                      .undrawn = kKeyUndrawn};

}  // namespace norn
