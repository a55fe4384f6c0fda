#include "net/status/tool/crosscheck.h"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>
#include "absl/strings/str_split.h"
#include "engine/base/check.h"

namespace norn::net::status {
namespace {

class Crosscheck {
 public:
  explicit Crosscheck(ClusterStatus& status) : status_(status) {
    for (size_t i = 0; i < status.nodes.size(); ++i) indexes_[status.layout.nodes[i].line.id] = i;
  }

  void Read(const NodeReport& report) {
    const std::optional<size_t> viewer = IndexOf(report.at.id);
    if (report.outcome != NodeReport::Outcome::kAnswered || !viewer) return;
    for (const LayoutNode& seen : report.view.nodes) {
      const std::optional<size_t> other = IndexOf(seen.line.id);
      if (!other) continue;
      TakeNewerSet(seen, status_.layout.nodes[*other]);
      if (Misses(report, seen) && AreUp(*viewer, *other)) bus_cuts_.insert({*viewer, *other});
    }
    const std::vector<std::string> owners = absl::StrSplit(report.Text("status_unreached"), ',');
    for (const std::string& id : owners) {
      const std::optional<size_t> owner = IndexOf(cluster::NodeId::Parse(id));
      if (owner && AreUp(*viewer, *owner)) endpoint_cuts_.insert({*viewer, *owner});
    }
  }

  void Finish() {
    status_.bus_cuts.assign(bus_cuts_.begin(), bus_cuts_.end());
    status_.endpoint_cuts.assign(endpoint_cuts_.begin(), endpoint_cuts_.end());
  }

 private:
  std::optional<size_t> IndexOf(const std::optional<cluster::NodeId>& id) const {
    const auto found = id ? indexes_.find(*id) : indexes_.end();
    return found == indexes_.end() ? std::nullopt : std::optional(found->second);
  }

  // A node that is busy or away has a problem of its own.
  bool AreUp(size_t one, size_t other) const {
    return status_.nodes[one].state <= NodeState::kUnasked &&
           status_.nodes[other].state <= NodeState::kUnasked;
  }

  // A suspicion takes a node timeout, which may be long, so an overdue ping counts too.
  static bool Misses(const NodeReport& viewer, const LayoutNode& seen) {
    const int64_t now_ms = WallTime{viewer.Number("server_time_usec")}.unix_ms();
    const int64_t pinged_ms = seen.line.ping_sent_ms;
    return !seen.up || (pinged_ms != 0 && pinged_ms < now_ms - kLastsAfter.millis() && !seen.busy);
  }

  // A replica that is cut off from its primary may not know that it has left the set. The voters do, and refuse to elect it.
  static void TakeNewerSet(const LayoutNode& seen, LayoutNode& node) {
    const bool is_newer =
        seen.line.shard_id == node.line.shard_id && seen.set_version > node.set_version;
    if (!is_newer || node.is_primary() || !node.in_sync_set || seen.in_sync_set) return;
    node.in_sync_set = false;
    node.eligible = false;
  }

  ClusterStatus& status_;
  std::map<cluster::NodeId, size_t> indexes_;
  std::set<MissingLink> bus_cuts_;  // a node can be asked twice, under two addresses
  std::set<MissingLink> endpoint_cuts_;
};

}  // namespace

void CrosscheckViews(const std::deque<NodeReport>& reports, ClusterStatus& status) {
  CHECK(status.layout.is_cluster);
  Crosscheck crosscheck(status);
  for (const NodeReport& report : reports) crosscheck.Read(report);
  crosscheck.Finish();
}

}  // namespace norn::net::status
