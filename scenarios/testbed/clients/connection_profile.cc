#include "scenarios/testbed/clients/connection_profile.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>

#include "engine/replication/handshake.h"

namespace norn::scenarios {
namespace {

// A greeting takes a round trip. Only a client without one sends a write to a node that stands still, on a new connection.
constexpr uint64_t kNoGreetingOneIn = 4;
constexpr Duration kRequestGapMax = Duration::Micros(200);
// One of each kind that engine/command/module_replies.h tells apart.
constexpr auto kLibraryNames =
    std::to_array<std::string_view>({"simulated", "valkey-py", "node-redis"});

// SUBSCRIBE has no other reply than such a push.
bool ConfirmsSubscription(const net::Reply& push) {
  return !push.elements.empty() && push.elements[0].text.ends_with("subscribe");
}

}  // namespace

ConnectionProfile::ConnectionProfile(const Scenario& scenario, ConnectionStates fixed, Prng& prng) {
  using namespace connection;
  if (!scenario.clients.varied) return;
  prng_ = prng.Fork();
  splits_requests_ = (fixed & kPackets) == 0 && prng_.OneIn(3);
  if (prng_.OneIn(kNoGreetingOneIn)) return;
  is_resp3_ = (fixed & kProtocol) == 0 && !prng_.OneIn(3);
  if (is_resp3_) greeting_.push_back({"HELLO", "3"});
  if ((fixed & kFlags) == 0) DrawFlags();
  if ((fixed & kRedirect) == 0 && prng_.OneIn(3))
    greeting_.push_back({"CLIENT", "CAPA", "redirect"});
  // An endpoint closes its subscribers whenever a node of 0.7.0 stops, which a writer would take for a fault.
  if (scenario.HasReleases()) fixed |= kSubscription;
  if (is_resp3_) DrawPushes(fixed);
  // The login is last, because that user may send none of the commands above.
  if ((fixed & kUser) == 0 && prng_.OneIn(2))
    greeting_.push_back({"AUTH", "writer", "writer-password"});
}

void ConnectionProfile::DrawFlags() {
  if (prng_.OneIn(3))
    greeting_.push_back({"CLIENT", "SETNAME", std::string(1 + prng_.Below(80), 'n')});
  if (prng_.OneIn(3)) {
    library_ = kLibraryNames[prng_.Below(kLibraryNames.size())];
    greeting_.push_back({"CLIENT", "SETINFO", "LIB-NAME", library_});
    if (prng_.OneIn(2)) greeting_.push_back({"CLIENT", "SETINFO", "LIB-VER", "1.0"});
  }
  if (prng_.OneIn(4)) greeting_.push_back({"CLIENT", "NO-EVICT", "ON"});
  if (prng_.OneIn(4)) greeting_.push_back({"CLIENT", "NO-TOUCH", "ON"});
}

void ConnectionProfile::DrawPushes(ConnectionStates fixed) {
  const size_t commands_before = greeting_.size();
  if ((fixed & connection::kTracking) == 0 && prng_.OneIn(2)) {
    Words& tracking = greeting_.emplace_back(Words{"CLIENT", "TRACKING", "ON"});
    if (prng_.OneIn(3)) tracking.emplace_back(prng_.OneIn(4) ? "OPTOUT" : "BCAST");
    if (prng_.OneIn(4)) tracking.emplace_back("NOLOOP");
  }
  // Other clients publish to channels that begin with a hash tag.
  if ((fixed & connection::kSubscription) == 0 && prng_.OneIn(4)) {
    greeting_.push_back(prng_.OneIn(2) ? Words{"SUBSCRIBE", "__keyevent@0__:rpush"}
                                       : Words{"PSUBSCRIBE", "{*}news"});
  }
  has_pushes_ = greeting_.size() > commands_before;
}

bool ConnectionProfile::Greet(env::Env& env, net::RespClient& client, Instant deadline) {
  if (greeting_.empty()) return true;
  std::string bytes;
  for (const Words& command : greeting_) bytes += RespCommand(command);
  if (!Send(env, client, bytes, deadline)) return false;
  for (size_t answered = 0; answered < greeting_.size();) {
    const std::optional<net::Reply> reply = client.Read(deadline);
    if (!reply) return false;
    if (reply->IsError()) {
      env.Log(env::LogLevel::kWarning,
              fmt::format("command {} of a greeting is refused: {}", answered + 1, reply->text));
      client.Close();
      return false;
    }
    if (reply->type != net::ReplyType::kPush || ConfirmsSubscription(*reply)) ++answered;
  }
  return true;
}

bool ConnectionProfile::Send(env::Env& env, net::RespClient& client, std::string_view bytes,
                             Instant deadline) {
  const size_t first = DrawFirstPart(bytes.size());
  if (!client.Send(bytes.substr(0, first), deadline)) return false;
  if (first == bytes.size()) return true;
  AwaitGap(env);
  return client.Send(bytes.substr(first), deadline);
}

std::optional<net::Reply> ConnectionProfile::Read(net::RespClient& client, Instant deadline) const {
  for (;;) {
    std::optional<net::Reply> reply = client.Read(deadline);
    if (!reply || !has_pushes_ || reply->type != net::ReplyType::kPush) return reply;
  }
}

size_t ConnectionProfile::DrawFirstPart(size_t bytes) {
  return splits_requests_ && bytes > 1 && prng_.OneIn(3) ? 1 + prng_.Below(bytes - 1) : bytes;
}

void ConnectionProfile::AwaitGap(env::Env& env) {
  env.executor().Park(env.clock().Now() + Duration::Nanos(prng_.Between(1, kRequestGapMax.ns)));
}

}  // namespace norn::scenarios
