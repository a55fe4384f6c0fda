#pragma once
// The state that one client gives each of its connections, and how it sends its requests.
//
// With `clients.varied` every client draws a profile, so that RESP3, tracking, subscriptions and the like meet every fault and every
// workload. A client whose check depends on some state fixes that state. Without the key a profile is plain, and draws no random number.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/base/prng.h"
#include "engine/env/env.h"
#include "net/wire/resp_client.h"
#include "scenarios/testbed/checkers/history/history.h"
#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// A set of the states below. A fixed state stays as it is on a new connection.
using ConnectionStates = uint8_t;

namespace connection {
inline constexpr ConnectionStates kNothing = 0;
inline constexpr ConnectionStates kProtocol = 1U << 0;      // RESP3, which the next two require
inline constexpr ConnectionStates kTracking = 1U << 1;      // CLIENT TRACKING, in any mode
inline constexpr ConnectionStates kSubscription = 1U << 2;  // channels beside the commands
inline constexpr ConnectionStates kRedirect = 1U << 3;      // CLIENT CAPA redirect
inline constexpr ConnectionStates kFlags = 1U << 4;         // name, library, NO-EVICT and NO-TOUCH
inline constexpr ConnectionStates kUser = 1U << 5;          // the user of kWriterAclLine
inline constexpr ConnectionStates kPackets = 1U << 6;       // a request may be sent in two parts
inline constexpr ConnectionStates kAll = (1U << 7) - 1;
}  // namespace connection

// A user with no more rights than the writers of lists and of drawn keys (drawn_key.h) need.
inline constexpr std::string_view kWriterAclLine =
    "user writer on >writer-password ~{t* &* +select +asking +multi +exec +eval +rpush +lrange "
    "+append +sadd +hset +hsetex +zadd +xadd +json.merge +pexpireat\n";

class ConnectionProfile {
 public:
  // A plain profile.
  ConnectionProfile() = default;
  // Requires that `fixed` has kUser, unless the nodes know that user.
  ConnectionProfile(const Scenario& scenario, ConnectionStates fixed, Prng& prng);

  // The commands that give a new connection the state. They follow the client's own login.
  const std::vector<Words>& greeting() const { return greeting_; }
  bool is_resp3() const { return is_resp3_; }
  // The name that the greeting gives to CLIENT SETINFO LIB-NAME, or "". The replies of JSON and filters depend on it.
  std::string_view library() const { return library_; }
  // Pushes that the client has not asked for may come between its replies.
  bool has_pushes() const { return has_pushes_; }

  // Sends the greeting and reads its replies. False: the connection is lost, or a command was refused; it is closed then. Parks.
  bool Greet(env::Env& env, net::RespClient& client, Instant deadline);
  // RespClient::Send, now and then in two parts. Parks.
  bool Send(env::Env& env, net::RespClient& client, std::string_view bytes, Instant deadline);
  // RespClient::Read, without the pushes of this profile. Parks.
  std::optional<net::Reply> Read(net::RespClient& client, Instant deadline) const;

  // The steps of Send, for a client with a stream of its own. Returns how many of so many bytes are sent before the gap.
  size_t DrawFirstPart(size_t bytes);
  // Waits until the first part has probably been read alone. Parks.
  void AwaitGap(env::Env& env);

 private:
  void DrawFlags();
  void DrawPushes(ConnectionStates fixed);

  Prng prng_{0};
  std::vector<Words> greeting_;
  std::string library_;
  bool is_resp3_ = false;
  bool has_pushes_ = false;
  bool splits_requests_ = false;
};

}  // namespace norn::scenarios
