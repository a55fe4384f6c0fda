#pragma once
// A plain client: it knows one port, stays with one node for as long as that answers, and follows no redirect. Seeing one fails
// replies_true.

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

// Longer than an endpoint makes a command wait.
inline constexpr Duration kPatientTimeout = Duration::Seconds(12);

// A port, and the nodes that listen on it. Of a fleet, only those that stay.
struct Door {
  std::string port;
  std::vector<size_t> nodes = {};
  // Answered without an error before a connection is used.
  Commands greeting = {};
  // What a varied client does not draw. A greeting with HELLO or with another login than the admin's fixes more.
  ConnectionStates fixed = connection::kUser;

  Door At(size_t node) const { return {port, {node}, greeting, fixed}; }
  Door With(const Commands& more) const {
    Door door = *this;
    door.greeting.insert(door.greeting.end(), more.begin(), more.end());
    return door;
  }
};

// Each has no nodes if the story does not open that port. Where nodes have users, the first three log in.
Door EndpointDoor(const Site& site);
Door ReadDoor(const Site& site);
Door NormalDoor(const Site& site);
Door SentinelDoor(const Site& site);
std::string SentinelName(const Site& site);

class PortClient {
 public:
  // Requires that `door` has nodes.
  PortClient(Site& site, Door door, Duration timeout);

  // Waits up to `gap_max` between two commands, and reads only after the last. Without all replies the connection is closed.
  Answer Ask(const Commands& commands, Duration gap_max = {});
  // Like Ask, but waits for the replies for as long as `waits` holds, whatever the timeout.
  Answer AskWhile(const Commands& commands, std::function<bool()> waits);
  // Returns whether the subscription holds. Requires a greeting that chooses RESP3.
  bool Subscribe(const Words& command);
  // Returns the RESP3 pushes of this connection that have come since the last call.
  std::vector<Reply> TakePushes();
  const ConnectionProfile& profile() const { return profile_; }
  bool connected() const { return client_.connected(); }
  // The next call connects to any of the nodes.
  void Close() { client_.Close(); }

 private:
  bool Connect();
  bool Send(const Commands& commands, Duration gap_max);
  // Returns none unless all came.
  std::vector<Reply> Read(const Commands& commands);
  void JudgeRedirects(const Words& command, const Reply& reply);

  Site& site_;
  const Door door_;
  const Duration timeout_;
  ConnectionProfile profile_;
  size_t node_ = 0;
  std::optional<size_t> silent_node_;  // the last attempt to connect to it timed out
  net::RespClient client_;
  std::vector<Reply> pushes_;
  std::function<bool()> waits_;  // during AskWhile
};

// Fails options_hold if a command got an error or no reply, and all steps so far are planned ones.
void JudgeUndisturbed(Stage& stage, const Commands& commands, const Answer& answer);

}  // namespace norn::scenarios::workloads
