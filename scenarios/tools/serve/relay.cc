#include "scenarios/tools/serve/relay.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/testbed/checkers/error_judge.h"

namespace norn::scenarios {
namespace {

// For bytes that need have no reply.
constexpr Duration kUnpairedPatience = Duration::Seconds(1);
constexpr size_t kListedWordBytesMax = 200;

// "": the reply is no error.
std::string_view CodeOfReply(std::string_view reply) {
  return reply.starts_with('-') ? ErrorCode(reply.substr(1)) : "";
}

}  // namespace

// ---- clients ----

std::shared_ptr<Line> Relay::Open(size_t door, uint64_t tag) {
  auto line = std::make_shared<Line>(tag, door);
  if (!stepped_) line->tunnel_ = tunnels_.Open(hands_.address(door), tag);
  CHECK(lines_.emplace(tag, line).second);
  return line;
}

void Relay::Send(Line& line, std::string_view bytes) {
  if (line.far_ != Tunnel::Far::kOpen) return;
  line.from_client_.erase(0, std::exchange(line.parsed_, 0));
  line.from_client_ += bytes;
  line.wants_more_ = false;
  stirred_.insert(line.tag);
}

void Relay::ShutNear(Line& line) {
  line.ended_ = true;
  stirred_.insert(line.tag);
}

void Relay::Take(Line& line, size_t bytes) {
  line.to_client_.erase(0, bytes);
  if (!stepped_) stirred_.insert(line.tag);
}

void Relay::Close(Line& line) {
  line.gone_ = true;
  line.to_client_.clear();
  ShutNear(line);
}

std::vector<uint64_t> Relay::News() {
  const std::set<uint64_t> news = std::exchange(news_, {});
  return {news.begin(), news.end()};
}

void Relay::Deliver(Line& line, std::string_view bytes) {
  if (line.gone_) return;
  line.to_client_ += bytes;
  news_.insert(line.tag);
}

// The client sees the end of the stream after what it was given; the node, after what it was sent.
void Relay::Cut(Line& line) {
  line.far_ = Tunnel::Far::kShut;
  line.ended_ = line.gone_ = true;
  line.from_client_.clear();
  line.parsed_ = 0;
  news_.insert(line.tag);
  stirred_.insert(line.tag);
}

// ---- the world ----

void Relay::Pump() {
  for (const auto& tunnel : tunnels_.News()) stirred_.insert(tunnel->tag);
  if (std::exchange(pumping_, true)) return;  // an order of a trap lets time pass
  while (!holds_.empty() && holds_.front()()) holds_.pop_front();
  for (const uint64_t tag : std::exchange(stirred_, {})) {
    const auto found = lines_.find(tag);
    if (found != lines_.end()) Move(*std::shared_ptr(found->second));
  }
  pumping_ = false;
}

Relay::Wait Relay::Admit() {
  if (!holds_.empty()) return Wait::kNodes;
  Wait wait = world_.now() < rest_until_ ? Wait::kNodes : Wait::kNothing;
  for (const auto& [tag, line] : lines_) {
    const auto is_idle = [&line = *line] { return line.asked_.empty() && !line.sprung_; };
    while (is_idle() && MoveRequest(*line)) {
    }
    // The node hears of it when time moves again.
    if (is_idle() && line->ended_ && line->far_ == Tunnel::Far::kOpen) Cut(*line);
    const bool expects = !line->asked_.empty() || line->unpaired_;
    if (!line->sprung_ && !(expects && world_.now() < line->patient_until_)) continue;
    const bool blocked = !line->sprung_ && !line->asked_.empty() &&
                         (line->asked_.front().request.blocks || world_.now() < line->late_until_);
    wait = std::max(wait, blocked ? Wait::kOtherClients : Wait::kNodes);
  }
  return wait;
}

void Relay::Detach(size_t door) {
  if (!stepped_) return;
  for (const auto& [tag, line] : lines_) {
    const bool idle = line->asked_.empty() && line->from_node_.empty() && !line->unpaired_ &&
                      line->parsed_ == line->from_client_.size() && !line->ended_;
    if (line->door_ != door || line->tunnel_ == nullptr || !idle ||
        !line->handshake_.restores_state())
      continue;
    tunnels_.Close(*std::exchange(line->tunnel_, nullptr));
    line->detached_ = true;
  }
}

void Relay::Move(Line& line) {
  while (CarryOut(line) && (MoveReply(line) || (!stepped_ && MoveRequest(line)))) {
  }
  if (line.sprung_) {
    stirred_.insert(line.tag);
  } else {
    MoveEnds(line);
  }
}

// ---- commands ----

void Relay::Forward(Line& line, std::string_view bytes) {
  if (line.tunnel_ == nullptr) line.tunnel_ = tunnels_.Open(hands_.address(line.door_), line.tag);
  if (std::exchange(line.detached_, false)) {
    tunnels_.Send(*line.tunnel_, line.handshake_.bytes());
    line.handshake_replies_ = line.handshake_.commands();
  }
  tunnels_.Send(*line.tunnel_, bytes);
  line.patient_until_ = world_.now() + (line.unpaired_ ? kUnpairedPatience : kPatience);
}

void Relay::Ask(Line& line, Request request, std::string_view bytes) {
  // On a new connection, WAIT and WAITAOF would confirm the write that is lost.
  if (line.detached_ && request.commands.back().name.starts_with("wait")) return Cut(line);
  line.unpaired_ = request.ends_pairing;
  Forward(line, bytes);
  line.handshake_.Add(request, bytes);
  if (line.unpaired_) return;
  const WriteBook::Id write = request.writes() ? book_.Sent({request.text, hands_.age_s()},
                                                            request.hash, request.written, line.tag)
                                               : 0;
  line.asked_.push_back({std::move(request), write});
}

// Gives the request its number, if it gets one.
void Relay::List(const Line& line, Request& request) {
  const Request::Command& last = request.commands.back();
  if (!seen_.first_door) seen_.first_door = line.door_;
  seen_.cluster_command |= last.name == "cluster";
  if (request.queued || request.sets_up || request.ends_pairing || commands_.size() == kCommandsMax)
    return;
  const auto write = std::ranges::find(request.commands, true, &Request::Command::writes);
  const Request::Command& main = write == request.commands.end() ? last : *write;
  const std::string name = &main == &last ? last.name : last.name + " " + main.name;
  commands_.push_back({.shown = request.shown,
                       .name = name.substr(0, kListedWordBytesMax),
                       .key = main.keys.empty() ? "" : main.keys[0].substr(0, kListedWordBytesMax),
                       .writes = main.writes,
                       .reads_replica = !main.writes && hands_.is_replica(line.door_)});
  request.number = commands_.size();
}

bool Relay::MoveRequest(Line& line) {
  const std::string_view input = std::string_view(line.from_client_).substr(line.parsed_);
  if (input.empty() || line.wants_more_) return false;
  if (!stepped_ && !line.tunnel_->TakesMore()) return false;
  news_.insert(line.tag);  // it may take more again
  net::CommandBatch batch;
  size_t consumed = 0;
  if (!line.unpaired_) {
    line.unpaired_ =
        line.parser_.Parse(input, {}, 1, batch, &consumed) == net::RespParser::Outcome::kError;
  }
  const std::string_view bytes = line.unpaired_ ? input : input.substr(0, consumed);
  line.parsed_ += bytes.size();
  if (line.unpaired_) {
    Forward(line, bytes);
    return true;
  }
  line.wants_more_ = batch.commands.empty();
  if (line.wants_more_) return false;
  Request request = line.reader_.Read(batch.words);
  List(line, request);
  line.sprung_ = TakeTrap(line, request, "");
  if (!line.sprung_) {
    Ask(line, std::move(request), bytes);
    return true;
  }
  const Trap& trap = line.sprung_->trap;
  if (trap.cuts()) {
    Forward(line, bytes.substr(0, std::min(trap.bytes, bytes.size() - 1)));
    line.sprung_->then = [this, &line] { Cut(line); };
  } else {
    line.sprung_->then = [this, &line, request, held = std::string(bytes),
                          delay = trap.reply_delay] {
      Ask(line, request, held);
      if (!line.unpaired_ && !line.asked_.empty()) line.asked_.back().reply_delay = delay;
    };
  }
  stirred_.insert(line.tag);
  return true;
}

// ---- replies ----

// The delay counts from the reply's first byte, and ends when the client gives up.
bool Relay::HoldsLateReply(Line& line) {
  if (!line.asked_.empty() && line.asked_.front().reply_delay > Duration{}) {
    line.late_until_ = world_.now() + std::exchange(line.asked_.front().reply_delay, {});
    line.patient_until_ = line.late_until_ + kPatience;
  }
  if (line.ended_ || world_.now() >= line.late_until_) return false;
  stirred_.insert(line.tag);
  return true;
}

bool Relay::MoveReply(Line& line) {
  if (line.tunnel_ == nullptr || (!stepped_ && line.to_client_.size() >= Tunnel::kBytesMax))
    return false;
  const bool pairs = !line.unpaired_ || !line.asked_.empty() || line.handshake_replies_ > 0;
  if (const std::string_view more = line.tunnel_->received(); !more.empty()) {
    line.from_node_ += more;
    if (pairs) line.replies_.Append(more);
    tunnels_.Take(*line.tunnel_, more.size());
  }
  if (line.from_node_.empty() || HoldsLateReply(line)) return false;
  const auto next = pairs ? line.replies_.Next() : net::ReplyParser::Result::kMalformed;
  if (next == net::ReplyParser::Result::kMore) return false;
  if (next == net::ReplyParser::Result::kMalformed) {
    line.unpaired_ = true;
    if (line.asked_.empty()) line.patient_until_ = Instant{0};
    Deliver(line, std::exchange(line.from_node_, {}));
    return true;
  }
  const std::string_view reply = line.replies_.bytes();
  line.from_node_.erase(0, reply.size());
  if (line.handshake_replies_ > 0) {
    --line.handshake_replies_;
    return true;
  }
  if (reply.starts_with('>') || line.asked_.empty()) {
    Deliver(line, reply);
    return true;
  }
  const Line::Asked asked = std::move(line.asked_.front());
  line.asked_.pop_front();
  line.sprung_ = TakeTrap(line, asked.request, reply);
  const bool cuts = line.sprung_ && line.sprung_->trap.cuts();
  const size_t bytes = cuts ? std::min(line.sprung_->trap.bytes, reply.size() - 1) : reply.size();
  Answer(line, asked, reply, bytes);
  if (!line.sprung_) {
    Deliver(line, reply);
    return true;
  }
  line.sprung_->then = [this, &line, cuts, held = std::string(reply.substr(0, bytes))] {
    Deliver(line, held);
    // If the node has died meanwhile, a reset could overtake the reply.
    if (cuts || (stepped_ && !line.detached_ && line.tunnel_->far() == Tunnel::Far::kReset))
      Cut(line);
  };
  return true;
}

// Keeps the books of a reply of which the client gets so many bytes.
void Relay::Answer(Line& line, const Line::Asked& asked, std::string_view reply, size_t bytes) {
  using End = WriteBook::End;
  const std::string_view code = CodeOfReply(reply);
  const bool heard = bytes == reply.size() && !line.gone_ && !line.ended_;
  const End of_error = code == "UNCOMMITTED" ? End::kUnanswered : End::kRefused;
  book_.Ended(asked.write,
              !code.empty() ? of_error
              : heard       ? End::kAcknowledged
                            : End::kReplyLost,
              reply);
  if (asked.request.empties) book_.LookAtAll();
  if (IsRefusalCode(code) || code == "UNCOMMITTED") rest_until_ = world_.now() + kRefusalCosts;
}

void Relay::MoveEnds(Line& line) {
  const Tunnel::Far far = line.tunnel_ == nullptr ? Tunnel::Far::kOpen : line.tunnel_->far();
  if (far == Tunnel::Far::kOpen) {
    const bool drained = line.wants_more_ || line.parsed_ == line.from_client_.size();
    if (!line.ended_ || !drained) return;
    // What is under way may still run, and the book is to know: the node closes the connection when it is through.
    if (line.tunnel_ != nullptr) {
      if (!std::exchange(line.told_end_, true)) tunnels_.ShutNear(*line.tunnel_);
      return;
    }
  } else if (!line.tunnel_->received().empty() ||
             (!stepped_ && line.to_client_.size() >= Tunnel::kBytesMax)) {
    return;
  }
  if (!line.asked_.empty()) rest_until_ = world_.now() + kRefusalCosts;
  for (const Line::Asked& asked : line.asked_)
    book_.Ended(asked.write, WriteBook::End::kUnanswered);
  Deliver(line, line.from_node_);
  if (line.far_ == Tunnel::Far::kOpen)
    line.far_ = far == Tunnel::Far::kOpen ? Tunnel::Far::kShut : far;
  news_.insert(line.tag);
  if (line.tunnel_ != nullptr) tunnels_.Close(*line.tunnel_);
  lines_.erase(line.tag);
}

// ---- traps ----

std::optional<Line::Sprung> Relay::TakeTrap(const Line& line, const Request& request,
                                            std::string_view reply) {
  const auto found = std::ranges::find_if(traps_, [&](const Trap& one) {
    if (reply.starts_with('-') && one.number == 0) return false;
    return one.waits_for_reply() == !reply.empty() && one.Matches(request);
  });
  if (found == traps_.end()) return std::nullopt;
  Trap trap = std::move(*found);
  traps_.erase(found);
  seen_.fault |= trap.number != 0;
  const size_t victim = hands_.victim(line.door_, request);
  for (OrderWords& order : trap.orders)
    std::ranges::replace(order, std::string("this"), hands_.name(victim));
  hands_.note(fmt::format(
      "{}{} fires `{}`", request.commands.size() > 1 && request.writes() ? "EXEC of " : "",
      request.writes() ? request.text : request.commands.back().name, trap.said));
  OrderPending work = trap.work == nullptr ? nullptr : trap.work(victim);
  return Line::Sprung{std::move(trap), nullptr, nullptr, std::move(work)};
}

// Gives the orders of the trap that holds the line, one after another. False: one is not done yet.
bool Relay::CarryOut(Line& line) {
  if (!line.sprung_) return true;
  Line::Sprung& sprung = *line.sprung_;
  if (sprung.work != nullptr && !sprung.work()) return false;
  sprung.work = nullptr;
  for (auto& orders = sprung.trap.orders; !orders.empty(); orders.erase(orders.begin())) {
    if (sprung.pending == nullptr) sprung.pending = hands_.give(orders.front());
    const std::optional<OrderAnswer> answer = sprung.pending();
    if (!answer) return false;
    sprung.pending = nullptr;
    if (answer->ok) continue;
    failed_orders_.push_back(
        fmt::format("{}: {}: {}", sprung.trap.said, orders.front()[0], answer->text));
    hands_.note(failed_orders_.back());
  }
  std::exchange(line.sprung_, std::nullopt)->then();
  return true;
}

std::vector<std::string> Relay::TrapFailures() const {
  std::vector<std::string> failures = failed_orders_;
  for (const Trap& trap : traps_) failures.push_back("no command fired `" + trap.said + "`");
  return failures;
}

void Relay::ForgetTraps() {
  std::erase_if(traps_, [](const Trap& trap) { return trap.number == 0; });  // not a sweep's fault
  failed_orders_.clear();
}

}  // namespace norn::scenarios
