#include "net/client/budget_enforcer.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "engine/base/cover.h"
#include "engine/config/budget_plan.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/families/connection/client_filter.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"

namespace norn::net {
namespace {

constexpr Duration kReliefPause = Duration::Millis(1);
// The interval between two scans of all clients, unless memory is critically short.
constexpr Duration kClientScanPeriod = Duration::Millis(50);
// A client counts as stalled after this long without progress. The shorter time applies while other
// clients wait for memory.
constexpr Duration kClientPatience = Duration::Seconds(3);
constexpr Duration kClientPatienceUnderPressure = Duration::Millis(500);

struct BufferOwner {
  uint64_t bytes = 0;
  const HeldBuffer* held = nullptr;  // null if the owner is a client
  ClientId client = {};
  uint32_t executor = 0;
  bool stalled = false;
};

std::vector<BufferOwner> ClientsOf(Node& node, uint32_t executor) {
  std::vector<BufferOwner> owners;
  const bool is_urgent = IsCongested(node.state(executor).budget);
  const Duration patience = is_urgent ? kClientPatienceUnderPressure : kClientPatience;
  for (const auto& [id, client] : node.clients().registry(executor)) {
    const uint64_t bytes = client->ReleasableBytes();
    if (bytes == 0) continue;
    owners.push_back({.bytes = bytes,
                      .client = ClientId{id},
                      .executor = executor,
                      .stalled = client->StalledFor() >= patience});
  }
  RefreshBudget(node.state(executor));
  return owners;
}

// Returns true if buffers of `bytes` in total require that stalled holders are disconnected.
bool HoldTooMuch(uint64_t bytes, const BudgetView& budget) {
  return bytes > budget.allowance_bytes / (IsCongested(budget) ? 2 : 1);
}

// Reduces `owners` to those that must be disconnected so that the other owners' buffers fit.
void KeepVictims(std::vector<BufferOwner>& owners, const BudgetView& budget) {
  uint64_t bytes = 0;
  for (const BufferOwner& owner : owners) bytes += owner.bytes;
  std::ranges::stable_sort(owners, std::greater(), [](const BufferOwner& owner) {
    return std::pair(owner.stalled, owner.bytes);
  });
  // The sums count a shared value once for each of its readers. So only a few owners that make
  // progress are disconnected before the process is measured again.
  uint64_t others_bytes_max = budget.is_critical() ? budget.budget_bytes / 4 : 0;
  size_t count = 0;
  const auto must_go = [&](const BufferOwner& owner) {
    if (owner.stalled) return true;
    // A peer is spared until memory is exhausted. Its buffer does not grow while writes wait, and
    // its full sync would begin again.
    const bool is_worth_it =
        budget.exhausted || (owner.held == nullptr && owner.bytes > budget.budget_bytes / 16);
    return is_worth_it && others_bytes_max > 0 && bytes > budget.allowance_bytes;
  };
  for (; HoldTooMuch(bytes, budget) && must_go(owners[count]); ++count) {
    bytes -= owners[count].bytes;
    others_bytes_max = SaturatingSub(others_bytes_max, owners[count].bytes);
  }
  owners.resize(count);
}

void EvictClient(Node& node, const BufferOwner& victim) {
  ClientHandle* const client = node.clients().registry(victim.executor).Find(victim.client);
  // The client may have read its replies since it was counted.
  if (client == nullptr || client->ReleasableBytes() <= victim.bytes / 2) return;
  client->CloseForBudget();
}

}  // namespace

BudgetEnforcer::BudgetEnforcer(Node& node, PrimaryStream& stream)
    : node_(node), stream_(stream), watcher_(node) {}

void BudgetEnforcer::Start() {
  account().recount = [this] { Recount(); };
  account().on_shortage = [this] { OnShortage(); };
  node_.journal().Listen(this);
  watcher_.Start();
}

// ---- counting ----

void BudgetEnforcer::OnEffects(DbIndex /*db*/, std::string_view resp) {
  uncounted_effect_bytes_ += resp.size();
  if (uncounted_effect_bytes_ < state().budget.step_bytes) return;
  uncounted_effect_bytes_ = 0;
  RefreshBudget(state());
}

std::vector<HeldBuffer> BudgetEnforcer::ListHeld() {
  std::vector<HeldBuffer> held;
  for (const auto& holder : account().holders) holder(&held);
  progress_.Update(held, state().budget.budget_bytes, Now());
  return held;
}

void BudgetEnforcer::Recount() {
  uint64_t peer_bytes = 0;
  const Backlog& backlog = stream_.backlog();
  const PeerRoom room{.backlog_bytes = backlog.limit_bytes(),
                      .beyond_bytes = state().budget.allowance_bytes / 2};
  bool peer_is_behind = false;
  bool snapshot_is_stalled = false;
  for (const HeldBuffer& held : ListHeld()) {
    if (held.kind == BufferKind::kPeers) peer_bytes += held.bytes;
    const bool is_stalled = progress_.IsStalled(held, Now());
    snapshot_is_stalled |= held.kind == BufferKind::kSentSnapshot && is_stalled;
    if (held.kind != BufferKind::kPeers || !held.slows_writes || is_stalled) continue;
    peer_is_behind |= HasFilled(held, room);
  }
  SetBudgetFlag(state(), BudgetFlag::kSnapshotStalled, snapshot_is_stalled);
  if (SetBudgetFlag(state(), BudgetFlag::kPeerIsBehind, peer_is_behind) && peer_is_behind) {
    NORN_COVER("budget_paces_for_peer");
    RefreshBudgetEverywhere(node_);
  }
  SetBuffer(state(), BufferKind::kPeers, peer_bytes);
  const size_t backlog_bytes_max = std::max(backlog.limit_bytes(), backlog.retained_bytes_max());
  SetBuffer(state(), BufferKind::kBacklog, std::min(backlog.size(), backlog_bytes_max));
  SetBuffer(state(), BufferKind::kLog, node_.replication_host().log().held_bytes());
  LogPlan();
}

void BudgetEnforcer::LogPlan() {
  const config::Options& options = state().options();
  const uint64_t budget = config::BufferBudget(options);
  const auto backlog = static_cast<uint64_t>(options.repl_backlog_size);
  if (budget == logged_budget_bytes_ && backlog == logged_backlog_bytes_) return;
  logged_budget_bytes_ = budget;
  logged_backlog_bytes_ = backlog;
  if (budget == 0) return;
  watcher_.Start();
  if (options.maxmemory == 0) {
    state().log.Notice("maxmemory is not set: writes are refused from {} bytes of data (limit {})",
                       config::DataCapacity(options), config::MemoryLimit(options));
  } else if (config::HasTightBudget(options)) {
    state().log.Notice(
        "Memory budget: {} bytes for buffers, of which {} for the replication backlog (limit {}, "
        "maxmemory {})",
        budget, backlog, config::MemoryLimit(options), options.maxmemory);
  }
  if (backlog <= budget / 4 * 3) return;
  state().log.Warning(
      "repl-backlog-size ({}) leaves too little of the memory budget ({}) for other buffers: "
      "the data may not reach maxmemory. Lower it or maxmemory.",
      backlog, budget);
}

// ---- a shortage ----

void BudgetEnforcer::OnShortage() {
  if (std::exchange(relieving_, true)) return;
  SpawnFiber(node_.env().executor(), [this] {
    for (Instant next_scan = Now(); NeedsRelief();) {
      const BudgetView& budget = state().budget;
      if (budget.is_critical() || Now() >= next_scan) {
        if (HoldTooMuch(budget.held_bytes, budget)) Relieve();
        DropBlockingReaders();
        next_scan = Now() + kClientScanPeriod;
      }
      // The memory of a disconnected holder takes a moment to be freed.
      const bool is_idle = !budget.is_short() && !budget.writes_wait;
      node_.env().executor().Park(Now() + (is_idle ? kClientScanPeriod : kReliefPause));
    }
    relieving_ = false;
  });
}

bool BudgetEnforcer::NeedsRelief() {
  RefreshBudget(state());
  const BudgetView& budget = state().budget;
  return HoldTooMuch(budget.held_bytes, budget) || budget.writes_wait || budget.exhausted ||
         account().blocked_writers.Load(node_.env().executor()) != 0;
}

void BudgetEnforcer::DropBlockingReaders() {
  const bool blocks_writers = account().blocked_writers.Load(node_.env().executor()) != 0;
  if (!blocks_writers && !state().budget.exhausted) return;
  for (const HeldBuffer& held : ListHeld()) {
    // On a replica the blocked writer is the replication stream, and the primary's clients may be
    // waiting for its acknowledgements.
    const bool blocks_stream = blocks_writers && state().condition.replica;
    if (held.holds_values && (blocks_stream || progress_.IsStalled(held, Now()))) Drop(held);
  }
}

void BudgetEnforcer::Drop(const HeldBuffer& held) {
  const std::string reader = held.release();
  if (reader.empty()) return;
  NORN_COVER("budget_drops_peer");
  ++state().stats.memory_budget_disconnections;
  state().log.Warning(
      "The memory budget is short: disconnecting {}, which holds {} of the {} bytes allowed{}",
      reader, held.bytes, state().budget.allowance_bytes,
      progress_.IsStalled(held, Now()) ? " and makes no progress" : "");
  if (held.holds_values || held.full_sync) progress_.NoteDropped(Now());
}

void BudgetEnforcer::Relieve() {
  env::Executor& executor = node_.env().executor();
  std::vector<std::vector<BufferOwner>> clients(node_.executor_count());
  const NodeClients::InPlace in_place(node_.clients());
  OnEveryExecutor(executor, node_.executor_count(),
                  [&](uint32_t i) { clients[i] = ClientsOf(node_, i); });
  RefreshBudget(state());
  const std::vector<HeldBuffer> held = ListHeld();
  std::vector<BufferOwner> owners;
  owners.reserve(held.size());
  for (const HeldBuffer& buffer : held) {
    if (buffer.bytes < state().budget.budget_bytes / 16) continue;  // not worth another full sync
    // A reader that no write waits for goes as early as a stalled one.
    const bool stalled = !buffer.slows_writes || progress_.IsStalled(buffer, Now());
    owners.push_back({.bytes = buffer.bytes, .held = &buffer, .stalled = stalled});
  }
  for (const auto& part : clients) owners.insert(owners.end(), part.begin(), part.end());
  KeepVictims(owners, state().budget);
  for (const BufferOwner& victim : owners) {
    if (victim.held != nullptr) Drop(*victim.held);
  }
  std::erase_if(owners, [](const BufferOwner& victim) { return victim.held != nullptr; });
  if (owners.empty()) return;
  OnEveryExecutor(executor, node_.executor_count(), [&](uint32_t i) {
    for (const BufferOwner& victim : owners) {
      if (victim.executor == i) EvictClient(node_, victim);
    }
  });
}

}  // namespace norn::net
