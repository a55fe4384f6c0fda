#include "net/spread/catch_up.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/fiber/spawn.h"

namespace norn::net {
namespace {

constexpr Duration kCatchUpTick = Duration::Millis(100);
constexpr Duration kCatchUpTurn = Duration::Seconds(1);
// With enough votes, a node that is up but silent is waited for only this long.
constexpr Duration kCatchUpStragglers = Duration::Seconds(1);
constexpr Duration kCatchUpPauseMin = Duration::Millis(50);
constexpr Duration kCatchUpPauseMax = Duration::Seconds(1);
constexpr size_t kCatchUpAsksMax = 32;

}  // namespace

CatchUp::CatchUp(Node& node, Exchange& exchange, OwnCopy& own, PeerDirectory& directory,
                 std::function<void(const std::string&)> greet)
    : node_(node),
      exchange_(exchange),
      own_(own),
      directory_(directory),
      greet_(std::move(greet)),
      news_(node.env().executor()) {
  for (uint32_t i = 0; i < node.executor_count(); ++i) {
    gates_.push_back(std::make_unique<Gate>(node.env().executor()));
  }
}

void CatchUp::Start() {
  if (std::exchange(started_, true)) return;
  stepped_at_ = lapsed_at_ = Now();
  SpawnFiber(node_.env().executor(), [this] {
    while (true) {
      Step();
      news_.Wait(Now() + kCatchUpTick);
    }
  });
}

void CatchUp::Lapse() {
  ++lapses_;
  lapsed_at_ = Now();
  caught_up_ = false;
  for (auto& [id, peer] : peers_) {
    peer = {.up = peer.up, .busy = peer.busy, .run = std::move(peer.run)};
  }
  news_.WakeAll();
}

// Others suspect a node after one node timeout, and then change things without it.
Duration CatchUp::Lease() const {
  const int64_t timeout_ms = node_.state(0).options().cluster_node_timeout;
  return Duration::Millis(std::clamp<int64_t>(timeout_ms * 3 / 4, 300, 60'000));
}

void CatchUp::Step() {
  const cluster::Topology& view = exchange_.view();
  const cluster::Electorate& voters = view.electorate();
  const bool in_every_majority = view.VotesOf(view.self()) + voters.quorum() > voters.size;
  const bool hears = in_every_majority || view.self().hears_quorum || view.state().ok;
  const bool stalled = Now() - std::exchange(stepped_at_, Now()) >= Lease();
  const bool no_voters = voters.size == 0;
  if (!hears || stalled) own_.NoteAbsence();
  if (std::exchange(hears_quorum_, hears) != hears || stalled) Lapse();
  if (std::exchange(told_without_voters_, no_voters) != no_voters) {
    Lapse();
    Tell(false);
  }
  FollowView();
  own_.Tick();
  AskDue();
  caught_up_ = caught_up_ || HasCaughtUp();
  if (NORN_PLANTED("spread-serves-behind")) return Tell(true);
  const config::Options& options = node_.state(0).options();
  const bool must_join =
      !options.cluster_seeds.empty() || options.endpoint_only || options.cluster_witness;
  Tell(caught_up_ && hears && !(no_voters && must_join));  // U3
}

void CatchUp::FollowView() {
  const cluster::Topology& view = exchange_.view();
  std::erase_if(peers_, [&](const auto& entry) {
    return !entry.second.busy && view.Find(*cluster::NodeId::Parse(entry.first)) == nullptr;
  });
  for (const auto& [id, node] : view.nodes()) {
    if (&node == &view.self()) continue;
    Peer& peer = peers_[id.str()];
    const bool up = Exchange::IsUp(node);
    if (std::exchange(peer.up, up) || !up) continue;
    peer.due = true;
    peer.again_at = Instant::Past();
    peer.pause = {};
  }
  if (peers_.empty() || Now() < next_turn_at_) return;
  next_turn_at_ = Now() + kCatchUpTurn;
  auto next = peers_.upper_bound(last_in_turn_);
  if (next == peers_.end()) next = peers_.begin();
  last_in_turn_ = next->first;
  if (!own_.empty()) next->second.due = true;
}

void CatchUp::AskDue() {
  auto busy = static_cast<size_t>(
      std::ranges::count_if(peers_, [](const auto& entry) { return entry.second.busy; }));
  for (auto& entry : peers_) {
    Peer& peer = entry.second;
    if (!peer.due || !peer.up || peer.busy || Now() < peer.again_at) continue;
    if (busy++ >= kCatchUpAsksMax) return;
    peer.due = false;
    peer.busy = true;
    SpawnFiber(node_.env().executor(), [this, id = entry.first] { AskPeer(id); });
  }
}

void CatchUp::AskPeer(const std::string& node) {
  const uint64_t lapses = lapses_;
  const Exchange::Outcome outcome = exchange_.Ask(node, {}, Now() + exchange_.patience());
  const bool level = outcome.ok() && outcome->verdict == spread::Response::Verdict::kDone;
  const bool too_old = absl::IsUnimplemented(outcome.status());  // so it has no records
  if (absl::IsPermissionDenied(outcome.status()) || (too_old && !own_.empty())) {
    directory_.Warn(fmt::format("Users and settings do not reach node {}: it {}", node,
                                MessageOf(outcome.status())));
  }
  Peer& peer = peers_.at(node);  // stays while it is busy
  if (level && std::exchange(peer.run, outcome->run) != outcome->run) greet_(node);
  peer.busy = false;
  news_.WakeAll();
  if (lapses != lapses_) return;
  peer.tried = true;
  if (too_old || (level && outcome->sees_up)) {
    peer.confirmed = true;
    peer.pause = {};
    return;
  }
  peer.due = true;
  peer.pause = std::clamp(peer.pause + peer.pause, kCatchUpPauseMin, kCatchUpPauseMax);
  peer.again_at = Now() + peer.pause;
}

bool CatchUp::HasCaughtUp() const {
  const cluster::Topology& view = exchange_.view();
  uint32_t votes = view.VotesOf(view.self());
  bool all_tried = true;
  bool all_confirmed = true;
  for (const auto& [id, peer] : peers_) {
    if (peer.confirmed) votes += exchange_.VotesOf(id);
    all_tried &= peer.tried || !peer.up;
    all_confirmed &= peer.confirmed || !peer.up;
  }
  if (!own_.settings_in_force()) return false;
  if (!all_tried && Now() - lapsed_at_ < kCatchUpStragglers) return false;
  // An operator may have made a minority serve.
  return votes + view.electorate().quorum() > view.electorate().size ||
         (all_confirmed && view.state().ok && !view.self().hears_quorum);
}

void CatchUp::Tell(bool current) {
  const Instant until = current ? Now() + Lease() : Instant::Past();
  const bool was_current = told_until_ != Instant::Past();
  // Each renewal wakes every thread.
  const Duration renewal = std::max(kCatchUpTick, Lease() / 8);
  if (current == was_current && (!current || until < told_until_ + renewal)) return;
  told_until_ = until;
  for (uint32_t i = 0; i < node_.executor_count(); ++i) {
    PostCall(node_.env().executor(), i, [this, i, until, without_voters = told_without_voters_] {
      gates_[i]->until = until;
      gates_[i]->without_voters = without_voters;
      gates_[i]->opened.WakeAll();
    });
  }
}

bool CatchUp::IsCurrent() {
  const auto executor = static_cast<uint32_t>(node_.env().executor().Current());
  const Gate& gate = *gates_[executor];
  return Now() < gate.until &&
         !(gate.without_voters && !node_.state(executor).routes.nodes.empty());
}

bool CatchUp::AwaitCurrent(Instant deadline) {
  Gate& gate = *gates_[node_.env().executor().Current()];
  while (!IsCurrent()) {
    if (gate.opened.Wait(deadline) == env::ParkResult::kDeadline) return false;
  }
  return true;
}

}  // namespace norn::net
