#include "net/services/prometheus/child_figures.h"

#include <map>
#include <memory>
#include <new>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "engine/fiber/spawn.h"
#include "engine/fiber/wait_queue.h"
#include "engine/metrics/nameable_prefixes.h"
#include "net/peer/key_report_replies.h"

namespace norn::net {
namespace {

constexpr Duration kChildAnswerTime = Duration::Seconds(2);

// Adds nothing if the node does not answer.
void ReadChild(PeerPool& pool, const std::string& id, Instant deadline, std::string& info,
               std::vector<GroupReport>& groups) {
  const PeerCommand commands[] = {{"INFO", "default", "search", "timeseries", "modules"},
                                  {"CLUSTER", "INFO"},
                                  {"MEMORY", "GROUPS"}};
  const auto replies = pool.Ask({.node = id}, commands, deadline);
  if (!replies.ok()) return;
  for (const Reply& reply : std::span(*replies).first(2)) {
    if (!reply.IsError()) info += reply.text + "\r\n";
  }
  if (auto parsed = ParseGroupsReply(replies->back())) groups = *std::move(parsed);
}

// Returns null if the report is late. The node then completes it for the next scrape.
std::shared_ptr<const PrefixReport> PrefixesOfChild(PeerPool& pool, const std::string& id,
                                                    Instant deadline) {
  const PeerCommand commands[] = {{"MEMORY", "PREFIXES", "COUNT", std::to_string(kRowsForNaming)}};
  const auto replies = pool.Ask({.node = id}, commands, deadline);
  std::optional<PrefixesReply> parsed =
      replies.ok() ? ParsePrefixesReply(replies->front()) : std::nullopt;
  return parsed ? std::make_shared<const PrefixReport>(std::move(parsed->report)) : nullptr;
}

}  // namespace

FiguresOfChildren AskChildFigures(env::Env& env, PeerPool& pool, const cluster::Topology& view,
                                  bool with_prefixes) {
  std::map<std::string, std::string> ids;  // by name, so that no series comes twice
  for (const auto& [id, node] : view.nodes()) {
    if (&node == &view.self() || node.health != cluster::Health::kUp) continue;
    if (!node.told.human_name.empty()) ids[node.told.human_name] = id.str();
  }
  const Instant deadline = env.clock().Now() + kChildAnswerTime;
  FiguresOfChildren children;
  children.info.reserve(ids.size());
  children.keys.reserve(ids.size());
  WaitQueue answered(env.executor());
  size_t asking = 0;
  for (const auto& entry : ids) {
    ChildFigures* const child = &children.info.emplace_back(ChildFigures{entry.first, ""});
    KeyFigures* const keys = &children.keys.emplace_back(KeyFigures{entry.first, {}, nullptr});
    try {
      SpawnFiber(env.executor(), [&, child, keys, id = entry.second] {
        ReadChild(pool, id, deadline, child->info, keys->groups);
        if (with_prefixes && !child->info.empty())
          keys->prefixes = PrefixesOfChild(pool, id, deadline);
        --asking;
        answered.WakeAll();
      });
      ++asking;
    } catch (const std::bad_alloc&) {
      break;
    }
  }
  while (asking > 0) answered.Wait(Instant::Never());
  return children;
}

}  // namespace norn::net
