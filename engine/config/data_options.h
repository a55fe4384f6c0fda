#pragma once
// The part of Options that commands on keys read. table.cc has the names and the defaults.
//
// The types and their commands see only this part, so that another option does not compile them again.

#include <cstdint>
#include <string>

#include "engine/config/option_values.h"

namespace norn::config {

struct DataOptions {
  bool operator==(const DataOptions&) const = default;

  // Keys
  int64_t active_expire_effort = 0;
  bool activerehashing = false;
  bool lazyfree_lazy_eviction = false;
  bool lazyfree_lazy_expire = false;
  bool lazyfree_lazy_server_del = false;
  bool lazyfree_lazy_user_del = false;
  bool lazyfree_lazy_user_flush = false;
  bool import_mode = false;
  std::string hash_seed;
  int64_t databases = 0;
  int64_t proto_max_bulk_len = 0;

  // Encodings
  int64_t hash_max_listpack_entries = 0;
  int64_t hash_max_listpack_value = 0;
  int64_t list_max_listpack_size = 0;
  int64_t list_compress_depth = 0;
  int64_t set_max_intset_entries = 0;
  int64_t set_max_listpack_entries = 0;
  int64_t set_max_listpack_value = 0;
  int64_t zset_max_listpack_entries = 0;
  int64_t zset_max_listpack_value = 0;
  int64_t hll_sparse_max_bytes = 0;
  int64_t stream_node_max_bytes = 0;
  int64_t stream_node_max_entries = 0;
  int64_t stream_idmp_duration = 0;
  int64_t stream_idmp_maxsize = 0;
  int64_t json_max_document_size = 0;
  int64_t json_max_path_limit = 0;

  // Memory
  uint64_t maxmemory = 0;         // bytes; 0: no limit
  int64_t maxmemory_request = 0;  // bytes
  MaxmemoryPolicy maxmemory_policy{};
  int64_t lfu_log_factor = 0;
  int64_t lfu_decay_time = 0;  // minutes

  // DUMP and RESTORE
  Compression rdbcompression{};
  int64_t rdb_write_version = 0;
  RdbVersionCheck rdb_version_check{};

  // The kind of node
  bool cluster_enabled = false;
  bool cluster_single_shard = false;
  bool cluster_witness = false;
  bool endpoint_only = false;
  int64_t target_sync_replicas = 0;  // -1: all that are eligible

  // Bloom
  int64_t bf_bloom_capacity = 0;
  int64_t bf_bloom_expansion = 0;  // 0: new filters do not grow
  std::string bf_bloom_fp_rate;    // a number; printed as it was given
  std::string bf_bloom_tightening_ratio;
  int64_t bf_bloom_memory_usage_limit = 0;
  bool bf_bloom_use_random_seed = false;
  bool bf_bloom_redis_format = false;
  bool bf_bloom_defrag_enabled = false;

  // Search
  int64_t search_default_dialect = 0;  // 0: by the client's library
  int64_t search_default_timeout_ms = 0;
  bool search_enable_partial_results = false;
  int64_t search_max_indexes = 0;
  int64_t search_max_vector_knn = 0;
  int64_t search_max_results = 0;
  int64_t search_query_string_bytes = 0;
  ModuleReplies module_replies{};
};

// That part of Defaults().
const DataOptions& DataDefaults();

// Tells whether keys are kept by slot, and a command must keep to one: in a cluster that may have several shards.
inline bool HasSlotRules(const DataOptions& options) {
  return options.cluster_enabled && !options.cluster_single_shard;
}

}  // namespace norn::config
