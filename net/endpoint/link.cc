#include "net/endpoint/link.h"

#include <fmt/format.h>

#include <algorithm>
#include <new>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/status.h"
#include "engine/fiber/spawn.h"
#include "net/endpoint/frame_pump.h"
#include "net/endpoint/hub.h"
#include "net/endpoint/stream.h"
#include "net/peer/login.h"
#include "net/peer/peer_error.h"

namespace norn::net::endpoint {
namespace {

constexpr Duration kDialPatience = Duration::Seconds(3);
constexpr int64_t kTicksPerPing = 4;
// A node that the cluster has declared failed may still answer this one.
constexpr int64_t kSilentTicksOfFailed = kTicksPerPing + 2;

// Each must succeed before a client's command follows. MULTI is tried because a transaction is sent without waiting for it.
std::vector<std::vector<std::string_view>> PlainSetUp(const Context& context) {
  std::vector<std::vector<std::string_view>> commands = {{"MULTI"}, {"DISCARD"}};
  const auto add = [&](Context::Flag flag, std::vector<std::string_view> args) {
    if ((context.flags & flag) != 0) commands.push_back(std::move(args));
  };
  add(Context::kResp3, {"HELLO", "3"});
  add(Context::kNoTouch, {"CLIENT", "NO-TOUCH", "ON"});
  add(Context::kSync, {"CLIENT", "DURABILITY", "SYNC"});
  add(Context::kImportSource, {"CLIENT", "IMPORT-SOURCE", "ON"});
  return commands;
}

}  // namespace

Link::Link(Hub& hub, const NodeId& node, std::optional<Context> plain)
    : hub_(hub), node_(node), plain_(std::move(plain)), outbox_(hub.state().env.executor()) {
  if (plain_) outbox_.set_plain();
  outbox_.AddFrame(FrameType::kPing, 0);
}

void Link::Start(Instant not_before) {
  try {
    SpawnFiber(hub_.state().env.executor(),
               [self = shared_from_this(), not_before] { self->Run(not_before); });
  } catch (const std::bad_alloc&) {
    ended_ = true;
  }
}

void Link::Close() {
  closed_ = true;
  if (connection_ != nullptr) connection_->Close();
}

bool Link::answers() const { return up() && silent_ticks_ < kSilentTicksOfFailed; }

void Link::Tick(const MapNode* node) {
  if (node == nullptr) return Close();
  if (connection_ == nullptr) return;
  // A plain link cannot be pinged while a command waits, so the cluster bus speaks for it.
  silent_ticks_ = plain_ && node->health == cluster::Health::kUp ? 0 : silent_ticks_ + 1;
  const bool failed =
      node->health == cluster::Health::kFailed && silent_ticks_ >= kSilentTicksOfFailed;
  const Duration unanswered =
      Duration::Millis(kLinkTick.millis() * (silent_ticks_ - kTicksPerPing));
  if (failed || unanswered > hub_.timeout()) return Close();
  if (++ticks_ % kTicksPerPing == 0) outbox_.AddFrame(FrameType::kPing, 0);
}

uint32_t Link::Attach(Stream& stream, std::string_view peer_address) {
  while (!streams_.try_emplace(++last_stream_, &stream).second) {
  }
  outbox_.AddFrame(FrameType::kOpen, last_stream_, peer_address);
  return last_stream_;
}

void Link::Detach(Lane& lane) {
  outbox_.Close(lane);
  if (streams_.erase(lane.stream) > 0) outbox_.AddFrame(FrameType::kClose, lane.stream);
  if (plain_) Close();
}

void Link::UnblockPlain(bool with_error) {
  CHECK(plain_);
  if (connection_ == nullptr || std::exchange(unblocking_, true)) return;
  try {
    SpawnFiber(hub_.state().env.executor(), [self = shared_from_this(), with_error] {
      if (!self->AskToUnblock(with_error)) self->Close();
      self->unblocking_ = false;
    });
  } catch (const std::bad_alloc&) {
    Close();
  }
}

bool Link::AskToUnblock(bool with_error) {
  if (plain_client_id_.empty()) return false;
  const Instant deadline = hub_.state().env.clock().Now() + kDialPatience;
  // The request must not reach a later command of the stream.
  const uint64_t turns = outbox_.turns();
  absl::StatusOr<RespClient> client = LogIn(deadline);
  if (turns != outbox_.turns()) return true;
  if (!client.ok()) return false;
  const std::string_view args[] = {"CLIENT", "UNBLOCK", plain_client_id_,
                                   with_error ? "ERROR" : "TIMEOUT"};
  const std::optional<Reply> reply = AskPeer(*client, args, deadline);
  return reply && !reply->IsError();
}

void Link::Run(Instant not_before) {
  env::Env& env = hub_.state().env;
  while (env.clock().Now() < not_before) env.executor().Park(not_before);
  absl::StatusOr<std::unique_ptr<env::Stream>> dialed = Dial();
  if (!dialed.ok()) return FailToConnect(dialed.status());
  if (closed_) return End(Returned::Why::kUnreachable, {});
  const std::unique_ptr<env::Stream> connection = *std::move(dialed);
  connection_ = connection.get();
  const absl::Cleanup forget = [this] { connection_ = nullptr; };
  if (plain_) {
    // A blocked command sends nothing, so it would never learn that the node's host has restarted.
    connection->SetKeepAlive(
        {.idle_s = std::max(static_cast<int>(hub_.timeout().seconds() / 2), 1)});
    status_ = OwnerStatus{.life = env.entropy().Next()};
    hub_.outages().OnReached(node_);
  }
  const auto never = [] { return Instant::Never(); };
  const auto is_patient = [] { return true; };
  const auto take = [this](std::string_view* input) { return Take(input); };
  Pump(env.executor(), *connection, outbox_,
       {.deadline = never, .is_patient = is_patient, .take = take});
  if (!plain_ || !streams_.empty()) {
    ++hub_.state().stats.endpoint.lost_links;
    hub_.state().log.Verbose("The endpoint has lost its link to node {}", node_.view());
  }
  if ((status_flags_ & kHasStopped) != 0) hub_.outages().OnPlannedStop(node_, env.clock().Now());
  End(Returned::Why::kUnreachable, {});
}

absl::StatusOr<RespClient> Link::LogIn(Instant deadline) {
  const Surroundings& around = hub_.around();
  const std::optional<PeerNode> peer = around.directory.Find(node_.view());
  if (!peer || closed_) return absl::UnavailableError("it is not known");
  Login login{.credentials = NodeCredentials(hub_.state().options())};
  if (!plain_) login.kind = LinkKind::kForward;
  if (plain_ && plain_->db != 0) login.db = plain_->db;
  // The node answers a ping each second, except on a plain link.
  const auto is_pinged = [plain = plain()](const BusNews&) { return !plain; };
  return DialPeer(around.tls, around.directory, *peer, std::move(login), deadline,
                  {.expects_input = is_pinged});
}

absl::StatusOr<std::unique_ptr<env::Stream>> Link::Dial() {
  const Instant deadline = hub_.state().env.clock().Now() + std::min(kDialPatience, hub_.timeout());
  absl::StatusOr<RespClient> client = LogIn(deadline);
  if (!client.ok()) return client.status();
  if (!plain_) return client->TakeStream();
  for (const std::vector<std::string_view>& args : PlainSetUp(*plain_)) {
    const std::optional<Reply> reply = AskPeer(*client, args, deadline);
    if (!reply) return absl::UnavailableError("no answer");
    if (reply->IsError()) return absl::InvalidArgumentError(reply->text);
  }
  constexpr std::string_view kAskId[] = {"CLIENT", "ID"};
  const std::optional<Reply> id = AskPeer(*client, kAskId, deadline);
  if (!id) return absl::UnavailableError("no answer");
  if (!id->IsError()) plain_client_id_ = id->text;
  return client->TakeStream();
}

void Link::FailToConnect(const absl::Status& why) {
  if (!plain_ && PeerErrorOf(why) == PeerError::kTooOld) {
    hub_.NoteOlder(node_);
    return End(Returned::Why::kBehind, {});
  }
  const bool refused = absl::IsUnauthenticated(why) || absl::IsInvalidArgument(why);
  if (!refused || Returned::WhyOf(MessageOf(why))) {
    if (!closed_) hub_.NoteUnreachable(node_);
    return End(Returned::Why::kUnreachable, {});
  }
  if (!plain_) hub_.outages().OnSilent(node_, hub_.state().env.clock().Now());
  End(Returned::Why::kRefused, fmt::format("ERR Node {} refuses the link of this endpoint: {}",
                                           node_.short_name(), MessageOf(why)));
  if (!absl::IsUnauthenticated(why)) return;
  hub_.around().directory.Warn(fmt::format(
      "Node {} refuses the link of this endpoint ({}): check cluster-secret, or primaryuser and "
      "primaryauth.",
      node_.view(), MessageOf(why)));
}

bool Link::Take(std::string_view* input) {
  if (input->empty()) return true;
  silent_ticks_ = 0;
  if (!plain_) return TakeFrames(input, [this](const Frame& frame) { return OnFrame(frame); });
  return !streams_.empty() && streams_.begin()->second->OnBytes(std::exchange(*input, {}));
}

bool Link::OnFrame(const Frame& frame) {
  if (frame.type == FrameType::kStatus) {
    std::optional<OwnerStatus> status = OwnerStatus::Decode(frame.payload);
    if (!status) return false;
    if (!status_) hub_.outages().OnReached(node_);
    status->lacks_link = (frame.stream & kLacksLink) != 0;
    status_ = std::move(status);
    status_flags_ = frame.stream;
    return (status_flags_ & kHasStopped) == 0;
  }
  if (!status_ || (frame.type != FrameType::kData && frame.type != FrameType::kClose)) return false;
  const auto found = streams_.find(frame.stream);
  if (found == streams_.end()) return true;  // closed here meanwhile
  Stream& stream = *found->second;
  if (frame.type == FrameType::kData) return stream.OnBytes(frame.payload);
  streams_.erase(found);
  stream.OnEnd(Returned::Why::kBehind, {});
  return true;
}

void Link::End(Returned::Why why, std::string_view error) {
  ended_ = true;
  outbox_.Stop();
  std::vector<std::pair<uint32_t, Stream*>> streams(streams_.begin(), streams_.end());
  streams_.clear();
  std::ranges::sort(streams, {}, &std::pair<uint32_t, Stream*>::first);
  const bool none_ran = (status_flags_ & kHasStopped) != 0;
  for (const auto& [number, stream] : streams) stream->OnEnd(why, error, none_ran);
}

}  // namespace norn::net::endpoint
