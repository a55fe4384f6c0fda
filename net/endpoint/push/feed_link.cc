#include "net/endpoint/push/feed_link.h"

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "engine/base/knob.h"
#include "engine/fiber/spawn.h"
#include "engine/keyspace/effect_log.h"
#include "net/endpoint/push/feed_pushes.h"
#include "net/peer/login.h"
#include "net/wire/write_all.h"

namespace norn::net::endpoint {
namespace {

constexpr Duration kFeedConnectMax = Duration::Seconds(3);
constexpr size_t kFeedReadBytes = 32 * 1024;
// Relayed invalidations are all that can pile up.
constexpr size_t kFeedUnsentBytesMax = size_t{32} * 1024 * 1024;
// The other node holds every token for one such command.
constexpr Knob kWantsAtOnce("feed-wants", 512);

}  // namespace

FeedLink::FeedLink(const Surroundings& around, const NodeId& node)
    : around_(around),
      node_(node),
      uses_tls_(around.tls.Secures(PeerLinkPurpose(around.tls))),
      has_work_(around.node.env().executor()),
      heard_at_(Now()) {}

void FeedLink::Start(std::function<void()> on_change) {
  on_change_ = std::move(on_change);
  for (const auto& [want, count] : around_.node.pubsub().wants().counts()) marked_.insert(want);
  Ping();
  SpawnFiber(around_.node.env().executor(), [self = shared_from_this()] {
    const absl::Status connected = self->Connect();
    self->Close(connected.ok() ? self->Read() : connected);
  });
}

void FeedLink::Close(const absl::Status& why) {
  CHECK(!why.ok());
  if (stream_ != nullptr) stream_->Close();
  if (closed()) return;
  why_closed_ = why;
  marked_.clear();
  unsent_.Release();
  has_work_.WakeAll();
  for (const Awaited& awaited : std::exchange(awaited_, {})) awaited.on_reply(nullptr);
  on_change_();
}

// ---- sending ----

void FeedLink::Mark(const Want& want) {
  if (closed()) return;
  marked_.insert(want);
  has_work_.WakeAll();
}

void FeedLink::Send(std::span<const std::string_view> args, OnReply on_reply) {
  if (unsent_.size() > kFeedUnsentBytesMax) {
    Close(absl::ResourceExhaustedError("it does not read what is sent"));
  }
  if (closed()) return on_reply(nullptr);
  AppendWants();  // K1
  Append(args, std::move(on_reply));
  has_work_.WakeAll();
}

void FeedLink::Ping() {
  Send(kFeedPing, [this](Reply* reply) {
    if (reply == nullptr) return;
    if (reply->IsError()) return Close(absl::FailedPreconditionError(reply->text));
    if (!std::exchange(ready_, true)) on_change_();
  });
}

void FeedLink::Append(std::span<const std::string_view> args, OnReply on_reply) {
  AppendCommand(&unsent_, args);
  awaited_.push_back({Now(), std::move(on_reply)});
}

void FeedLink::AppendWants() {
  const Wants::Counts& counts = around_.node.pubsub().wants().counts();
  while (!marked_.empty()) {
    std::vector<std::string> args = {"PUBSUB._WANT"};
    for (size_t taken = 0; taken < kWantsAtOnce.value() && !marked_.empty(); ++taken) {
      Want want = std::move(marked_.extract(marked_.begin()).value());
      const auto row = counts.find(want);
      args.emplace_back(NameOf(want.kind));
      args.push_back(std::move(want.name));
      args.push_back(std::to_string(row == counts.end() ? 0 : row->second));
    }
    Append(std::vector<std::string_view>(args.begin(), args.end()), [this](Reply* reply) {
      if (reply != nullptr && reply->IsError()) Close(absl::FailedPreconditionError(reply->text));
    });
  }
}

// The hub closes a link whose node takes nothing.
void FeedLink::Write() {
  ByteBuffer leaving;
  while (!closed()) {
    AppendWants();
    if (unsent_.empty()) {
      has_work_.Wait(Instant::Never());
      continue;
    }
    leaving.Swap(unsent_);
    if (!WriteAll(*stream_, leaving.view(), Instant::Never())) {
      return Close(absl::UnavailableError("the connection was closed"));
    }
    leaving.Release(kFeedReadBytes);
  }
}

// ---- receiving ----

absl::Status FeedLink::Connect() {
  const std::optional<PeerNode> peer = around_.directory.Find(node_.view());
  if (!peer) return absl::UnavailableError("it is not known");
  const Login login{.credentials = NodeCredentials(around_.node.state(0).options()),
                    .kind = LinkKind::kEndpoint};
  absl::StatusOr<RespClient> client =
      DialPeer(around_.tls, around_.directory, *peer, login, Now() + kFeedConnectMax);
  if (!client.ok()) return client.status();
  stream_ = client->TakeStream();
  if (closed()) return why_closed_;
  // The hub pings each second. Only a reply shows that both directions work.
  watch_.emplace(around_.directory.links(), peer->id,
                 LinkWatch::Hooks{.expects_input = [this](const BusNews&) { return !closed(); },
                                  .close = [this] { stream_->Close(); }});
  SpawnFiber(around_.node.env().executor(), [self = shared_from_this()] { self->Write(); });
  return absl::OkStatus();
}

absl::Status FeedLink::Read() {
  ReplyParser parser;
  while (!closed()) {
    const ReplyParser::Result next = parser.Next();
    if (next == ReplyParser::Result::kMalformed) return absl::DataLossError("it speaks no RESP");
    if (next == ReplyParser::Result::kReply) {
      if (absl::Status taken = Take(parser.bytes()); !taken.ok()) return taken;
      continue;
    }
    around_.node.env().executor().Yield();  // the subscribers of this executor are written to
    const env::IoResult read =
        stream_->Read({parser.Reserve(kFeedReadBytes), kFeedReadBytes}, Instant::Never());
    if (!read.ok()) return absl::UnavailableError("the connection was closed");
    parser.Commit(read.bytes);
    heard_at_ = Now();
  }
  return why_closed_;
}

absl::Status FeedLink::Take(std::string_view bytes) {
  std::optional<Reply> reply = ParseReply(bytes);
  if (!reply) return absl::DataLossError("it speaks no RESP");
  if (reply->type != ReplyType::kPush) {
    if (awaited_.empty()) return absl::DataLossError("it replies to no command");
    watch_->NoteInput();
    const OnReply on_reply = std::move(awaited_.front().on_reply);
    awaited_.pop_front();
    on_reply(&*reply);
    return absl::OkStatus();
  }
  std::optional<FeedPush> push = DecodeFeedPush(*std::move(reply));
  if (!push) return absl::DataLossError("it sent a malformed push");
  if (const auto* message = std::get_if<FeedMessage>(&*push)) {
    around_.node.pubsub().DeliverFromFeed(message->kind, message->channel, message->text);
  } else if (auto* changes = std::get_if<KeyChanges>(&*push)) {
    around_.node.invalidations().Hear(std::move(*changes));
  } else if (std::holds_alternative<FeedGoodbye>(*push)) {
    got_goodbye_ = true;
    return absl::UnavailableError("it stops");
  }
  return absl::OkStatus();
}

}  // namespace norn::net::endpoint
