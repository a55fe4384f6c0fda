#pragma once
// Counters of one executor. Plain numbers that only their executor writes; INFO gathers and sums copies.

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace norn {

// Latencies by power of two: bucket i counts calls of [2^i, 2^(i+1)) nanoseconds.
inline constexpr size_t kLatencyBuckets = 40;

struct CommandStats {
  uint64_t calls = 0;
  uint64_t nanos = 0;
  uint64_t rejected = 0;  // refused before the handler (arity, auth, memory ...)
  uint64_t failed = 0;    // the handler answered with an error
  std::array<uint32_t, kLatencyBuckets> latency = {};

  void Add(const CommandStats& other);
};

// Of `metrics-port`. "Writes" and "reads" are the requests of Prometheus.
struct HttpStats {
  uint64_t writes = 0;
  uint64_t written_samples = 0;
  uint64_t dropped_writes = 0;   // status 4xx
  uint64_t deferred_writes = 0;  // status 5xx
  uint64_t reads = 0;
  uint64_t read_samples = 0;
  uint64_t failed_reads = 0;
  uint64_t queued_requests = 0;
  uint64_t abandoned_requests = 0;    // their caller left
  uint64_t rejected_connections = 0;  // for lack of room
  uint64_t browser_requests = 0;      // refused
};

// Of `endpoint-port` and `endpoint-read-port`.
struct EndpointStats {
  uint64_t forwarded_commands = 0;  // sent to another node, also again
  uint64_t repeated_commands = 0;
  uint64_t unknown_outcomes = 0;  // -UNCOMMITTED after a lost stream
  uint64_t timeouts = 0;          // no node took the command
  uint64_t lost_links = 0;
  uint64_t lost_feeds = 0;
  uint64_t cache_drops = 0;  // clients that cache were told that all keys have changed
};

// Of activedefrag.
struct DefragStats {
  uint64_t hits = 0;  // blocks moved
  uint64_t misses = 0;
  uint64_t key_hits = 0;
  uint64_t key_misses = 0;
  uint64_t percent = 0;  // of the executor's time that the running pass may take; 0: none runs
};

struct ExecutorStats {
  std::vector<CommandStats> commands;      // by CommandSpec::id
  std::map<std::string, uint64_t> errors;  // by code; bounded (kErrorCodesMax)
  HttpStats http;
  EndpointStats endpoint;
  uint64_t commands_processed = 0;
  uint64_t connections_received = 0;
  uint64_t connections_rejected = 0;
  uint64_t connections_moved = 0;        // to another executor
  uint64_t request_batches = 0;          // in which the requests of several clients ran together
  uint64_t batched_requests = 0;         // in those batches
  uint64_t tls_handshakes_failed = 0;    // of clients
  uint64_t tls_certificates_denied = 0;  // that named no user who is on
  uint64_t net_input_bytes = 0;
  uint64_t net_output_bytes = 0;
  uint64_t unexpected_errors = 0;
  uint64_t total_errors = 0;
  uint64_t query_buffer_limit_disconnections = 0;
  uint64_t output_buffer_limit_disconnections = 0;
  uint64_t evicted_clients = 0;  // by maxmemory-clients
  uint64_t memory_budget_disconnections = 0;
  uint64_t memory_budget_waits = 0;
  uint64_t memory_budget_wait_us = 0;
  uint64_t requests_rejected_memory = 0;
  uint64_t oom_errors_of_caps = 0;  // of errors["OOM"], those that the cap of a key group caused
  // The most that the node's requests have held, as this executor saw it since its last round of housekeeping. Is not summed.
  uint64_t request_peak_bytes = 0;
  uint64_t reads_processed = 0;
  uint64_t args_read_in_place = 0;
  uint64_t writes_processed = 0;
  uint64_t multi_shard_commands = 0;  // that collected several tokens
  uint64_t serialized_scripts = 0;    // runs under the script lock (script_lock.h)
  uint64_t hot_copy_hits = 0;
  uint64_t hot_copy_bytes = 0;          // a gauge, set for INFO
  uint64_t repl_parallel_commands = 0;  // of the primary's stream
  uint64_t repl_throttled_us = 0;       // that writers have waited for a replica
  DefragStats defrag;
  // By CommandSpec::id: the calls that a cluster would refuse with CROSSSLOT (exec/admit/cross_slot.h).
  std::map<uint32_t, uint64_t> cross_slot;

  void Add(const ExecutorStats& other);
};

inline constexpr size_t kErrorCodesMax = 128;

}  // namespace norn
