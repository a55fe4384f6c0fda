#include "scenarios/testbed/nodes/memory_limit.h"

#include <fmt/format.h>

#include <cstdint>

#include "engine/fiber/spawn.h"
#include "engine/node/storage/staged_dataset.h"
#include "net/migration/slot_migration.h"
#include "net/node_host.h"

namespace norn::scenarios {
namespace {

constexpr Duration kMemoryCheckPeriod = Duration::Millis(10);
constexpr int kKilledExitCode = 137;

struct HeldMemory {
  uint64_t data = 0;
  uint64_t full_sync = 0;
  uint64_t clients = 0;
  uint64_t stream = 0;
  uint64_t log = 0;
  uint64_t snapshot = 0;
  uint64_t migrations = 0;

  uint64_t total() const {
    return data + full_sync + clients + stream + log + snapshot + migrations;
  }
};

HeldMemory MeasureMemory(net::NodeHost& host) {
  Node& node = host.node();
  HeldMemory held;
  held.data = DataBytesOf(node.state(0));
  if (const StagedDataset* staged = node.replication_host().staged()) {
    held.full_sync = staged->UsedBytes();
  }
  for (uint32_t i = 0; i < node.executor_count(); ++i) {
    for (const auto& [id, client] : node.clients().registry(i)) {
      client->RefreshSizes();
      const Session& session = client->session();
      held.clients += session.query_buffer_bytes + session.output_pending_bytes +
                      session.transaction.queued_bytes;
    }
  }
  held.stream = host.replication().stream().backlog().memory_bytes();
  held.log = node.replication_host().log().held_bytes();
  held.snapshot = node.snapshots().BufferedBytesAtRest();
  if (host.cluster() == nullptr) return held;
  for (const auto& job : host.cluster()->migrations().exports().all()) {
    held.migrations += job->queue.CommandBytes();
  }
  return held;
}

}  // namespace

void EnforceMemoryLimit(env::Env& env, net::NodeHost& host) {
  const uint64_t limit = host.node().state(0).options().memory_limit;
  if (limit == 0) return;
  SpawnFiber(env.executor(), [&env, &host, limit] {
    HeldMemory held;
    while (held.total() <= limit) {
      env.executor().Park(env.clock().Now() + kMemoryCheckPeriod);
      held = MeasureMemory(host);
    }
    env.Log(
        env::LogLevel::kWarning,
        fmt::format("Killed for memory: {} bytes exceed memory-limit {} (data {}, full sync {}, "
                    "clients {}, replication {}, log {}, snapshot {}, migrations {})",
                    held.total(), limit, held.data, held.full_sync, held.clients, held.stream,
                    held.log, held.snapshot, held.migrations));
    env.Exit(kKilledExitCode);
  });
}

}  // namespace norn::scenarios
