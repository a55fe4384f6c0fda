#pragma once
// THE list of families: a new one adds its line here, and every path through the server knows its commands and types.

#include "engine/families/acl/acl_rows.h"
#include "engine/families/bitmaps/bitmap_rows.h"
#include "engine/families/bloom/bloom_rows.h"
#include "engine/families/cluster/cluster_rows.h"
#include "engine/families/connection/connection_rows.h"
#include "engine/families/countmin/count_min_rows.h"
#include "engine/families/cuckoo/cuckoo_rows.h"
#include "engine/families/geo/geo_rows.h"
#include "engine/families/hashes/hash_rows.h"
#include "engine/families/hyperloglog/hyperloglog_rows.h"
#include "engine/families/json/json_rows.h"
#include "engine/families/keys/key_rows.h"
#include "engine/families/lists/list_rows.h"
#include "engine/families/pubsub/pubsub_rows.h"
#include "engine/families/scripting/scripting_rows.h"
#include "engine/families/search/search_rows.h"
#include "engine/families/server/server_rows.h"
#include "engine/families/sets/set_rows.h"
#include "engine/families/sort/sort_rows.h"
#include "engine/families/streams/stream_rows.h"
#include "engine/families/strings/string_rows.h"
#include "engine/families/tdigest/t_digest_rows.h"
#include "engine/families/timeseries/series_rows.h"
#include "engine/families/topk/top_k_rows.h"
#include "engine/families/transactions/transaction_rows.h"
#include "engine/families/whole/whole_rows.h"
#include "engine/families/zsets/zset_rows.h"

#ifdef NORN_EXAMPLE
#include "engine/families/example/counter_rows.h"
#endif

namespace norn {

inline constexpr const Family* kFamilies[] = {
    &kAclFamily,      &kBitmapFamily,  &kBloomFamily, &kClusterFamily,     &kConnectionFamily,
    &kCountMinFamily, &kCuckooFamily,  &kGeoFamily,   &kHashFamily,        &kHyperLogLogFamily,
    &kJsonFamily,     &kKeyFamily,     &kListFamily,  &kPubSubFamily,      &kScriptingFamily,
    &kSearchFamily,   &kServerFamily,  &kSetFamily,   &kSortFamily,        &kStreamFamily,
    &kStringFamily,   &kTDigestFamily, &kTopKFamily,  &kTransactionFamily, &kZsetFamily,
    &kSeriesFamily,   &kWholeFamily,
#ifdef NORN_EXAMPLE
    &kCounterFamily,
#endif
};

}  // namespace norn
