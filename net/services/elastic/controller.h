#pragma once
// Controller: while this node is the controller (Context::Controller) and holds its lease, it surveys all nodes, plans
// (engine/elastic/planner.h) and sends the steps: once a second, and four times as often while something changes. A primary that is
// partitioned loses its lease, so it stops by itself; what it has sent by then is harmless (agent.h).
//
// One fiber on executor 0.

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "engine/base/line_pace.h"
#include "engine/elastic/timers.h"
#include "engine/fiber/wait_queue.h"
#include "net/services/elastic/context.h"
#include "net/services/elastic/provider/provider.h"
#include "net/services/elastic/status.h"

namespace norn::net::elastic {

class Controller {
 public:
  explicit Controller(Context& context)
      : context_(context), pause_(context.executor()), rounds_(context.executor()) {}

  // Call before Run. Null: no provider.
  void SetProvider(std::unique_ptr<Provider> provider) { provider_ = std::move(provider); }
  // Parks until the node ends.
  void Run();

  // Tells whether this node is the controller and has made a plan.
  bool active() const { return active_; }
  // Returns the text of CLUSTER ELASTIC STATUS. If the options have changed since the last plan, it parks for the next.
  std::string Status();
  std::string Info() const;
  // This node has left its cluster.
  void OnReset() { once_heard_.clear(); }

 private:
  using Answers = std::map<std::string, absl::StatusOr<planning::Response>>;

  void ObserveNodes(bool stalled);
  bool MayAct() const;
  planning::Goals GoalsNow() const;
  // Returns true if the next round should come soon.
  bool RunRound();
  void Resign();
  Answers AskAllNodes();
  void ReadFleet();
  planning::NodeFacts FactsOf(const cluster::ClusterNode& node, Answers& answers) const;
  void Publish(const planning::Survey& survey, const planning::Plan& plan);
  void Resize(const planning::Plan::Resize& resize);
  void Send(const planning::Survey& survey, const planning::Step& step);
  void Forget(const planning::Plan::Forget& forget);
  void NoteDone(const std::string& text);
  void NoteFailed(const std::string& text, std::string_view why);

  Context& context_;
  std::unique_ptr<Provider> provider_;
  planning::Timers timers_;
  std::set<std::string> to_weigh_;
  bool active_ = false;
  Standing standing_;

  // Kept on every node, since any may become the controller.
  Instant in_contact_since_;              // with a majority, without interruption
  std::set<cluster::NodeId> once_heard_;  // nodes that have described themselves to this one

  std::optional<Fleet> fleet_;  // as it was last read
  Instant read_due_ = Instant::Past();
  Instant resize_due_ = Instant::Past();
  uint32_t raise_max_ = kFleetSizeMax;
  std::string read_error_;
  std::string resize_error_;

  std::string logged_reason_;  // without its digits
  LinePace failure_pace_;
  WaitQueue pause_;
  WaitQueue rounds_;
};

}  // namespace norn::net::elastic
