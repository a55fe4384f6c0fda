#include "engine/cluster/member/suspicion_news.h"

#include <map>
#include <set>
#include <utility>

#include "engine/cluster/bus/norn_words.h"

namespace norn::cluster {
namespace {

// Up to so many nodes every norn node hears of every suspicion at once.
constexpr size_t kJudgesAll = 64;
constexpr size_t kJudgesBesides = 3;  // besides those of the suspect's shard
constexpr Duration kRetell = Duration::Millis(500);

}  // namespace

// For those of the suspect's shard everybody is one: who has not heard of it either says so to its own judges, and need not wait for
// its turn to suspect it (Seconds in failure_detector.h).
std::vector<NodeId> SuspicionNews::JudgesOf(const NodeId& suspect) const {
  std::vector<NodeId> judges;
  const auto may_judge = [&](const ClusterNode& node) {
    return &node != &context_.self() && node.told.norn_level > 0 && node.health == Health::kUp;
  };
  const auto& nodes = context_.view->nodes();
  const ClusterNode* failing = context_.view->Find(suspect);
  const bool of_own_shard = failing != nullptr && failing->shard == context_.self().shard;
  if (nodes.size() <= kJudgesAll || of_own_shard) {
    for (const auto& [id, node] : nodes) {
      if (may_judge(node)) judges.push_back(id);
    }
    return judges;
  }
  if (failing == nullptr) return judges;
  for (const ClusterNode* node : context_.view->MembersOf(failing->shard)) {
    if (may_judge(*node)) judges.push_back(node->id);
  }
  const size_t wanted = judges.size() + kJudgesBesides;
  VisitFrom(context_.view->PlaceOf(*failing) + 1, *context_.view, [&](const ClusterNode& node) {
    if (may_judge(node) && node.shard != failing->shard) judges.push_back(node.id);
    return judges.size() < wanted;
  });
  return judges;
}

void SuspicionNews::Step(Instant now) {
  const std::set<NodeId>& suspects = context_.view->suspects();
  if (!suspects.empty() && now >= retell_at_) {
    suspected_.assign(suspects.begin(), suspects.end());
    retell_at_ = now + kRetell;
  }
  std::map<NodeId, Suspicions> news;
  for (const NodeId& id : std::exchange(suspected_, {})) {
    if (!suspects.contains(id)) continue;
    for (const NodeId& judge : JudgesOf(id)) news[judge].failing.push_back(id);
  }
  for (const NodeId& id : std::exchange(cleared_, {})) {
    for (const NodeId& judge : JudgesOf(id)) news[judge].up.push_back(id);
  }
  for (const auto& [judge, told] : news) {
    if (const Peer* peer = peers_.Find(judge)) speaker_.SendNorn(*peer, EncodeNornNews(told));
  }
}

void SuspicionNews::TellVerdicts(const std::vector<NodeId>& failed) {
  speaker_.SendNornToAll(EncodeNornNews(Verdicts{failed}));
  for (const auto& [id, node] : context_.view->nodes()) {
    if (node.told.norn_level > 0) continue;
    for (const NodeId& each : failed) speaker_.SendTo(id, Fail{each});
  }
}

void SuspicionNews::TellWhatIsKnown(const NodeId& to, const std::vector<NodeId>& suspected,
                                    Instant now) {
  Verdicts verdicts;
  for (const NodeId& id : suspected) {
    const ClusterNode* node = context_.view->Find(id);
    if (node == nullptr || node->health != Health::kFailed || context_.detector->Hears(id, now)) {
      continue;
    }
    verdicts.failed.push_back(id);
  }
  const Peer* peer = peers_.Find(to);
  if (verdicts.failed.empty() || peer == nullptr) return;
  speaker_.SendNorn(*peer, EncodeNornNews(verdicts));
}

}  // namespace norn::cluster
