#pragma once
// The connections of one executor, and which of them have a fiber. A client that talks has one, parked between its commands. A client
// that has been silent for a while has none, and so takes no stack: its stream posts a task when there is something to read.
//
//   Run -> silent for a while -> Rest -> bytes, or its end -> Attend -> Run
//
// A connection that moves to another executor arrives there as one that rests and has something to read. One with a blocked
// command rests too, and also gets a fiber when that command is due.
//
// Belongs to its executor.

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "engine/node/node.h"
#include "net/connection.h"

namespace norn::net {

class Attendance final : private ConnectionKeeper {
 public:
  // `all`: by executor, complete before the first client. The arguments outlive it.
  Attendance(Node& node, ExecutorState& state, WorkAreaPool& pool,
             const std::vector<Attendance*>& all)
      : node_(node), state_(state), pool_(pool), all_(all) {}
  Attendance(const Attendance&) = delete;
  Attendance& operator=(const Attendance&) = delete;

  // What a node of a cluster serves besides; before the first client.
  struct EndpointParts {
    WorkAreaPool* pool = nullptr;  // for the endpoint's clients
    std::function<void(env::Stream& stream, const Session& link, std::string_view first)>
        serve_frames;
  };
  void SetEndpoint(EndpointParts parts) { endpoint_ = std::move(parts); }

  // Serves a client with the calling fiber first. Then NodeClients releases it, unless it is forwarded. Parks.
  void Serve(std::unique_ptr<Connection> connection);

  // To be run on a fiber that is older than those of all clients: parks until the node ends, and ends those that rest with it, while
  // what they belong to is still there. Meanwhile it wakes the connections whose blocked commands time out.
  void KeepUntilTheEnd();

 private:
  bool Attend(Connection& connection) override;
  void ServeFrames(env::Stream& stream, const Session& link, std::string_view first) override {
    endpoint_.serve_frames(stream, link, first);
  }
  Connection& Keep(std::unique_ptr<Connection> connection);
  using TimerKey = std::pair<Instant, uint64_t>;  // with the client's id
  static TimerKey TimerOf(Connection& connection) {
    return {connection.wake_at(), connection.session().id.value};
  }
  void StartTimer(Connection& connection);

  Node& node_;
  ExecutorState& state_;
  WorkAreaPool& pool_;
  const std::vector<Attendance*>& all_;
  EndpointParts endpoint_;
  using Connections = std::list<std::unique_ptr<Connection>>;
  const std::shared_ptr<Connections> resting_ = std::make_shared<Connections>();
  std::map<TimerKey, Connection*> timers_;  // of resting connections
  std::optional<env::FiberId> timer_fiber_;
  Instant timer_fiber_wakes_at_ = Instant::Never();
};

}  // namespace norn::net
