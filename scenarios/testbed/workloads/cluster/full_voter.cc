// The workload `full_voter`: in a shard of three nodes, the disk of one is full or fails. INFO and --status must say so before a failover
// needs that vote, and the shard must go on serving. If the primary is then killed, the status must name the disk, and a replica must take
// over once the disk works again.

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "net/status/tool/status_text.h"
#include "scenarios/testbed/operations/steps/caller.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"
#include "scenarios/testbed/workloads/models/status_probes.h"

namespace norn::scenarios::workloads {
namespace {

using net::status::ClusterStatus;

// The period of the probe, and the time for which it must fail.
constexpr Duration kDiskReportedWithin = Duration::Seconds(8);

class FullVoterDrill {
 public:
  explicit FullVoterDrill(Site& site) : site_(site) {}

  void Run() {
    for (size_t node = 1; node < site_.nodes(); ++node) AwaitReplica(site_, 0, node);
    site_.Sleep(settled_);
    for (size_t node = 0; node < site_.nodes(); ++node) {
      BreakDisk(node);
      CheckWarning(node);
      RepairDisk(node);
    }
    const size_t voter = 1 + site_.prng().Below(2);
    BreakDisk(voter);
    site_.Kill(0);
    site_.Sleep(settled_);
    const ClusterStatus status = AskStatus(site_, 3 - voter);
    Judge(status, !AnyWrites(), "a replica is elected by a vote that is not saved");
    Judge(status, status.verdict == net::status::Verdict::kDown, "the shard is down");
    const std::string text = StatusText(status);
    Judge(status,
          text.find("disk") != std::string::npos && text.find("cluster bus") == std::string::npos,
          "the cause is the disk, and not the network");
    RepairDisk(voter);
    site_.Await(CheckId::kSlotsServed, settled_, [this] {
      return AnyWrites() ? "" : "the disk works again, and no replica takes over";
    });
    site_.Start(0);
  }

 private:
  void BreakDisk(size_t node) {
    if (site_.prng().OneIn(2)) {
      site_.SetDiskFull(node, true);
    } else {
      site_.Outside([&] { site_.host(node).disk().FailNext(UINT64_MAX); });
    }
    AwaitStalled(node, "1");
  }

  void RepairDisk(size_t node) {
    site_.SetDiskFull(node, false);
    site_.Outside([&] { site_.host(node).disk().FailNext(0); });
    AwaitStalled(node, "0");
  }

  void AwaitStalled(size_t node, std::string_view value) {
    site_.Await(CheckId::kOptionsHold, kDiskReportedWithin, [&] {
      return caller_.Info(node, "cluster", "cluster_disk_stalled") == value
                 ? ""
                 : fmt::format("node{} does not show cluster_disk_stalled:{}", node, value);
    });
  }

  void CheckWarning(size_t broken) {
    site_.Sleep(settled_);
    const size_t other = (broken + 1) % site_.nodes();
    const ClusterStatus status = AskStatus(site_, other);
    Judge(status, site_.host(0).TakesWrites(), "the primary should go on serving");
    Judge(status,
          status.verdict == net::status::Verdict::kDegraded &&
              std::ranges::count(status.problems, "cannot-save", &net::status::Problem::code) == 1,
          "one node cannot save");
    const auto is_fatal_node = [](const net::status::Loss& loss) {
      return loss.kind == net::status::LossKind::kNode && loss.is_fatal();
    };
    Judge(status, std::ranges::count_if(status.losses, is_fatal_node) == 2,
          "the shard needs both other nodes");
    Judge(status, caller_.Info(other, "cluster", "cluster_fatal_nodes") == "2",
          "INFO of another node should count those two");
  }

  bool AnyWrites() {
    for (size_t node = 0; node < site_.nodes(); ++node) {
      if (caller_.Ask(node, "INCR n").ok()) return true;
    }
    return false;
  }

  void Judge(const ClusterStatus& status, bool holds, std::string_view claim) {
    site_.Judge(CheckId::kRepliesTrue,
                holds ? "" : fmt::format("status: {}. It says:\n{}", claim, StatusText(status)));
  }

  Site& site_;
  Caller caller_{site_, Duration::Seconds(1)};
  const Duration settled_ = site_.settings().node_timeout * 4 + Duration::Seconds(6);
};

}  // namespace

void FullVoter(Site& site) { FullVoterDrill(site).Run(); }

}  // namespace norn::scenarios::workloads
