#pragma once
// ForwardedService: runs the commands of a stream at their owner, in a session that represents the endpoint's client, and applies the
// stream's directives (frames.h).

#include <span>

#include "engine/exec/admit/command_service.h"
#include "net/endpoint/hub.h"
#include "net/endpoint/local_runner.h"

namespace norn::net::endpoint {

class ForwardedService final : public CommandService {
 public:
  explicit ForwardedService(Hub& hub)
      : hub_(hub), state_(hub.state()), local_(state_, hub.around().replication) {}

  void Run(std::span<const RawCommand> commands, Session& session, ReplyWriter& reply,
           ReplySink& sink) override;

 private:
  // Returns false if this release does not know the directive.
  bool Obey(std::span<const std::string_view> args, Session& session, ReplySink& sink);
  // Tells whether the command may run while this node is stopping.
  bool RunsDuringStop(const RawCommand& command, const Session& session) const;
  // Returns the error if the client may not run commands here.
  std::string Refusal(const Context& context, const Session& session) const;
  void Adopt(const Context& context, Session& session, ReplySink& sink);
  void Return(const Returned& returned, Session& session);

  Hub& hub_;
  ExecutorState& state_;
  LocalRunner local_;
};

}  // namespace norn::net::endpoint
