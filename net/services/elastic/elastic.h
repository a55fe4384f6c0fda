#pragma once
// Elastic: a node's part in a cluster that heals, grows and shrinks by itself (README.md), and CLUSTER ELASTIC.
//
// The operator's settings are options that net/services/shared_config stores on all nodes, so they outlive any controller.
//
// Executor 0.

#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "net/cluster/internal_order.h"
#include "net/services/elastic/agent.h"
#include "net/services/elastic/context.h"
#include "net/services/elastic/controller.h"
#include "net/services/elastic/role_wait.h"
#include "net/services/service.h"

namespace norn::net::elastic {

// InvalidArgument: these options contradict each other.
absl::Status CheckElasticOptions(const config::Options& options);

class Elastic final : public Service {
 public:
  explicit Elastic(const ServiceContext& service);

  // Returns the text of CLUSTER ELASTIC STATUS, from the controller. Parks.
  std::string Status();

  // ---- Service ----
  absl::Status Prepare() override;
  absl::Status Start() override;
  absl::Status OnOptions(config::Effect effect, const config::Options& after) override;
  void AddToReadiness(Readiness& readiness) override {
    if (started_) readiness.awaits_role = role_wait_.AwaitsRole(context_.view());
  }
  void Stop() override { context_.ended = true; }
  bool RunClusterCommand(ClusterOrder order, std::span<const std::string_view> args,
                         Session& session, ReplyWriter& reply) override;
  void OnClusterCommand(ClusterOrder order) override;
  std::string ClusterInfoLines() override;

 private:
  void StartFibers();
  void Run(std::span<const std::string_view> args, Session& session, ReplyWriter& reply);
  void AnswerPeer(std::string_view bytes, const Session& session, ReplyWriter& reply);
  planning::Response Respond(const std::string& from, const planning::Request& request);
  // These return the error reply; empty: there was none. They park.
  std::string SetShards(std::string_view range);
  std::string Drain(std::string_view name, bool drains);
  std::string ChangeDrained(const std::string& name, bool drains);
  std::string Share(std::string_view option, std::string_view value);

  Context context_;
  Agent agent_{context_};
  Controller controller_{context_};
  RoleWait role_wait_{context_.node, context_.pool};
  bool started_ = false;
  bool running_ = false;  // the fibers
  bool changing_drained_ = false;
  WaitQueue drain_turn_;
};

}  // namespace norn::net::elastic
