// Each node of a cluster is asked how it is, and is then given a write. A state changes between two questions now and then, so only
// a contradiction that lasts is a failure.
//
// With endpoints, the status is also taken at drawn moments: HEALTHY means that every endpoint serves, and so does /ready of each node.

#include <map>
#include <optional>
#include <vector>

#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/models/remote_storage.h"
#include "scenarios/testbed/workloads/models/status_probes.h"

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
    if (answer.body.starts_with("too few votes")) return std::nullopt;  // cluster_state stays ok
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

// Compares the verdict and /ready with a read through each endpoint.
class EndpointClaims {
 public:
  explicit EndpointClaims(Stage& stage) : stage_(stage), site_(stage.site) {}

  void Run() {
    std::vector<size_t> nodes = site_.PresentNodes();
    std::erase_if(nodes, [this](size_t node) { return !HasEndpoint(site_, node); });
    if (nodes.empty() || site_.scenario().HasReleases()) return;
    for (; !stage_.ended; site_.Sleep(Duration::Millis(site_.prng().Between(100, 900)))) {
      const Instant asked = site_.Now();
      const bool is_healthy =
          AskStatus(site_, site_.DrawNode()).verdict == net::status::Verdict::kHealthy;
      site_.Together(nodes.size(), [&](size_t i) { Probe(nodes[i], is_healthy, asked); });
    }
  }

 private:
  void Probe(size_t node, bool is_healthy, Instant asked) {
    const Words read = {"EXISTS", stage_.tags[kWatchedTag] + "status"};
    const std::optional<Reply> reply = AskEndpoint(site_, node, read, kStatusTimeout);
    const bool fails = !reply || (reply->IsError() && ErrorCode(reply->text) == "CLUSTERDOWN");
    // If the primary itself does not answer, no other endpoint would serve better.
    const bool is_ready_alone =
        fails && HttpGet(site_, node, "/ready", kStatusTimeout).status == 200 &&
        TagClient(site_, kStatusTimeout).ReadAtPrimary(kWatchedTag, read).ok();
    Judge(healthy_since_[node], fails && is_healthy, asked, kHeldWritesMax,
          fmt::format("status: it is HEALTHY, and the endpoint of node{} does not serve", node));
    Judge(ready_since_[node], is_ready_alone, asked, ReadyFailsWithin(site_),
          fmt::format("status: node{} is /ready, and only its endpoint does not serve", node));
  }

  // `since`: when the contradiction was first seen. A node that is slow is not down.
  void Judge(std::optional<Instant>& since, bool contradicts, Instant asked, Duration limit,
             const std::string& message) {
    const bool is_slow = AnyAppliesSince(stage_.disruptions, cost::kSlow, asked);
    since = contradicts && !is_slow ? std::optional(since.value_or(site_.Now())) : std::nullopt;
    const bool lasts = since && asked - *since > limit && !stage_.CannotHeal();
    site_.Judge(CheckId::kOptionsHold, lasts ? message : "");
  }

  Stage& stage_;
  Site& site_;
  std::map<size_t, std::optional<Instant>> healthy_since_;  // by node
  std::map<size_t, std::optional<Instant>> ready_since_;
};

}  // namespace

void WatchStatus(Stage& stage) {
  if (!stage.site.is_cluster()) return;
  stage.site.Together(stage.site.nodes() + 1, [&stage](size_t node) {
    if (node == stage.site.nodes()) return EndpointClaims(stage).Run();
    for (StatusWatch watch(stage, node); !stage.ended; stage.site.Sleep(kStatusPause)) {
      watch.Round();
    }
  });
}

}  // namespace norn::scenarios::workloads
