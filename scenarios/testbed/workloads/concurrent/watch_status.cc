// Each node of a cluster is asked how it is, and is then given a write. A state changes between two questions now and then, so only
// a contradiction that lasts is a failure.

#include <optional>
#include <vector>

#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/models/remote_storage.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kStatusPause = Duration::Millis(250);
constexpr Duration kStatusTimeout = Duration::Millis(400);
// net/replication/synchronous.md: writes that cannot commit are refused within a second, and the state says so.
constexpr Duration kContradictionMax = Duration::Seconds(2);
// S10 of sync_keeper.h: while its last replica is silent, a primary holds writes for 3.35 s before it refuses them.
constexpr Duration kHeldWritesMax = Duration::Seconds(4);
constexpr std::string_view kHoldsWrites = "says that it is well, and answers no write";

class StatusWatch {
 public:
  StatusWatch(Stage& stage, size_t node)
      : stage_(stage),
        site_(stage.site),
        node_(node),
        asker_(site_, kStatusTimeout),
        writer_(site_, kStatusTimeout) {}

  void Round() {
    const Instant asked = site_.Now();
    const std::string wrong = Contradiction();
    // A node that is slow is not down.
    if (wrong != wrong_ || stage_.HappenedAt(node_, cost::kSlow, asked)) since_ = site_.Now();
    wrong_ = wrong;
    const bool may_hold = wrong == kHoldsWrites && stage_.promised;
    const bool lasts =
        !wrong.empty() && asked - since_ > (may_hold ? kHeldWritesMax : kContradictionMax);
    site_.Judge(CheckId::kOptionsHold, lasts && !stage_.CannotHeal()
                                           ? fmt::format("status: node{} {}", node_, wrong)
                                           : "");
  }

 private:
  std::string Contradiction() {
    const Answer answer = asker_.Ask(
        node_, Commands{{"INFO", "clients", "replication", "search"}, {"CLUSTER", "INFO"}});
    if (!answer.answered() || !answer.error().empty()) return "";
    const std::string& info = answer.replies[0].text;
    const bool up = InfoField("\n" + answer.text(), "cluster_state") == "ok";
    const bool linked = InfoField(info, "master_link_status") != "down";
    const std::string rebuilding = InfoField(info, "search_rebuilding_indexes");
    const bool answers = rebuilding.empty() || rebuilding == "0";
    const std::optional<bool> ready = IsReady();
    if (ready && *ready != (up && linked && answers)) {
      return *ready ? "is /ready, and its INFO says otherwise" : "is not /ready without a cause";
    }
    if (HoldsNoData()) return "";
    const std::string role(InfoField(info, "role"));
    if ((role != "master" && role != "none") || InfoField(info, "paused_actions") != "none")
      return "";
    const bool claims = up && InfoField(info, "sync_writes_refused") != "1";
    const Answer write = writer_.Ask(node_, Commands{{"INCR", KeyOfNode()}});
    if (write.ok()) return claims ? "" : "says that it refuses writes, and takes them";
    const std::string_view code = ErrorCode(write.error());
    if (claims && !write.answered()) return std::string(kHoldsWrites);
    const bool fails = code == "CLUSTERDOWN" || code == "UNCOMMITTED";
    return claims && fails ? "says that it is well, and takes no write" : "";
  }

  // A proxy takes no write here. Nor does a node of a single shard that has no role, and no redirect to reply with.
  bool HoldsNoData() {
    if (!site_.is_single_shard()) return site_.is_proxy(node_);
    const std::vector<ListedNode> listed = ListNodes(asker_, node_);
    return listed.empty() || listed[0].slots.empty();
  }

  std::string KeyOfNode() const {
    size_t tag = 0;
    while (tag < kScriptTags && !stage_.lists.IsMember(tag, node_)) ++tag;
    return stage_.tags[tag] + "status";
  }

  // nullopt: no answer, or the node is about to stop, or rebuilds an index.
  std::optional<bool> IsReady() {
    if (site_.Option("metrics-port", "").empty()) return std::nullopt;
    const HttpAnswer answer = HttpGet(site_, node_, "/ready", kStatusTimeout);
    if (answer.status == 0 || answer.body.ends_with("shutting down\n")) return std::nullopt;
    if (answer.body.find("rebuilding search indexes") != std::string::npos) return std::nullopt;
    if (answer.body.starts_with("cannot reach node")) return std::nullopt;  // INFO does not tell
    return answer.status == 200;
  }

  Stage& stage_;
  Site& site_;
  const size_t node_;
  Caller asker_;
  Caller writer_;
  std::string wrong_;
  Instant since_;
};

}  // namespace

void WatchStatus(Stage& stage) {
  if (!stage.site.is_cluster()) return;
  stage.site.Together(stage.site.nodes(), [&stage](size_t node) {
    for (StatusWatch watch(stage, node); !stage.ended; stage.site.Sleep(kStatusPause)) {
      watch.Round();
    }
  });
}

}  // namespace norn::scenarios::workloads
