// A worker waits for a job, at the owner or at an endpoint, and leaves. A job that is pushed a moment later must stay in its list.

#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kJobTimeout = Duration::Seconds(1);
constexpr Duration kLeftSince = Duration::Millis(10);
// An endpoint has told the owner of the end within this time.
constexpr Duration kLeftEndpointSince = Duration::Millis(50);
constexpr Duration kJobPause = Duration::Millis(100);

Commands DrawWaitForJob(Site& site, const std::string& key) {
  Commands commands = {site.Pick<Words>({{"BLPOP", key, "0"},
                                         {"BRPOP", key + "x", key, "9"},
                                         {"BLMOVE", key, key + "x", "LEFT", "LEFT", "0"},
                                         {"BLMPOP", "0", "1", key, "LEFT"}})};
  if (site.prng().OneIn(3)) commands.insert(commands.begin(), {"DEL", key + "x"});
  if (site.prng().OneIn(2)) commands.push_back({site.Pick<std::string>({"QUIT", "PING"})});
  return commands;
}

void OfferJob(Stage& stage, TagClient& tag_client, const std::string& key) {
  Site& site = stage.site;
  const Instant began = site.Now();
  const Answer found = tag_client.Try(kWatchedTag, {{"DEL", key}});
  if (!found.ok()) return;
  const Commands wait = DrawWaitForJob(site, key);
  const Duration patience = Duration::Millis(site.prng().Between(1, 30));
  const Door door = EndpointDoor(site);
  const bool at_endpoint = !door.nodes.empty() && stage.only_planned && site.prng().OneIn(2);
  if (at_endpoint) {
    PortClient(site, door, patience).Ask(wait);
  } else {
    Caller(site, patience).Ask(found.node, wait);
  }
  site.Sleep(at_endpoint ? kLeftEndpointSince : kLeftSince);
  const bool migrates = !stage.open_moves.empty();
  const Instant push_sent = site.Now();
  const Answer pushed = tag_client.Try(kWatchedTag, {{"RPUSH", key, "job"}});
  if (!pushed.ok() || pushed.node != found.node) return;
  // MIGRATE holds its partition until the target answers, so the worker's command may run only after the push.
  if (migrates && site.Now() - push_sent > kLeftSince) return;
  const Answer left = tag_client.Try(kWatchedTag, {{"LPOP", key}});
  if (!left.ok() || left.node != found.node || stage.AllowsForTag(cost::kRuin, kWatchedTag, began))
    return;
  // A node that stood still learns of the end and of the job at once.
  if (stage.HappenedAt(found.node, cost::kKeys | cost::kAway | cost::kStop, began)) return;
  // A fault of the endpoint or of its link delays the news of the end.
  if (at_endpoint && !stage.only_planned) return;
  site.Judge(CheckId::kRepliesTrue,
             left.text() == "job"
                 ? ""
                 : fmt::format("job: node{} gave it to a client that had left", found.node));
}

}  // namespace

void WatchJobs(Stage& stage) {
  TagClient tag_client(stage.site, kJobTimeout);
  for (uint64_t round = 0; !stage.calm; ++round) {
    OfferJob(stage, tag_client, fmt::format("{}job{}", stage.tags[kWatchedTag], round));
    stage.site.Sleep(kJobPause);
  }
}

}  // namespace norn::scenarios::workloads
