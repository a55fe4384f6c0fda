#include "engine/node/client_memory.h"

#include <algorithm>
#include <cstdlib>
#include <numeric>

#include "engine/base/plant.h"
#include "engine/families/connection/client_filter.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/node/node.h"

namespace norn {
namespace {

constexpr uint64_t kLimitMin = 128 * 1024;
// An executor tells of its sum when that changed by this part of the limit.
constexpr uint64_t kStepsInLimit = 64;

struct Candidate {
  uint64_t bytes;
  ClientId id;
  uint32_t executor;
};

struct Found {
  uint64_t bytes = 0;  // of those that must stay, too
  std::vector<Candidate> candidates;
};

Found Look(ClientRegistry& clients, uint32_t executor) {
  Found found;
  for (const auto& [id, client] : clients) {
    client->RefreshSizes();
    const Session& session = client->session();
    if (session.client_class == ClientClass::kReplica || session.close_after_reply) continue;
    found.bytes += session.memory_bytes;
    if (session.no_evict && !NORN_PLANTED("evict-exempt")) continue;
    found.candidates.push_back({session.memory_bytes, session.id, executor});
  }
  return found;
}

}  // namespace

uint64_t ClientMemoryBytes(ClientRegistry& clients, ReplicaBuffers replicas) {
  const ClientCounts& counts = clients.Count();
  const bool all = replicas == ReplicaBuffers::kCount;
  return all ? counts.memory_bytes : counts.memory_bytes_without_replicas();
}

uint64_t ClientMemoryLimit(const config::Options& options) {
  const int64_t value = options.maxmemory_clients;
  if (value == 0 || (value < 0 && options.maxmemory == 0)) return UINT64_MAX;
  const uint64_t limit = value > 0 ? static_cast<uint64_t>(value)
                                   : options.maxmemory / 100 * static_cast<uint64_t>(-value);
  return std::max(limit, kLimitMin);
}

ClientMemory::ClientMemory(Node& node, size_t executors)
    : node_(node), shares_(executors), told_(executors) {}

void ClientMemory::Count(int64_t more_bytes) {
  env::Executor& executor = node_.env().executor();
  const size_t here = executor.Current();
  Share& share = shares_[here];
  share.bytes += more_bytes;
  const uint64_t limit = ClientMemoryLimit(node_.config().options);
  if (limit == UINT64_MAX) return;
  const auto step = static_cast<int64_t>(limit / kStepsInLimit / shares_.size());
  if (std::abs(share.bytes - share.told) <= step) return;
  share.told = share.bytes;
  PostCall(executor, 0, [this, here, bytes = share.bytes] {
    told_[here] = bytes;
    const auto sum = static_cast<uint64_t>(
        std::max<int64_t>(std::accumulate(told_.begin(), told_.end(), int64_t{0}), 0));
    // What was not told yet may be a step for each executor.
    const uint64_t limit_now = ClientMemoryLimit(node_.config().options);
    if (limit_now != UINT64_MAX && sum + limit_now / kStepsInLimit >= limit_now) Check();
  });
}

void ClientMemory::Check() {
  if (evicting_ || ClientMemoryLimit(node_.config().options) == UINT64_MAX) return;
  evicting_ = true;
  SpawnFiber(node_.env().executor(), [this] {
    Evict();
    evicting_ = false;
  });
}

void ClientMemory::Evict() {
  env::Executor& executor = node_.env().executor();
  std::vector<Found> parts(node_.executor_count());
  const NodeClients::InPlace in_place(node_.clients());
  OnEveryExecutor(executor, node_.executor_count(),
                  [&](uint32_t i) { parts[i] = Look(node_.clients().registry(i), i); });
  uint64_t bytes = 0;
  std::vector<Candidate> candidates;
  for (const Found& part : parts) {
    bytes += part.bytes;
    candidates.insert(candidates.end(), part.candidates.begin(), part.candidates.end());
  }
  const uint64_t limit = ClientMemoryLimit(node_.config().options);
  std::ranges::sort(candidates, [](const Candidate& a, const Candidate& b) {
    return a.bytes != b.bytes ? a.bytes > b.bytes : a.id < b.id;
  });
  size_t count = 0;
  while (bytes >= limit && count < candidates.size()) bytes -= candidates[count++].bytes;
  if (count == 0) return;
  candidates.resize(count);
  OnEveryExecutor(executor, node_.executor_count(), [&](uint32_t i) {
    ExecutorState& state = node_.state(i);
    for (const Candidate& candidate : candidates) {
      ClientHandle* const client =
          candidate.executor == i ? node_.clients().registry(i).Find(candidate.id) : nullptr;
      if (client == nullptr) continue;  // gone by itself meanwhile
      state.log.Notice("Evicting client: {}",
                       ClientLogLine(node_.clients().Describe(*client), state.options()));
      client->Kill(/*after_reply=*/false);
      ++state.stats.evicted_clients;
    }
  });
}

}  // namespace norn
