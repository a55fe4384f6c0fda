#pragma once
// The rows of the cuckoo filter commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/cuckoo/cuckoo_filter.h"
#include "engine/families/cuckoo/cuckoo_forms.h"
#include "engine/families/cuckoo/cuckoo_handlers.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kCuckooRows[] = {
    {"cf.add", 3, kWrite | kDenyOom, "cuckoo", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::CfAdd, "cf", "1.0.0", "O(T), T the tables of the filter", "Adds an item to a cuckoo filter, which is created where there is none.", "key:key item:string"},
    {"cf.addnx", 3, kWrite | kDenyOom, "cuckoo", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::CfAddNx, "cf", "1.0.0", "O(T), T the tables of the filter", "Adds an item to a cuckoo filter if it is not there.", "key:key item:string"},
    {"cf.compact", 2, kWrite, "cuckoo", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::CfCompact, "cf", "1.0.0", "O(N), N the slots of the filter", "Makes the tables of a cuckoo filter fewer, where deletions left room.", "key:key"},
    {"cf.count", 3, kReadonly | kFast, "cuckoo", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::CfCount, "cf", "1.0.0", "O(T), T the tables of the filter", "Returns how often an item may have been added to a cuckoo filter.", "key:key item:string"},
    {"cf.debug", 2, kReadonly | kFast | kForDevelopers | kConstantTime, "cuckoo", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::CfDebug, "cf", "1.0.0", "O(1)", "Returns the numbers of a cuckoo filter as text.", "key:key"},
    {"cf.del", 3, kWrite | kFast, "cuckoo", "idx:1>range:0:1:0(RW,DELETE)", Placement::kKeys, handlers::CfDel, "cf", "1.0.0", "O(T), T the tables of the filter", "Removes an item from a cuckoo filter once.", "key:key item:string"},
    {"cf.exists", 3, kReadonly | kFast, "cuckoo", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::CfExists, "cf", "1.0.0", "O(T), T the tables of the filter", "Tells whether an item may be in a cuckoo filter.", "key:key item:string"},
    {"cf.info", 2, kReadonly | kFast | kConstantTime, "cuckoo", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::CfInfo, "cf", "1.0.0", "O(1)", "Returns the properties of a cuckoo filter.", "key:key"},
    {"cf.insert", -4, kWrite | kDenyOom, "cuckoo", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::CfInsert, "cf", "1.0.0", "O(N * T), N the items and T the tables of the filter", "Adds items to a cuckoo filter, which is created where there is none.", "key:key [capacity:integer=CAPACITY] [nocreate:NOCREATE] item:string=ITEMS..."},
    {"cf.insertnx", -4, kWrite | kDenyOom, "cuckoo", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::CfInsertNx, "cf", "1.0.0", "O(N * T), N the items and T the tables of the filter", "Adds those items to a cuckoo filter that are not there.", "key:key [capacity:integer=CAPACITY] [nocreate:NOCREATE] item:string=ITEMS..."},
    {"cf.loadchunk", 4, kWrite | kDenyOom, "cuckoo", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::CfLoadChunk, "cf", "1.0.0", "O(N), N the bytes", "Restores a part of a cuckoo filter that CF.SCANDUMP returned.", "key:key iterator:integer data:string"},
    {"cf.mexists", -3, kReadonly | kFast, "cuckoo", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::CfMexists, "cf", "1.0.0", "O(N * T), N the items and T the tables of the filter", "Tells of each item whether it may be in a cuckoo filter.", "key:key item:string..."},
    {"cf.reserve", -3, kWrite | kDenyOom | kFast | kConstantTime, "cuckoo", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::CfReserve, "cf", "1.0.0", "O(1)", "Creates an empty cuckoo filter.", "key:key capacity:integer [bucketsize:integer=BUCKETSIZE] [maxiterations:integer=MAXITERATIONS] [expansion:integer=EXPANSION]"},
    {"cf.scandump", 3, kReadonly | kFast, "cuckoo", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::CfScanDump, "cf", "1.0.0", "O(N), N the bytes", "Returns a part of a cuckoo filter, for CF.LOADCHUNK.", "key:key iterator:integer"},
};
// clang-format on

inline constexpr const NamedType* kCuckooTypes[] = {&kCuckooFilterType};

// Redis has it in the module of Bloom filters.
inline constexpr Family kCuckooFamily = {.name = "cuckoo",
                                         .commands = kCuckooRows,
                                         .types = kCuckooTypes,
                                         .module = "bf",
                                         .forms = kCuckooForms,
                                         .words = kCuckooWords,
                                         .undrawn = kCuckooUndrawn};

}  // namespace norn
