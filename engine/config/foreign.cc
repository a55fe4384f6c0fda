#include "engine/config/foreign.h"

#include <fmt/format.h>

namespace norn::config {
namespace {

struct ForeignRow {
  std::string_view name;  // a '-' or '.' at the end: every name that begins so
  // Empty: any value is passed over. Else what norn does not do, for any value but `harmless`.
  std::string_view promise = {};
  std::string_view harmless = {};
  bool silent = false;
};

// clang-format off
constexpr ForeignRow kForeign[] = {
    // Once options, and without effect since Redis 7 or Valkey 8.
    {.name = "io-threads-do-reads", .silent = true},
    {.name = "list-max-ziplist-entries", .silent = true},
    {.name = "list-max-ziplist-value", .silent = true},
    {.name = "lua-replicate-commands", .silent = true},
    {.name = "gopher-enabled"},
    // Release candidates of Valkey 9.2
    {.name = "bgsave-default-method"},
    // Redis 8
    {.name = "preload-file", .promise = "norn loads no data but that of dbfilename and the append-only log"},
    {.name = "replica-full-sync-buffer-limit", .promise = "norn limits that buffer by the hard limit of client-output-buffer-limit replica; set that, and 0 here", .harmless = "0"},
    {.name = "tls-expected-peer-name", .promise = "norn does not check the names in certificates of other nodes"},
    {.name = "aof-load-corrupt-tail-max-size"},
    {.name = "array-slice-size"},
    {.name = "array-sparse-kmax"},
    {.name = "array-sparse-kmin"},
    {.name = "backup-sealed-ttl"},
    {.name = "backupdirname"},
    {.name = "cluster-compatibility-sample-ratio"},
    {.name = "cluster-slot-migration-handoff-max-lag-bytes"},
    {.name = "cluster-slot-migration-max-archived-tasks"},
    {.name = "cluster-slot-migration-sync-buffer-drain-timeout"},
    {.name = "cluster-slot-migration-write-pause-timeout"},
    {.name = "hash-max-template-entries"},
    {.name = "hash-min-template-entries"},
    {.name = "hash-rdb-load-"},
    {.name = "key-memory-histograms"},
    {.name = "lazyexpire-nested-arbitrary-keys"},
    {.name = "lookahead"},
    {.name = "repl-rdb-channel"},
    {.name = "slowlog-entry-max-argc"},
    {.name = "slowlog-entry-max-string-len"},
    // Redis 8's built-in modules
    {.name = "bf-"},
    {.name = "cf-"},
    {.name = "search-"},
    {.name = "ts-"},
    {.name = "vset-"},
    // valkey-search, which some builds have without a loadmodule line
    {.name = "search."},
};
// clang-format on

const ForeignRow* Find(std::string_view name) {
  for (const ForeignRow& row : kForeign) {
    const bool is_prefix = row.name.back() == '-' || row.name.back() == '.';
    if (is_prefix ? name.starts_with(row.name) : name == row.name) return &row;
  }
  return nullptr;
}

}  // namespace

std::optional<ForeignVerdict> JudgeForeign(std::string_view name, std::string_view value) {
  const ForeignRow* row = Find(name);
  if (row == nullptr) return std::nullopt;
  if (row->silent) return ForeignVerdict{};
  if (row->promise.empty()) return ForeignVerdict{.refusal = {}, .remark = "has no effect here"};
  if (value == row->harmless) return ForeignVerdict{};
  return ForeignVerdict{.refusal = fmt::format("This server cannot do that: {}", row->promise),
                        .remark = {}};
}

bool IsForeign(std::string_view name) { return Find(name) != nullptr; }

bool IsTimeSeriesModule(std::string_view path) {
  return path.substr(path.rfind('/') + 1).find("timeseries") != std::string_view::npos;
}

bool IsOfModule(std::string_view name) {
  const size_t dot = name.find('.');
  return dot != std::string_view::npos && dot > 0 && dot + 1 < name.size();
}

}  // namespace norn::config
