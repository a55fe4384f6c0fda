#include "net/endpoint/stream.h"

#include <utility>

#include "engine/base/check.h"
#include "engine/command/errors.h"
#include "engine/pubsub/tracking_word.h"
#include "net/endpoint/hub.h"
#include "net/endpoint/link.h"

namespace norn::net::endpoint {
namespace {

constexpr uint64_t kReservedBytesMax = 1024 * 1024 * 1024;

}  // namespace

Stream::Stream(Hub& hub, const NodeId& node, const Session& session, StreamOwner& owner)
    : node_(node), session_(session), owner_(owner) {
  CHECK(node != hub.map().self());
  const Context fixed{.db = session.db.value, .flags = Context::FlagsOf(session)};
  link_ = hub.LinkTo(node, fixed);
  plain_ = link_->plain();
  if (plain_) context_ = fixed;
  if (link_->ended()) {
    link_.reset();
    return;
  }
  lane_.stream = link_->Attach(*this, session.peer_address);
}

Stream::~Stream() {
  if (link_ != nullptr) link_->Detach(lane_);
}

bool Stream::spent() const {
  if (link_ == nullptr) return true;
  return plain_ && idle() &&
         (!context_ || context_->db != session_.db.value ||
          context_->flags != Context::FlagsOf(session_));
}

bool Stream::Send(std::span<const std::string_view> args, Exchange* exchange,
                  const SendOptions& options) {
  CHECK(!args[0].empty());  // that would be a directive
  if (link_ == nullptr || stopped_) {
    exchange->Return({.why = link_ ? Returned::Why::kBehind : Returned::Why::kUnreachable});
    return false;
  }
  exchange->state = Exchange::State::kUnderWay;
  exchange->reply.clear();
  exchange->next = nullptr;
  exchange->turn = link_->outbox().turns();
  exchange->scripted = options.scripted;
  exchange->skipped = 0;
  if (plain_) {
    exchange->skipped = WritePlainPrelude(options);
    stopped_ = true;  // the node would run what follows a redirect
  } else {
    WritePrelude(options);
  }
  if (options.queue != nullptr) {
    for (const QueuedCommand& queued : *options.queue) {
      const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
      link_->outbox().AddCommand(lane_, words);
    }
    exchange->skipped += options.queue->size();
  }
  link_->outbox().AddCommand(lane_, args);
  (first_ == nullptr ? first_ : last_->next) = exchange;
  last_ = exchange;
  return true;
}

void Stream::Write(std::initializer_list<std::string_view> args) {
  link_->outbox().AddCommand(lane_, {args.begin(), args.size()});
}

void Stream::WriteContext(const SendOptions& options) {
  uint32_t flags = Context::FlagsOf(session_, options.billing);
  if (options.as_node) flags |= Context::kOfNode;
  if (options.at_replica) flags |= Context::kReadsAtReplica;
  const uint64_t tracking = TrackingWord(session_);
  if (context_ && rights_ == session_.rights && context_->flags == flags &&
      context_->db == session_.db.value && context_->tracking == tracking &&
      context_->name == session_.name) {
    return;
  }
  rights_ = session_.rights;
  context_ = {std::string(session_.user_name()), session_.db.value, flags, tracking, session_.name};
  const std::vector<std::string> fields = context_->Encode();
  link_->outbox().AddCommand(lane_, std::vector<std::string_view>(fields.begin(), fields.end()));
}

void Stream::WritePrelude(const SendOptions& options) {
  WriteContext(options);
  if (options.at_primary) Write({"", directive::kAtPrimary});
  if (options.after_writes) Write({"", directive::kAfterWrites});
  if (options.asking) Write({"", directive::kAsking});
  if (options.queue != nullptr) Write({"", directive::kMulti});
}

// Returns how many replies it causes.
size_t Stream::WritePlainPrelude(const SendOptions& options) {
  if (options.asking) Write({"ASKING"});
  if (options.queue != nullptr) Write({"MULTI"});
  return (options.asking ? 1 : 0) + (options.queue != nullptr ? 1 : 0);
}

void Stream::Resume() {
  CHECK(idle());
  if (!std::exchange(stopped_, false) || plain_ || link_ == nullptr) return;
  context_.reset();  // the node may have dropped one
  Write({"", directive::kResume});
}

void Stream::Unwatch() {
  if (plain_) return Abandon();
  if (link_ != nullptr) Write({"", directive::kUnwatch});
}

void Stream::Unblock(bool with_error) {
  if (link_ == nullptr) return;
  if (plain_) return link_->UnblockPlain(with_error);
  link_->outbox().AddFrame(FrameType::kUnblock, lane_.stream, with_error ? "e" : "");
}

void Stream::Abandon() {
  if (link_ == nullptr) return;
  link_->Detach(lane_);
  // What is in the outbox leaves all the same.
  for (Exchange* exchange = first_; exchange != nullptr; exchange = exchange->next) {
    exchange->turn = UINT64_MAX;
  }
  OnEnd(Returned::Why::kUnreachable, {});
}

bool Stream::OnBytes(std::string_view bytes) {
  owner_.OnGrowth(bytes.size());
  while (!bytes.empty()) {
    if (first_ == nullptr) return false;
    if (scanner_.between_replies()) kind_ = bytes[0];
    size_t taken = 0;
    const ReplyScanner::Result result = scanner_.Scan(bytes, &taken);
    if (result == ReplyScanner::Result::kMalformed) return false;
    std::string& to = kind_ == '@' || first_->skipped > 0 ? aside_ : first_->reply;
    // Growing would copy a long value again and again, each time in one step.
    if (const uint64_t due = scanner_.bytes_due(); due > 0 && due <= kReservedBytesMax) {
      to.reserve(to.size() + taken + due);
    }
    to.append(bytes.data(), taken);
    bytes.remove_prefix(taken);
    if (result == ReplyScanner::Result::kWhole && !OnWhole()) return false;
  }
  return true;
}

bool Stream::OnWhole() {
  if (kind_ == '@') {
    std::optional<Returned> returned = Returned::Decode(std::exchange(aside_, {}));
    if (!returned || plain_) return false;
    stopped_ = true;
    refusal_.clear();
    Pop().Return(*std::move(returned));
    while (!idle()) Pop().Return({.why = Returned::Why::kBehind});
    return true;
  }
  if (first_->skipped > 0) {
    --first_->skipped;
    if (refusal_.empty()) refusal_ = ErrorOfReply(aside_);
    aside_.clear();
    return true;
  }
  Exchange& exchange = Pop();
  exchange.state = Exchange::State::kAnswered;
  exchange.life = link_->status().life;
  // The client has seen none of the previous errors that EXEC speaks of.
  if (!refusal_.empty() && exchange.reply.starts_with("-EXECABORT")) {
    exchange.reply = "-" + std::string(kExecAbortedBecause) + refusal_ + "\r\n";
  }
  refusal_.clear();
  if (plain_) JudgePlainReply(exchange);
  return true;
}

// Only its text tells whether the command ran. A transaction that ran replies an array.
void Stream::JudgePlainReply(Exchange& exchange) {
  std::string_view error = ErrorOfReply(exchange.reply);
  if (error.starts_with(kExecAbortedBecause)) error.remove_prefix(kExecAbortedBecause.size());
  const std::optional<Returned::Why> why = Returned::WhyOf(error);
  if (!why) return;
  if (exchange.scripted) {
    exchange.state = Exchange::State::kLost;
  } else {
    exchange.Return({.why = *why, .error = std::string(error)});
  }
}

void Stream::OnEnd(Returned::Why why, std::string_view error, bool none_ran) {
  const std::shared_ptr<Link> link = std::move(link_);
  link->outbox().Close(lane_);
  refusal_.clear();
  while (!idle()) {
    Exchange& exchange = Pop();
    if (none_ran || exchange.turn == link->outbox().turns()) {
      exchange.Return({.why = why, .error = std::string(error)});
    } else {
      exchange.state = Exchange::State::kLost;
    }
  }
}

Exchange& Stream::Pop() {
  Exchange& exchange = *std::exchange(first_, first_->next);
  owner_.OnEnded();
  return exchange;
}

}  // namespace norn::net::endpoint
