// Where a node holds back until the others have acted: at a start without data, and before a voter leaves.

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/cluster/file/norn_memory.h"
#include "net/cluster/cluster.h"

namespace norn::net {
namespace {

// Since a node was missed: an election, with a margin.
constexpr Duration kReplacedWithin = Duration::Seconds(2);
// Two rounds of messages, each with a sync.
constexpr Duration kDismissalMax = Duration::Millis(500);
constexpr Duration kDismissalLook = Duration::Millis(1);

}  // namespace

// B50: a primary that comes back before anybody missed it, and without its data, would have its replicas copy that. Its process is
// missed at once where all are norn nodes (their connections are refused), and after the timeout elsewhere. Staying away is the
// quickest way to be replaced, and the only one among Valkey nodes; what is safe after that: engine/cluster/member/empty_start.h.
void Cluster::GiveWay() {
  if (!file_ || NORN_PLANTED("B50-cluster")) return;
  const cluster::NodeLine& mine = file_->Myself();
  if (!mine.replica_of.empty() || (mine.slots.empty() && mine.open_slots.empty())) return;
  cluster::NornMemory memory =
      cluster::ParseNornMemory(file_->norn).value_or(cluster::NornMemory());
  // Nor does it give way by a file that no life of a norn node wrote: a cluster begins, and has no data.
  if (!cluster::IsOfEarlierLife(*file_)) return;
  if (node_.replication_host().found_data() && !memory.uncopied) return;
  memory.uncopied = true;
  file_->norn = cluster::NornMemoryText(memory);
  size_t replicas = 0;
  bool all_norn = true;
  for (const cluster::NodeLine& line : file_->nodes) {
    replicas += line.replica_of == mine.id;
    all_norn &= &line == &mine || memory.norn_nodes.contains(line.id);
  }
  if (replicas == 0) return;
  const Duration missed = all_norn ? Duration{} : Duration::Millis(options().cluster_node_timeout);
  const Duration wait = missed + kReplacedWithin;
  const Instant until = Now() + wait;
  state().log.Warning(
      "This primary starts without its data, which its {} replicas may have: staying out of the "
      "cluster for {:.1f} s so that one of them can take over",
      replicas, static_cast<double>(wait.ns) / 1e9);
  // The next start would take the empty log of this one for the data. The member saves again, and reports an error.
  cluster::SaveNodesFile(node_.env().disk(), saver_.FileName(), cluster::NodesFileText(*file_))
      .IgnoreError();
  while (!ended_ && Now() < until) saver_.AwaitProgress(until);
}

bool Cluster::MayDropData() {
  if (member_ == nullptr) return true;
  // This step finds no data, and so ends a candidacy.
  member_.Do(cluster::input::Step{.data = Data(), .now = Now(), .wall = Wall()});
  Pump();
  if (member_->view().self().is_primary()) return state().follows_outside;
  return !member_->election().manual_running();
}

void Cluster::TakeVoteFirst(ClusterOrder order, std::span<const std::string_view> words) {
  const cluster::Topology& view = member_->view();
  const cluster::ClusterNode& self = view.self();
  const cluster::ClusterNode* leaving = nullptr;
  if (order == ClusterOrder::kForget) {
    const std::optional<cluster::NodeId> id = cluster::NodeId::Parse(words[2]);
    if (id && *id != self.id && *id != self.primary) leaving = view.Find(*id);
  } else if (order == ClusterOrder::kReset && !self.told.witness) {
    // A reset may be refused, so only a change that is due anyway is hurried.
    if (view.PrimaryOfShard(self.shard) == nullptr) leaving = &self;
  }
  if (leaving == nullptr || leaving->owns_slots() || !view.IsVoter(*leaving)) return;
  if (leaving->health != cluster::Health::kUp) return;
  member_.Do(cluster::input::Dismiss{.id = leaving->id, .now = Now()});
  Pump();
  const Instant until = Now() + kDismissalMax;
  while (!ended_ && Now() < until && member_->election().proposes_voters()) {
    saver_.AwaitProgress(std::min(until, Now() + kDismissalLook));
  }
  // A reset closes the links, so the new table must have left.
  while (!ended_ && Now() < until && acting()) saver_.AwaitProgress(Now() + kDismissalLook);
}

}  // namespace norn::net
