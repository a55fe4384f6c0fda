#pragma once
// The rows of the TS commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/timeseries/series_forms.h"
#include "engine/families/timeseries/series_handlers.h"

namespace norn {

namespace timeseries {
extern const NamedType kSeriesType;
}

// clang-format off
inline constexpr CommandSpec kSeriesRows[] = {
    {"timeseries.refreshcluster", 1, kFast, "timeseries", "", Placement::kHome, handlers::TsRefreshCluster, "timeseries", "1.0.0", "O(1)", "Replies OK: queries always use the current shards of the cluster.", ""},
    {"ts._fetch", -5, kReadonly | kAsksCluster, "timeseries", "", Placement::kAllShards, handlers::TsFetch, "timeseries", "1.0.0", "O(S+M), S the series with the rarest label of the filter and M the samples in the range", "Internal: returns samples as bytes, for remote read of Prometheus.", "from:string to:string arg:string..."},
    {"ts._part", -4, kReadonly | kAdmin | kNoScript | kNoMulti, "", "", Placement::kAllShards, handlers::TsPart, "timeseries", "1.0.0", "O(S+M), S the series with the rarest label of the filter and M the samples in the range", "Internal: selects series in some slots of a cluster.", "slots:string invited:string command:string [arg:string]..."},
    {"ts._put", -4, kWrite | kDenyOom | kFollowsLinks, "timeseries", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::TsPut, "timeseries", "1.0.0", "O(N), N the samples", "Internal: adds samples from bytes, for remote write of Prometheus.", "key:key retention:string samples:string [label:block(name:string value:string)]..."},
    {"ts.add", -4, kWrite | kDenyOom | kFollowsLinks, "timeseries", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::TsAdd, "timeseries", "1.0.0", "O(1); O(N) when it closes or changes a bucket of N samples", "Adds a sample, and creates the series if it does not exist.", "key:key timestamp:string value:double [on-duplicate:string=ON_DUPLICATE] [retention:integer=RETENTION] [encoding:oneof(compressed:COMPRESSED|uncompressed:UNCOMPRESSED)=ENCODING] [size:integer=CHUNK_SIZE] [policy:string=DUPLICATE_POLICY] [ignore:block(time:integer=IGNORE value:double)] [labels:block(name:string value:string)=LABELS]..."},
    {"ts.alter", -2, kWrite | kDenyOom | kConstantTime, "timeseries", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::TsAlter, "timeseries", "1.0.0", "O(1)", "Changes the settings or labels of a series.", "key:key [retention:integer=RETENTION] [encoding:oneof(compressed:COMPRESSED|uncompressed:UNCOMPRESSED)=ENCODING] [size:integer=CHUNK_SIZE] [policy:string=DUPLICATE_POLICY] [ignore:block(time:integer=IGNORE value:double)] [labels:block(name:string value:string)=LABELS]..."},
    {"ts.create", -2, kWrite | kDenyOom | kFast | kConstantTime, "timeseries", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::TsCreate, "timeseries", "1.0.0", "O(1)", "Creates an empty series.", "key:key [retention:integer=RETENTION] [encoding:oneof(compressed:COMPRESSED|uncompressed:UNCOMPRESSED)=ENCODING] [size:integer=CHUNK_SIZE] [policy:string=DUPLICATE_POLICY] [ignore:block(time:integer=IGNORE value:double)] [labels:block(name:string value:string)=LABELS]..."},
    {"ts.createrule", -6, kWrite | kDenyOom | kFollowsLinks | kConstantTime, "timeseries", "idx:1>range:0:1:0(RW,ACCESS,UPDATE) ; idx:2>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::TsCreateRule, "timeseries", "1.0.0", "O(1)", "Makes a series compact its new samples into another.", "source:key destination:key#1 aggregator:string=AGGREGATION bucket:string [align:integer] [zone:string=TIMEZONE]"},
    {"ts.decrby", -3, kWrite | kDenyOom | kFollowsLinks, "timeseries", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::TsDecrBy, "timeseries", "1.0.0", "O(1); O(N) when it closes or changes a bucket of N samples", "Adds a sample with the newest value less a number.", "key:key subtrahend:double [timestamp:string=TIMESTAMP] [retention:integer=RETENTION] [encoding:oneof(compressed:COMPRESSED|uncompressed:UNCOMPRESSED)=ENCODING] [size:integer=CHUNK_SIZE] [policy:string=DUPLICATE_POLICY] [ignore:block(time:integer=IGNORE value:double)] [labels:block(name:string value:string)=LABELS]..."},
    {"ts.del", 4, kWrite | kFollowsLinks, "timeseries", "idx:1>range:0:1:0(RW,DELETE)", Placement::kKeys, handlers::TsDel, "timeseries", "1.0.0", "O(N), N the samples in the range", "Deletes the samples between two times.", "key:key from:string to:string"},
    {"ts.deleterule", 3, kWrite | kFast | kConstantTime, "timeseries", "idx:1>range:0:1:0(RW,UPDATE) ; idx:2>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::TsDeleteRule, "timeseries", "1.0.0", "O(1)", "Deletes a compaction rule.", "source:key destination:key#1"},
    {"ts.get", -2, kReadonly | kFast | kFollowsLinks, "timeseries", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TsGet, "timeseries", "1.0.0", "O(1); with LATEST O(N), N the samples of the open bucket", "Returns the newest sample.", "key:key [latest:LATEST]"},
    {"ts.incrby", -3, kWrite | kDenyOom | kFollowsLinks, "timeseries", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::TsIncrBy, "timeseries", "1.0.0", "O(1); O(N) when it closes or changes a bucket of N samples", "Adds a sample with the newest value plus a number.", "key:key addend:double [timestamp:string=TIMESTAMP] [retention:integer=RETENTION] [encoding:oneof(compressed:COMPRESSED|uncompressed:UNCOMPRESSED)=ENCODING] [size:integer=CHUNK_SIZE] [policy:string=DUPLICATE_POLICY] [ignore:block(time:integer=IGNORE value:double)] [labels:block(name:string value:string)=LABELS]..."},
    {"ts.info", -2, kReadonly | kFast | kFollowsLinks | kConstantTime, "timeseries", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TsInfo, "timeseries", "1.0.0", "O(1)", "Returns the size, settings, labels and rules of a series.", "key:key [debug:DEBUG]"},
    {"ts.madd", -4, kWrite | kDenyOom | kFollowsLinks, "timeseries", "idx:1>range:-1:3:0(RW,UPDATE)", Placement::kKeys, handlers::TsMAdd, "timeseries", "1.0.0", "O(N), N the samples", "Adds samples to existing series.", "sample:block(key:key timestamp:string value:double)..."},
    {"ts.mget", -3, kReadonly | kAsksCluster, "timeseries", "", Placement::kAllShards, handlers::TsMGet, "timeseries", "1.0.0", "O(S), S the series with the rarest label of the filter", "Returns the newest sample of each series that matches a filter.", "[latest:LATEST] [labels:oneof(withlabels:WITHLABELS|name:string=SELECTED_LABELS...)] matcher:string=FILTER..."},
    {"ts.mrange", -4, kReadonly | kAsksCluster, "timeseries", "", Placement::kAllShards, handlers::TsMRange, "timeseries", "1.0.0", "O(S+M), S the series with the rarest label of the filter and M the samples in the range", "Returns a range of each series that matches a filter.", "from:string to:string [latest:LATEST] [timestamp:integer=FILTER_BY_TS]... [values:block(min:double=FILTER_BY_VALUE max:double)] [count:integer=COUNT] [align:string=ALIGN] [aggregation:block(aggregators:string=AGGREGATION bucket:string [stamp:string=BUCKETTIMESTAMP] [zone:string=TIMEZONE] [empty:EMPTY])] [labels:oneof(withlabels:WITHLABELS|name:string=SELECTED_LABELS...)] matcher:string=FILTER... [groupby:block(label:string=GROUPBY reducer:string=REDUCE)] [excludeempty:EXCLUDEEMPTY]"},
    {"ts.mrevrange", -4, kReadonly | kAsksCluster, "timeseries", "", Placement::kAllShards, handlers::TsMRange, "timeseries", "1.0.0", "O(S+M), S the series with the rarest label of the filter and M the samples in the range", "Returns a range of each series that matches a filter, newest first.", "from:string to:string [latest:LATEST] [timestamp:integer=FILTER_BY_TS]... [values:block(min:double=FILTER_BY_VALUE max:double)] [count:integer=COUNT] [align:string=ALIGN] [aggregation:block(aggregators:string=AGGREGATION bucket:string [stamp:string=BUCKETTIMESTAMP] [zone:string=TIMEZONE] [empty:EMPTY])] [labels:oneof(withlabels:WITHLABELS|name:string=SELECTED_LABELS...)] matcher:string=FILTER... [groupby:block(label:string=GROUPBY reducer:string=REDUCE)] [excludeempty:EXCLUDEEMPTY]"},
    {"ts.nrange", -5, kReadonly | kFollowsLinks, "timeseries", "idx:1>keynum:0:1:1(RO,ACCESS)", Placement::kKeys, handlers::TsNRange, "timeseries", "1.0.0", "O(log(N)+M), N the samples of a series and M those in the range", "Returns a range of several series, joined by time.", "numkeys:integer key:key... from:string to:string [latest:LATEST] [timestamp:integer=FILTER_BY_TS]... [values:block(min:double=FILTER_BY_VALUE max:double)] [count:integer=COUNT] [align:string=ALIGN] [aggregation:block(aggregators:string=AGGREGATION... bucket:string [stamp:string=BUCKETTIMESTAMP] [zone:string=TIMEZONE] [empty:EMPTY])]"},
    {"ts.nrevrange", -5, kReadonly | kFollowsLinks, "timeseries", "idx:1>keynum:0:1:1(RO,ACCESS)", Placement::kKeys, handlers::TsNRevRange, "timeseries", "1.0.0", "O(log(N)+M), N the samples of a series and M those in the range", "Returns a range of several series, joined by time, newest first.", "numkeys:integer key:key... from:string to:string [latest:LATEST] [timestamp:integer=FILTER_BY_TS]... [values:block(min:double=FILTER_BY_VALUE max:double)] [count:integer=COUNT] [align:string=ALIGN] [aggregation:block(aggregators:string=AGGREGATION... bucket:string [stamp:string=BUCKETTIMESTAMP] [zone:string=TIMEZONE] [empty:EMPTY])]"},
    {"ts.queryindex", -2, kReadonly | kAsksCluster, "timeseries", "", Placement::kAllShards, handlers::TsQueryIndex, "timeseries", "1.0.0", "O(S), S the series with the rarest label of the filter", "Returns the keys of the series that match a filter.", "matcher:string..."},
    {"ts.querylabels", -2, kReadonly | kAsksCluster, "timeseries", "", Placement::kAllShards, handlers::TsQueryLabels, "timeseries", "1.0.0", "O(S), S the series with the rarest label of the filter", "Returns the names of labels, or the values of one.", "what:oneof(labels:LABELS|label:string=VALUES) [matcher:string=FILTER]..."},
    {"ts.range", -4, kReadonly | kFollowsLinks, "timeseries", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TsRange, "timeseries", "1.0.0", "O(log(N)+M), N the samples of a series and M those in the range", "Returns the samples between two times, or their aggregates.", "key:key from:string to:string [latest:LATEST] [timestamp:integer=FILTER_BY_TS]... [values:block(min:double=FILTER_BY_VALUE max:double)] [count:integer=COUNT] [align:string=ALIGN] [aggregation:block(aggregators:string=AGGREGATION bucket:string [stamp:string=BUCKETTIMESTAMP] [zone:string=TIMEZONE] [empty:EMPTY])]"},
    {"ts.read", -3, kReadonly | kBlocking | kRepliesAtTimeout, "timeseries", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TsRead, "timeseries", "1.0.0", "O(log(N)+M), N the samples of a series and M those in the range", "Returns the samples from a time on, and can wait for them.", "key:key timestamp:string [block:block(milliseconds:integer=BLOCK min-count:integer)] [max-count:integer=MAX_COUNT]"},
    {"ts.revrange", -4, kReadonly | kFollowsLinks, "timeseries", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::TsRevRange, "timeseries", "1.0.0", "O(log(N)+M), N the samples of a series and M those in the range", "Returns the samples between two times or their aggregates, newest first.", "key:key from:string to:string [latest:LATEST] [timestamp:integer=FILTER_BY_TS]... [values:block(min:double=FILTER_BY_VALUE max:double)] [count:integer=COUNT] [align:string=ALIGN] [aggregation:block(aggregators:string=AGGREGATION bucket:string [stamp:string=BUCKETTIMESTAMP] [zone:string=TIMEZONE] [empty:EMPTY])]"},
};
// clang-format on

inline constexpr const NamedType* kSeriesTypes[] = {&timeseries::kSeriesType};

inline constexpr InfoField kSeriesInfo[] = {
    {"core_metrics", "num_series", &ObjectSums::objects},
    {"core_metrics", "total_memory_bytes", &ObjectSums::bytes},
    {"core_metrics", "stored_samples", &ObjectSums::items},
    {"core_metrics", "sealed_chunks", &ObjectSums::parts},
};

// The version of RedisTimeSeries whose commands these are: 8.10.0.
inline constexpr Family kSeriesFamily = {.name = "timeseries",
                                         .commands = kSeriesRows,
                                         .types = kSeriesTypes,
                                         .module = "timeseries",
                                         .module_version = 81000,
                                         .info = kSeriesInfo,
                                         .forms = kSeriesForms,
                                         .words = kSeriesWords,
                                         .undrawn = kSeriesUndrawn};

}  // namespace norn
