#include "net/http/child_figures.h"

#include <map>
#include <new>
#include <string>
#include <utility>

#include "engine/fiber/spawn.h"
#include "engine/fiber/wait_queue.h"

namespace norn::net {
namespace {

constexpr Duration kChildAnswerTime = Duration::Seconds(2);

// Returns nothing if the node does not answer.
std::string InfoOfChild(PeerPool& pool, const std::string& id, Instant deadline) {
  const PeerCommand commands[] = {{"INFO", "default", "search", "timeseries", "modules"},
                                  {"CLUSTER", "INFO"}};
  const auto replies = pool.Ask({.node = id}, commands, deadline);
  std::string info;
  if (!replies.ok()) return info;
  for (const Reply& reply : *replies) {
    if (!reply.IsError()) info += reply.text + "\r\n";
  }
  return info;
}

}  // namespace

std::vector<ChildFigures> AskChildFigures(env::Env& env, PeerPool& pool,
                                          const cluster::Topology& view) {
  std::map<std::string, std::string> ids;  // by name, so that no series comes twice
  for (const auto& [id, node] : view.nodes()) {
    if (&node == &view.self() || node.health != cluster::Health::kUp) continue;
    if (!node.told.human_name.empty()) ids[node.told.human_name] = id.str();
  }
  const Instant deadline = env.clock().Now() + kChildAnswerTime;
  std::vector<ChildFigures> children;
  children.reserve(ids.size());
  WaitQueue answered(env.executor());
  size_t asking = 0;
  for (const auto& entry : ids) {
    ChildFigures* const child = &children.emplace_back(ChildFigures{entry.first, ""});
    try {
      SpawnFiber(env.executor(), [&, child, id = entry.second] {
        child->info = InfoOfChild(pool, id, deadline);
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
