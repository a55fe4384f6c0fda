#include "net/cluster/startup_rules.h"

#include <algorithm>

#include "engine/base/plant.h"
#include "engine/cluster/file/norn_memory.h"
#include "engine/cluster/member/shard_recovery.h"

namespace norn::net {
namespace {

// Since a node was missed: an election, with a margin.
constexpr Duration kReplacedWithin = Duration::Seconds(2);

}  // namespace

const cluster::NodeLine* FirstPrimaryOf(const cluster::NodesFile& file) {
  const cluster::NodeId& primary = file.Myself().replica_of;
  if (primary.empty()) return nullptr;
  for (const cluster::NodeLine& line : file.nodes) {
    const bool has_address = (line.flags & cluster::node_flag::kNoAddress) == 0 && !line.ip.empty();
    if (line.id == primary && has_address) return &line;
  }
  return nullptr;
}

bool PeersKnowLoading(const cluster::NodesFile& file) {
  const cluster::NornMemory memory =
      cluster::ParseNornMemory(file.norn).value_or(cluster::NornMemory());
  const auto is_norn = [&](const cluster::NodeLine& line) {
    return memory.norn_nodes.contains(line.id);
  };
  return std::ranges::all_of(file.nodes, is_norn);
}

// B50: a primary that comes back before any node missed it, and without its data, would have its replicas copy that. Its process is
// missed at once where all are norn nodes (their connections are refused), and after the timeout elsewhere. Staying away is the
// quickest way to be replaced, and the only one among Valkey nodes. engine/cluster/member/shard_recovery.h says what is safe after that.
std::optional<TimeOffBus> TimeOffBusOf(const cluster::NodesFile& file, const TermHistory& loaded,
                                       Duration node_timeout) {
  if (NORN_PLANTED("B50-cluster")) return std::nullopt;
  const cluster::NodeLine& mine = file.Myself();
  if (!mine.replica_of.empty() || (mine.slots.empty() && mine.open_slots.empty()))
    return std::nullopt;
  // A file that no norn node wrote is that of a cluster that begins, and has no data.
  if (!cluster::IsOfEarlierLife(file) || loaded.shard() == mine.shard_id.view())
    return std::nullopt;
  const cluster::NornMemory memory =
      cluster::ParseNornMemory(file.norn).value_or(cluster::NornMemory());
  size_t replicas = 0;
  bool all_norn = true;
  for (const cluster::NodeLine& line : file.nodes) {
    replicas += line.replica_of == mine.id;
    all_norn &= &line == &mine || memory.norn_nodes.contains(line.id);
  }
  if (replicas == 0) return std::nullopt;
  const Duration missed_after = all_norn ? Duration{} : node_timeout;
  return TimeOffBus{.span = missed_after + kReplacedWithin, .replicas = replicas};
}

}  // namespace norn::net
