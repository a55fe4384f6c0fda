#pragma once
// The rows of the Bloom filter commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/bloom/bloom_filter.h"
#include "engine/families/bloom/bloom_forms.h"
#include "engine/families/bloom/bloom_handlers.h"
#include "engine/families/bloom/redis_bloom_filter.h"

namespace norn {

// Names in capitals, as valkey-bloom registers them: replies and statistics show them so.
// clang-format off
inline constexpr CommandSpec kBloomRows[] = {
    {"BF.ADD", 3, kWrite | kDenyOom | kFast, "bloom", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::BfAdd, "bloom", "1.0.0", "O(K), K the hash functions of the filter", "Adds an item to a Bloom filter, which is created where there is none.", "key:key value:string"},
    {"BF.CARD", 2, kReadonly | kFast | kConstantTime, "bloom", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::BfCard, "bloom", "1.0.0", "O(1)", "Returns how many items were added to a Bloom filter.", "key:key"},
    {"BF.DEBUG", 2, kReadonly | kFast, "bloom", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::BfDebug, "bloom", "9.1.0", "O(N), N the parts of the filter", "Describes each part of a Bloom filter.", "key:key"},
    {"BF.EXISTS", 3, kReadonly | kFast, "bloom", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::BfExists, "bloom", "1.0.0", "O(K), K the hash functions of the filter", "Tells whether an item may have been added to a Bloom filter.", "key:key value:string"},
    {"BF.INFO", -2, kReadonly | kFast | kConstantTime, "bloom", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::BfInfo, "bloom", "1.0.0", "O(1)", "Returns the properties of a Bloom filter, or one of them.", "key:key [sortby:oneof(capacity:CAPACITY|size:SIZE|filters:FILTERS|items:ITEMS|expansion:EXPANSION|error:ERROR|tightening:TIGHTENING|maxscaledcapacity:MAXSCALEDCAPACITY)]"},
    {"BF.INSERT", -2, kWrite | kDenyOom | kFast, "bloom", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::BfInsert, "bloom", "1.0.0", "O(K * N), K the hash functions of the filter and N the items", "Creates a Bloom filter where there is none, and adds items to it.", "key:key [capacity:integer=CAPACITY] [error:double=ERROR] [expansion:integer=EXPANSION] [seed:string=SEED] [tightening:double=TIGHTENING] [validatescaleto:integer=VALIDATESCALETO] [nonscaling:NONSCALING] [nocreate:NOCREATE] [value:string=ITEMS]..."},
    {"BF.LOAD", 3, kWrite | kDenyOom, "bloom", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::BfLoad, "bloom", "1.0.0", "O(N), N the bytes", "Restores a Bloom filter. A rewritten log consists of this command.", "key:key dump:string"},
    {"BF.LOADCHUNK", 4, kWrite | kDenyOom, "bloom", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::BfLoadChunk, "bloom", "1.0.0", "O(N), N the bytes", "Restores a part of a Bloom filter that BF.SCANDUMP returned.", "key:key iterator:integer data:string"},
    {"BF.MADD", -3, kWrite | kDenyOom | kFast, "bloom", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::BfMadd, "bloom", "1.0.0", "O(K * N), K the hash functions of the filter and N the items", "Adds items to a Bloom filter, which is created where there is none.", "key:key value:string..."},
    {"BF.MEXISTS", -3, kReadonly | kFast, "bloom", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::BfMexists, "bloom", "1.0.0", "O(K * N), K the hash functions of the filter and N the items", "Tells of each item whether it may have been added to a Bloom filter.", "key:key value:string..."},
    {"BF.RESERVE", -4, kWrite | kDenyOom | kFast | kConstantTime, "bloom", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::BfReserve, "bloom", "1.0.0", "O(1)", "Creates an empty Bloom filter.", "key:key error-rate:double capacity:integer [expansion:integer=EXPANSION] [nonscaling:NONSCALING]"},
    {"BF.SCANDUMP", 3, kReadonly | kFast, "bloom", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::BfScanDump, "bloom", "1.0.0", "O(N), N the bytes", "Returns a part of a Bloom filter, for BF.LOADCHUNK.", "key:key iterator:integer"},
};
// clang-format on

inline constexpr const NamedType* kBloomTypes[] = {&kBloomFilterType, &kRedisBloomType};

inline constexpr InfoField kBloomInfo[] = {
    {"bloom_core_metrics", "bloom_total_memory_bytes", &ObjectSums::bytes},
    {"bloom_core_metrics", "bloom_num_objects", &ObjectSums::objects},
    {"bloom_core_metrics", "bloom_num_filters_across_objects", &ObjectSums::parts},
    {"bloom_core_metrics", "bloom_num_items_across_objects", &ObjectSums::items},
    {"bloom_core_metrics", "bloom_capacity_across_objects", &ObjectSums::capacity},
    {"bloom_defrag_metrics", "bloom_defrag_hits", nullptr},
    {"bloom_defrag_metrics", "bloom_defrag_misses", nullptr},
};

// The version of valkey-bloom 1.0.1, whose commands these are.
inline constexpr Family kBloomFamily = {.name = "bloom",
                                        .commands = kBloomRows,
                                        .types = kBloomTypes,
                                        .module = "bf",
                                        .module_version = 10001,
                                        .info = kBloomInfo,
                                        .forms = kBloomForms,
                                        .words = kBloomWords,
                                        .undrawn = kBloomUndrawn};

}  // namespace norn
