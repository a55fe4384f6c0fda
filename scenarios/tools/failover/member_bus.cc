// The model's machine. Members see only what their carrier would show them; everything else here is bookkeeping.

#include "scenarios/tools/failover/member_bus.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/cluster/bus/bus_codec.h"
#include "engine/structs/prefetch.h"

namespace norn::scenarios {

namespace action = cluster::member_action;
using cluster::LinkId;
using cluster::Member;

namespace {

constexpr Duration kStepEvery = Duration::Millis(100);
constexpr Duration kAskEvery = Duration::Millis(1);
constexpr int64_t kSlowness = 10;
constexpr uint32_t kStepsOfMoment = 1000;
// So many events are known in order, and the next step is taken for every kStride-th of them.
constexpr size_t kStride = 4;
constexpr size_t kAhead = kStride * (Member::kExpectStages + 1) + 1;
constexpr uint16_t kPort = 6379;
constexpr uint16_t kMemberBusPort = 16379;

std::string IpOf(size_t node) {
  return fmt::format("10.{}.{}.{}", node >> 16, (node >> 8) & 255, node & 255);
}

LinkId LinkOf(uint32_t connection, int end) {
  return {uint64_t{connection} * 2 + static_cast<uint64_t>(end) + 2};
}

uint32_t ConnectionOf(LinkId link) { return static_cast<uint32_t>((link.value - 2) / 2); }

template <typename Id>
Id DrawnId(Prng& random) {
  return *Id::Parse(fmt::format("{:016x}{:016x}{:08x}", random.Next(), random.Next(),
                                random.Next() & 0xffffffff));
}

}  // namespace

MemberBus::MemberBus(const MemberBusOptions& options)
    : options_(options), random_(options.seed), nodes_(options.nodes), held_(options.nodes) {
  for (size_t i = 0; i < nodes_.size(); ++i) ids_.push_back(DrawnId<cluster::NodeId>(random_));
}

MemberBus::~MemberBus() = default;

cluster::NodeEndpoint MemberBus::EndpointOf(size_t node) {
  return {.ip = IpOf(node), .port = kPort, .bus_port = kMemberBusPort};
}

cluster::ClusterShardId MemberBus::DrawShardId(Prng& random) {
  return DrawnId<cluster::ClusterShardId>(random);
}

void MemberBus::Create(size_t index, cluster::MemberOptions options,
                       std::optional<cluster::NodesFile> file, Duration first_step_max) {
  Node& node = nodes_[index];
  CHECK(node.state == State::kDead);
  options.announced = EndpointOf(index);
  const uint64_t boot = random_.Next();
  node.state = State::kUp;
  node.paused = false;
  node.durable_version = 0;
  // Not all at once: what they do by intervals must not be in step.
  node.beat_at = now_ + Duration::Nanos(random_.Between(0, first_step_max.ns));
  node.member = std::make_unique<Member>(options, std::move(file), ids_[index],
                                         DrawShardId(random_), boot, random_.Fork(), now_, wall());
}

// ---- the queue ----

void MemberBus::Push(Event event) {
  event.seq = next_seq_++;
  event.life = nodes_[event.node].life;
  Enqueue(event);
}

void MemberBus::Enqueue(const Event& event) {
  if (soon_.empty() || event < soon_.back()) return queue_.push(event);
  const auto later = [](const Event& one, const Event& other) { return other < one; };
  soon_.insert(std::ranges::upper_bound(soon_, event, later), event);
  if (soon_.size() <= 2 * kAhead) return;
  queue_.push(soon_.back());
  soon_.pop_back();
}

const MemberBus::Event* MemberBus::Next() {
  while (soon_.size() < kAhead && !queue_.empty()) {
    soon_.push_back(queue_.top());
    queue_.pop();
  }
  return soon_.empty() ? nullptr : &soon_.front();
}

// The links of thousands of members are in no cache, and each message needs another one. What it leads to is asked for step by
// step, while others before it are at work. An event that came between the others late takes the steps that are left to it.
void MemberBus::AskAhead() {
  for (int step = 0; step <= Member::kExpectStages; ++step) {
    const size_t at = kAhead - 1 - kStride * static_cast<size_t>(step);
    if (at >= soon_.size() || soon_[at].kind != Kind::kMessage || soon_[at].asked > step) continue;
    Event& event = soon_[at];
    const int asked = event.asked++;
    if (asked == 0) {
      Prefetch(&connections_[event.what]);
    } else {
      nodes_[event.node].member->ExpectMessage(LinkOf(event.what, event.flag ? 1 : 0), asked - 1);
    }
  }
}

uint32_t MemberBus::StoreText(std::string text) {
  if (free_texts_.empty()) {
    texts_.push_back(std::move(text));
    return static_cast<uint32_t>(texts_.size() - 1);
  }
  const uint32_t at = free_texts_.back();
  free_texts_.pop_back();
  texts_[at] = std::move(text);
  return at;
}

bool MemberBus::RunUntil(Instant end, const std::function<bool()>& done) {
  if (std::exchange(interrupted_, false)) {
    for (size_t i = 0; i < nodes_.size(); ++i) Drain(i);
  }
  Instant ask_at = now_;
  while (true) {
    if (interrupted_) return false;
    const Event* const first = Next();
    const Instant next = first == nullptr ? end : first->at;
    while (done && ask_at <= std::min(next, end)) {
      now_ = std::max(now_, ask_at);
      if (done()) return true;
      ask_at = ask_at + kAskEvery;
    }
    if (next > end || first == nullptr) break;
    AskAhead();
    const Event event = *first;
    soon_.pop_front();
    now_ = std::max(now_, event.at);  // an event that was blocked is late
    Handle(event);
  }
  now_ = end;
  return false;
}

void MemberBus::Handle(const Event& event) {
  Node& node = nodes_[event.node];
  const bool stale = event.life != node.life || node.state != State::kUp;
  if (stale || (event.kind == Kind::kStep && node.step_at != event.at)) {
    if (event.kind == Kind::kMessage) free_texts_.push_back(event.text);
    return;
  }
  if (event.kind == Kind::kResume) {
    if (!node.paused) return;
    node.paused = false;
    std::deque<Event> held = std::exchange(held_[event.node], {});
    for (const Event& late : held) Handle(late);
    node.step_at = node.beat_at = now_;
    return Step(event.node);
  }
  if (node.paused) {
    if (event.kind != Kind::kStep) held_[event.node].push_back(event);
    return;
  }
  if (IsBlocked(event)) return blocked_.push_back(event);
  switch (event.kind) {
    case Kind::kStep:
      return Step(event.node);
    case Kind::kMessage:
      return HandleMessage(event);
    case Kind::kSynced:
      node.syncing = false;
      node.durable_version = node.syncing_version;
      node.member->OnSaved(node.durable_version, options_.sync_max);
      node.file = std::move(node.syncing_text);
      OnDurableSave(event.node);
      return Drain(event.node);
    case Kind::kSaveDue:
      node.save_due = false;
      if (!node.syncing) return SaveFile(event.node);
      return StartSync(event.node, {.version = node.member->file_versions().now});
    default:
      HandleLink(event);
      return AfterEvent(event.node);
  }
}

bool MemberBus::IsBlocked(const Event& event) const {
  if (event.kind == Kind::kStep || event.kind == Kind::kFailed) return false;
  if (event.kind == Kind::kSynced || event.kind == Kind::kSaveDue) return IsDiskStalled(event.node);
  const Connection& connection = connections_[event.what];
  return IsIsolated(connection.ends[0]) || IsIsolated(connection.ends[1]);
}

// The events keep their times, and so their order (W1).
void MemberBus::RetryBlocked() {
  for (const Event& event : std::exchange(blocked_, {})) {
    if (IsBlocked(event)) {
      blocked_.push_back(event);  // where Silence finds it
    } else {
      Enqueue(event);
    }
  }
}

void MemberBus::HandleMessage(const Event& event) {
  const Connection& connection = connections_[event.what];
  const int end = event.flag ? 1 : 0;
  if (connection.open[end]) {
    CHECK(cluster::DecodeBusMessage(texts_[event.text], message_).ok());
    nodes_[event.node].member->OnMessage(LinkOf(event.what, end), message_, now_, wall());
  }
  free_texts_.push_back(event.text);
  AfterEvent(event.node);
}

void MemberBus::HandleLink(const Event& event) {
  if (event.kind == Kind::kAccepted || event.kind == Kind::kConnected) BeforeNewLink(event.node);
  Member& member = *nodes_[event.node].member;
  Connection& connection = connections_[event.what];
  const int end = event.flag ? 1 : 0;
  switch (event.kind) {
    case Kind::kAccepted:
      connection.open[1] = true;
      nodes_[event.node].connections.push_back(event.what);
      return member.OnAccepted(LinkOf(event.what, 1), FactsOf(connection, 1), now_);
    case Kind::kConnected: {
      // It died on the way.
      if (!connection.open[1] && nodes_[connection.ends[1]].state != State::kUp) {
        const bool refused = nodes_[connection.ends[1]].state == State::kDead;
        return member.OnConnectFailed(TargetOf(event.what), refused, now_);
      }
      connection.open[0] = true;
      nodes_[event.node].connections.push_back(event.what);
      return member.OnLinkUp(TargetOf(event.what), LinkOf(event.what, 0), FactsOf(connection, 0),
                             now_);
    }
    case Kind::kFailed:  // flag: refused
      return member.OnConnectFailed(TargetOf(event.what), event.flag, now_);
    case Kind::kClosed:
      if (!connection.open[end]) return;
      connection.open[end] = false;
      return member.OnLinkDown(LinkOf(event.what, end), now_, /*is_orderly=*/true);
    default:
      CHECK(false);
  }
}

void MemberBus::Step(size_t index) {
  Node& node = nodes_[index];
  node.step_at = Instant::Never();
  node.steps_now = node.stepped_at == now_ ? node.steps_now + 1 : 0;
  node.stepped_at = now_;
  CHECK(node.steps_now < kStepsOfMoment);  // W4
  while (node.beat_at <= now_) node.beat_at = node.beat_at + kStepEvery;
  node.member->Step(DataOf(index), now_, wall());
  AfterEvent(index);
}

// ---- what members ask for ----

void MemberBus::AfterEvent(size_t index) {
  Node& node = nodes_[index];
  BeforeActions(index);
  node.member->TakeActions(taken_);
  for (size_t i = 0; i < taken_.size(); ++i) {
    if (i + kAhead < taken_.size()) {
      const auto* soon = std::get_if<action::Send>(&taken_[i + kAhead]);
      if (soon != nullptr) Prefetch(&connections_[ConnectionOf(soon->link)]);
    }
    cluster::MemberAction& action = taken_[i];
    if (node.syncing || interrupted_ || !node.todo.empty()) {
      node.todo.push_back(std::move(action));
    } else {
      Perform(index, action);
    }
  }
  const Instant asked = std::max(node.member->next_at(), node.stepped_at + options_.step_gap);
  StepAt(index, std::max(now_, std::min(node.beat_at, asked)));
}

void MemberBus::StepAt(size_t index, Instant due) {
  Node& node = nodes_[index];
  if (due < node.step_at) {
    node.step_at = due;
    Push({.at = due, .kind = Kind::kStep, .node = static_cast<uint32_t>(index)});
  }
}

void MemberBus::Drain(size_t index) {
  Node& node = nodes_[index];
  while (!node.syncing && !interrupted_ && !node.todo.empty()) {
    cluster::MemberAction next = std::move(node.todo.front());
    node.todo.pop_front();
    Perform(index, next);
  }
}

// What is saved is what the member holds now, so that the Saves behind this one may be done too (W2).
void MemberBus::StartSync(size_t index, const action::Save& save) {
  Node& node = nodes_[index];
  if (save.version <= node.durable_version) return;
  if (!save.durable && options_.save_delay != Duration()) {
    if (std::exchange(node.save_due, true)) return;
    return Push({.at = now_ + options_.save_delay,
                 .kind = Kind::kSaveDue,
                 .node = static_cast<uint32_t>(index)});
  }
  std::string text;
  if (options_.keep_files) text = cluster::NodesFileText(node.member->report().File());
  const Duration takes =
      Duration::Nanos(random_.Between(options_.sync_min.ns, options_.sync_max.ns));
  if (!save.durable) {
    // Nobody waits for it, but who wants a sync next waits until it is done.
    node.file = std::move(text);
    if (node.saver_free_at < now_) node.saver_free_at = now_ + takes;
    return;
  }
  node.syncing = true;
  node.syncing_version = node.member->file_versions().now;
  node.syncing_text = std::move(text);
  node.saver_free_at = std::max(now_, node.saver_free_at) + takes;
  Push({.at = node.saver_free_at, .kind = Kind::kSynced, .node = static_cast<uint32_t>(index)});
}

void MemberBus::SaveFile(size_t index) {
  Node& node = nodes_[index];
  const uint64_t version = node.member->file_versions().now;
  if (std::exchange(node.durable_version, version) == version) return;
  node.file = cluster::NodesFileText(node.member->report().File());
  node.member->OnSaved(version, options_.sync_max);
}

std::optional<cluster::NodesFile> MemberBus::SavedFile(size_t index) const {
  CHECK(options_.keep_files);
  if (nodes_[index].file.empty()) return std::nullopt;
  absl::StatusOr<cluster::NodesFile> file = cluster::ParseNodesFile(nodes_[index].file, false);
  CHECK(file.ok());
  return *std::move(file);
}

void MemberBus::Perform(size_t index, cluster::MemberAction& action) {
  if (auto* send = std::get_if<action::Send>(&action)) {
    Send(index, *send);
  } else if (const auto* save = std::get_if<action::Save>(&action)) {
    StartSync(index, *save);
  } else if (const auto* connect = std::get_if<action::Connect>(&action)) {
    Connect(index, *connect);
  } else if (const auto* close = std::get_if<action::Close>(&action)) {
    CloseEnd(ConnectionOf(close->link), static_cast<int>(close->link.value % 2));
  } else {
    Apply(index, action);
  }
}

cluster::LinkFacts MemberBus::FactsOf(const Connection& connection, int end) const {
  return {.peer_ip = IpOf(connection.ends[1 - end]), .local_ip = IpOf(connection.ends[end])};
}

const cluster::NodeId& MemberBus::TargetOf(uint32_t connection) const {
  const auto found = handshake_ids_.find(connection);
  return found != handshake_ids_.end() ? found->second : ids_[connections_[connection].ends[1]];
}

std::optional<size_t> MemberBus::NodeAt(const std::string& ip) const {
  size_t node = 0;
  size_t part = 0;
  for (const char c : ip.substr(3)) {  // behind "10."
    if (c != '.') {
      part = part * 10 + static_cast<size_t>(c - '0');
    } else {
      node = node * 256 + std::exchange(part, 0);
    }
  }
  node = node * 256 + part;
  return node < nodes_.size() ? std::optional(node) : std::nullopt;
}

// ---- links ----

Duration MemberBus::Latency(const Connection& connection) {
  const int64_t drawn = random_.Between(options_.latency_min.ns, options_.latency_max.ns);
  return Duration::Nanos(connection.slow ? drawn * kSlowness : drawn);
}

Instant MemberBus::ArrivalAt(Connection& connection, int end) {
  Instant& last = connection.last_at[end];
  last = std::max(now_ + Latency(connection), last + Duration::Nanos(1));  // W1
  return last;
}

void MemberBus::Send(size_t index, action::Send& send) {
  const uint32_t at = ConnectionOf(send.link);
  const int from = static_cast<int>(send.link.value % 2);
  Connection& connection = connections_[at];
  CHECK(connection.ends[from] == index);
  ++messages_;
  bytes_ += send.bytes.size();
  const uint32_t to = connection.ends[1 - from];
  if (!connection.open[from] || nodes_[to].state != State::kUp) return;
  Push({.at = ArrivalAt(connection, 1 - from),
        .kind = Kind::kMessage,
        .node = to,
        .what = at,
        .text = StoreText(std::move(send.bytes)),
        .flag = from == 0});
}

void MemberBus::Connect(size_t index, const action::Connect& connect) {
  const std::optional<size_t> to = NodeAt(connect.ip);
  CHECK(to.has_value());
  const auto at = static_cast<uint32_t>(connections_.size());
  Connection& connection = connections_.emplace_back(
      Connection{.ends = {static_cast<uint32_t>(index), static_cast<uint32_t>(*to)}});
  connection.slow = random_.Below(100) < options_.slow_links_percent;
  if (connect.node != ids_[*to]) handshake_ids_[at] = connect.node;
  const auto self = static_cast<uint32_t>(index);
  if (IsSilent(*to) || IsIsolated(*to) || IsIsolated(index)) {
    return Push(
        {.at = now_ + options_.connect_timeout, .kind = Kind::kFailed, .node = self, .what = at});
  }
  const Instant there = ArrivalAt(connection, 1);
  if (nodes_[*to].state == State::kDead) {
    return Push({.at = there + Latency(connection),
                 .kind = Kind::kFailed,
                 .node = self,
                 .what = at,
                 .flag = true});
  }
  Push({.at = there,
        .kind = Kind::kAccepted,
        .node = static_cast<uint32_t>(*to),
        .what = at,
        .flag = true});
  connection.last_at[0] = there + Latency(connection);
  Push({.at = connection.last_at[0], .kind = Kind::kConnected, .node = self, .what = at});
}

void MemberBus::CloseEnd(uint32_t at, int end) {
  Connection& connection = connections_[at];
  connection.open[end] = false;
  const uint32_t other = connection.ends[1 - end];
  Push({.at = ArrivalAt(connection, 1 - end),
        .kind = Kind::kClosed,
        .node = other,
        .what = at,
        .flag = end == 0});
}

// ---- faults ----

void MemberBus::Silence(size_t index) {
  Node& node = nodes_[index];
  // What an isolation has kept in its sockets is lost.
  for (Event& event : blocked_) {
    if (event.kind == Kind::kMessage && connections_[event.what].ends[event.flag ? 0 : 1] == index)
      --event.life;
  }
  node.state = State::kSilent;
  node.paused = false;
  node.todo.clear();
  ++node.life;
}

void MemberBus::Kill(size_t index) {
  Node& node = nodes_[index];
  for (const uint32_t at : node.connections) {
    const int end = connections_[at].ends[0] == index ? 0 : 1;
    if (connections_[at].open[end]) CloseEnd(at, end);
  }
  node.connections.clear();
  node.state = State::kDead;
  node.todo.clear();
  node.paused = node.syncing = node.save_due = false;
  node.step_at = Instant::Never();
  held_[index].clear();
  ++node.life;
}

void MemberBus::Pause(size_t index, Duration span) {
  Node& node = nodes_[index];
  if (node.paused || node.state != State::kUp) return;
  node.paused = true;
  Push({.at = now_ + span, .kind = Kind::kResume, .node = static_cast<uint32_t>(index)});
}

void MemberBus::SetIsolated(size_t index, bool isolated) {
  nodes_[index].isolated = isolated;
  RetryBlocked();
}

void MemberBus::SetDiskStalled(size_t index, bool stalled) {
  nodes_[index].disk_stalled = stalled;
  RetryBlocked();
}

}  // namespace norn::scenarios
