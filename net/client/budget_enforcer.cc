#include "net/client/budget_enforcer.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "engine/base/cover.h"
#include "engine/config/budget_plan.h"
#include "engine/families/connection/client_filter.h"
#include "engine/fiber/spawn.h"
#include "engine/shard/budget/memory_budget.h"
#include "engine/shard/gather.h"

namespace norn::net {
namespace {

// Resident memory is read again before it could reach the limit at this rate.
constexpr uint64_t kGrowthBytesPerMs = 1 << 20;
constexpr uint64_t kResidentPeriodMinMs = 5;
constexpr uint64_t kResidentPeriodMaxMs = 1000;
// Half of it is for the program, its stacks and the allocator, which do not shrink with the limit.
constexpr uint64_t kRoomBytesMin = uint64_t{48} << 20;
constexpr Duration kReliefPause = Duration::Millis(1);
constexpr Duration kExhaustedLinePeriod = Duration::Seconds(10);

struct BufferOwner {
  uint64_t bytes = 0;
  const HeldBuffer* held = nullptr;  // null: a client
  ClientId client = {};
  uint32_t executor = 0;
};

std::vector<BufferOwner> ClientsOf(Node& node, uint32_t executor) {
  std::vector<BufferOwner> owners;
  for (const auto& [id, client] : node.clients().registry(executor)) {
    const uint64_t bytes = client->ReleasableBytes();
    if (bytes != 0)
      owners.push_back({.bytes = bytes, .client = ClientId{id}, .executor = executor});
  }
  RefreshBudget(node.state(executor));
  return owners;
}

// Keeps in `owners` only the largest ones, which must be disconnected for the others to fit.
void KeepVictims(std::vector<BufferOwner>& owners, uint64_t allowance_bytes) {
  uint64_t bytes = 0;
  for (const BufferOwner& owner : owners) bytes += owner.bytes;
  std::ranges::stable_sort(owners, std::greater(), &BufferOwner::bytes);
  size_t count = 0;
  while (bytes > allowance_bytes) bytes -= owners[count++].bytes;
  owners.resize(count);
}

void EvictClient(Node& node, const BufferOwner& victim) {
  ClientHandle* const client = node.clients().registry(victim.executor).Find(victim.client);
  // It may have read its replies meanwhile.
  if (client == nullptr || client->ReleasableBytes() <= victim.bytes / 2) return;
  client->CloseForBudget();
}

}  // namespace

BudgetEnforcer::BudgetEnforcer(Node& node, PrimaryStream& stream) : node_(node), stream_(stream) {}

void BudgetEnforcer::Start() {
  account().recount = [this] { Recount(); };
  account().on_shortage = [this] { OnShortage(); };
  node_.journal().Listen(this);
  env::Allocator* const allocator = env::Allocator::Of(node_.env());
  if (allocator == nullptr || allocator->ResidentBytes() == 0) return;
  SpawnFiber(node_.env().executor(), [this, allocator] { WatchResidentMemory(*allocator); });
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
  return held;
}

void BudgetEnforcer::Recount() {
  uint64_t peer_bytes = 0;
  for (const HeldBuffer& held : ListHeld()) {
    if (held.kind == BufferKind::kPeers) peer_bytes += held.bytes;
  }
  const Backlog& backlog = stream_.backlog();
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
  if (config::HasTightBudget(options)) {
    state().log.Notice(
        "Memory budget: {} bytes for buffers, of which {} for the replication backlog (limit {}, "
        "maxmemory {})",
        budget, backlog, config::MemoryLimit(options), options.maxmemory);
  }
  if (backlog <= budget / 4 * 3) return;
  state().log.Warning(
      "repl-backlog-size ({}) leaves too little of the memory budget ({}) for other buffers: the "
      "process may exceed its memory limit. Lower it or maxmemory.",
      backlog, budget);
}

// ---- a shortage ----

void BudgetEnforcer::OnShortage() {
  if (std::exchange(relieving_, true)) return;
  SpawnFiber(node_.env().executor(), [this] {
    // What was released takes a moment to be freed.
    for (RefreshBudget(state()); state().budget.is_short(); RefreshBudget(state())) {
      Relieve();
      node_.env().executor().Park(node_.env().clock().Now() + kReliefPause);
    }
    relieving_ = false;
  });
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
  for (const HeldBuffer& buffer : held) owners.push_back({.bytes = buffer.bytes, .held = &buffer});
  for (const auto& part : clients) owners.insert(owners.end(), part.begin(), part.end());
  KeepVictims(owners, state().budget.allowance_bytes);
  for (const BufferOwner& victim : owners) {
    const std::string reader = victim.held == nullptr ? "" : victim.held->release();
    if (reader.empty()) continue;
    NORN_COVER("budget_drops_peer");
    ++state().stats.memory_budget_disconnections;
    state().log.Warning(
        "The memory budget is short: disconnecting {}, which holds {} of the {} bytes allowed",
        reader, victim.bytes, state().budget.allowance_bytes);
  }
  std::erase_if(owners, [](const BufferOwner& victim) { return victim.held != nullptr; });
  if (owners.empty()) return;
  OnEveryExecutor(executor, node_.executor_count(), [&](uint32_t i) {
    for (const BufferOwner& victim : owners) {
      if (victim.executor == i) EvictClient(node_, victim);
    }
  });
}

// ---- resident memory ----

void BudgetEnforcer::WatchResidentMemory(env::Allocator& allocator) {
  for (;;) {
    WarnOfTooLittleRoom();
    const Duration period = CheckResidentMemory(allocator);
    node_.env().executor().Park(node_.env().clock().Now() + period);
  }
}

void BudgetEnforcer::WarnOfTooLittleRoom() {
  const config::Options& options = state().options();
  const bool applies = options.maxmemory != 0 && !options.cluster_witness;
  const uint64_t limit = std::max(config::MemoryLimit(options), options.maxmemory);
  const uint64_t room = applies ? limit - options.maxmemory : UINT64_MAX;
  if (std::exchange(checked_room_bytes_, room) == room || room >= kRoomBytesMin) return;
  state().log.Warning(
      "Only {} bytes lie between maxmemory and the memory limit: under heavy load the process "
      "may exceed the limit. Leave at least {} MiB, by a lower maxmemory or a higher limit.",
      room, kRoomBytesMin >> 20);
}

// Fragmentation can take more than the reserve for a while, as when large values replace small ones.
Duration BudgetEnforcer::CheckResidentMemory(env::Allocator& allocator) {
  const config::Options& options = state().options();
  env::Executor& executor = node_.env().executor();
  const uint64_t budget = config::BufferBudget(options);
  const uint64_t bytes_max = config::ResidentBytesMax(options);
  const uint64_t high_bytes = bytes_max - budget / 4;
  uint64_t resident = budget == 0 ? 0 : allocator.ResidentBytes();
  if (resident > options.maxmemory + budget) {  // the allocator keeps freed pages for a second
    allocator.ReleaseFreedPages();
    resident = allocator.ResidentBytes();
  }
  const uint64_t before = account().sum(BufferKind::kOverhead).Load(executor);
  uint64_t overhead = 0;
  if (resident > options.maxmemory) {
    const uint64_t expected = state().memory->NodeBytes(executor) + BufferBytes(state()) - before +
                              (high_bytes - options.maxmemory - budget);
    overhead = resident - std::min(resident, expected);
  }
  SetBuffer(state(), BufferKind::kOverhead, overhead);
  const bool exhausted = resident > bytes_max;
  if (std::exchange(exhausted_, exhausted) != exhausted) {
    account().exhausted.Add(executor, exhausted ? 1 : -1);
    for (uint32_t i = 0; i < node_.executor_count(); ++i) {
      PostCall(executor, i, [this, i] { RefreshBudget(node_.state(i)); });
    }
  }
  if (const Instant now = node_.env().clock().Now(); exhausted && now >= next_exhausted_line_) {
    next_exhausted_line_ = now + kExhaustedLinePeriod;
    state().log.Warning(
        "Resident memory ({} bytes) is close to the limit ({}): commands that need memory are "
        "refused until it falls",
        resident, config::MemoryLimit(options));
  }
  const uint64_t period_ms = (bytes_max - std::min(bytes_max, resident)) / kGrowthBytesPerMs;
  return Duration::Millis(
      static_cast<int64_t>(std::clamp(period_ms, kResidentPeriodMinMs, kResidentPeriodMaxMs)));
}

}  // namespace norn::net
