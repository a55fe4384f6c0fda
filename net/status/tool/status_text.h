#pragma once
// A status in words and as JSON. The page shares its sentences and rows. Pure.

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>
#include "net/status/tool/cluster_status.h"

namespace norn::net::status {

// The figures of one node. Those that it has not reported are nullopt.
struct NodeRow {
  size_t node = 0;
  std::optional<size_t> shard = {};
  std::string_view role = {};
  std::string version = {};
  std::optional<bool> in_sync = {};  // nullopt: the shard has no in-sync set
  std::optional<int64_t> lag_bytes = {};
  std::optional<int64_t> memory_bytes = {};
  std::optional<int64_t> memory_max_bytes = {};
  std::optional<bool> value_compression = {};
  std::optional<int64_t> compression_saved_bytes = {};
  std::optional<int64_t> keys = {};
  std::optional<int64_t> clients = {};
  std::optional<int64_t> uptime_s = {};
  std::optional<int64_t> ops_per_second = {};
  std::optional<int64_t> snapshot_age_s = {};
  std::optional<int64_t> archive_lag_ms = {};
};

// Shard by shard, each primary first; then the nodes of no shard.
std::vector<NodeRow> NodeRows(const ClusterStatus& status);

// The first row has the titles. Columns that would be empty are left out.
using TextTable = std::vector<std::vector<std::string>>;
TextTable NodeTable(const ClusterStatus& status, std::span<const NodeRow> rows);

// What follows the verdict in the first line.
std::string Summary(const ClusterStatus& status);
// Returns what a failover and a restart can lose under the present settings.
std::vector<std::string> ExposureLines(const ClusterStatus& status);
// Returns a line for each node that keeps values on SSD.
std::vector<std::string> TierLines(const ClusterStatus& status);
std::vector<std::string> SurvivalLines(const ClusterStatus& status);
std::string FailoverLine(const ClusterStatus& status, const Failover& failover);
// Returns "90 s", "5 min", "23 h" or "3 d".
std::string AgeText(int64_t seconds);
std::string BytesText(int64_t bytes);
std::string SlotsText(const SlotSet& slots);
// Returns "2027-01-01 14:03:10 UTC".
std::string ClockText(int64_t unix_ms);

// About one screen, without control characters but the ends of lines.
std::string StatusText(const ClusterStatus& status);
// server/manual/tools.md has the schema (status_json.cc).
std::string StatusJson(const ClusterStatus& status);

}  // namespace norn::net::status
