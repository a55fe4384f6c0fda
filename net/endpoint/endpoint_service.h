#pragma once
// EndpointService: runs the pipelines of an endpoint's clients.
//
// Commands on this node's own keys run as on the normal port. A run of other commands and whole transactions is a wave: all of it is sent
// at once, and the replies are written in order. A command that blocks, watches or needs several nodes runs alone, once all before it
// are answered.
//
// Belongs to one executor, and serves one client at a time.

#include <span>

#include "engine/exec/admit/command_service.h"
#include "engine/exec/partition/name_cache.h"
#include "net/endpoint/pipeline.h"
#include "net/endpoint/plan.h"
#include "net/endpoint/wave_runner.h"

namespace norn::net::endpoint {

class EndpointService final : public CommandService {
 public:
  explicit EndpointService(Hub& hub) : hub_(hub), pipeline_(hub) {}

  // Requires a session that has a Client.
  void Run(std::span<const RawCommand> commands, Session& session, ReplyWriter& reply,
           ReplySink& sink) override;
  bool SuitsBatches(const Session& session) const override;
  bool EnterSharedWave(Session& session) override;
  void LeaveSharedWave(Session& session, bool has_run) override;

 private:
  void RunCommands(ReplyWriter& reply);
  // These three return false if the rest of the batch must not run.
  // Parks until the current command may run: this node is current and does not stop, and the client's login is decided.
  bool AwaitAdmission();
  // Parks until this node has the users of its cluster, or answers the rest.
  bool AwaitSharedUsers();
  bool DecideLogin();
  void RunAlone(const Plan& plan);
  void Follow(const Plan& plan);

  Hub& hub_;
  Pipeline pipeline_;
  WaveRunner waves_{pipeline_};
};

}  // namespace norn::net::endpoint
