#include "scenarios/testbed/trace/recordings/recorded_node.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace norn::scenarios {
namespace {

namespace input = cluster::input;

// A member is stepped every 100 ms: longer than that it was not scheduled.
constexpr int64_t kStillNs = 500'000'000;

}  // namespace

void RecordedNodeReader::Began(const cluster::Member& member, bool new_life, WallTime wall) {
  EndLife();
  at_ns_ = std::max(at_ns_, wall.us * 1000);
  if (new_life || node_.lives.empty()) node_.lives.push_back({at_ns_, at_ns_});
  links_.clear();
  serves_ = false;
  routes_version_ = UINT64_MAX;
  Look(member);
  if (next_ != nullptr) next_->Began(member, new_life, wall);
}

void RecordedNodeReader::EndLife() {
  for (const auto& [peer, since_ns] : std::exchange(heard_ns_, {})) EndSilence(peer, since_ns);
}

void RecordedNodeReader::Look(const cluster::Member& member) {
  node_.id = member.view().self().id;
  node_.node_timeout = member.options().topology.node_timeout;
  node_.sync = member.options().election.sync;
  node_.single_shard = member.options().single_shard;
  const cluster::ClusterNode& self = member.view().self();
  const bool served = std::exchange(serves_, self.is_primary() && self.owns_slots() &&
                                                 member.serves() && !member.Fence().StopsCommits());
  if (serves_ && !served) node_.serving.push_back({at_ns_, at_ns_});
  if (serves_) node_.serving.back().to_ns = at_ns_;
  if (member.routes_version() == routes_version_) return;
  routes_version_ = member.routes_version();
  RecordedNode::View view{.at_ns = at_ns_, .nodes = {}};
  for (const auto& [id, node] : member.view().nodes()) {
    view.nodes[id] = {.primary = node.primary, .slots = node.slots, .witness = node.told.witness};
  }
  if (node_.views.empty() || node_.views.back().nodes != view.nodes) {
    node_.views.push_back(std::move(view));
  }
}

// Of a node in handshake the name is not its last one yet.
const cluster::NodeId& RecordedNodeReader::NodeAt(const cluster::Member& member,
                                                  cluster::LinkId link) {
  const auto known = links_.find(link);
  if (known != links_.end() && member.view().Find(known->second) != nullptr) return known->second;
  for (const cluster::LinkRow& row : member.report().Links()) links_[row.link] = row.node;
  return links_[link];
}

void RecordedNodeReader::EndSilence(const cluster::NodeId& peer, int64_t since_ns) {
  if (at_ns_ - since_ns <= std::max(kStillNs, node_.node_timeout.ns / 2)) return;
  node_.silences[peer].push_back({since_ns, at_ns_});
}

void RecordedNodeReader::Receive(const cluster::Member& member, cluster::LinkId link,
                                 std::string_view bytes) {
  const cluster::NodeId& peer = NodeAt(member, link);
  if (peer.empty()) return;
  const auto [heard, fresh] = heard_ns_.try_emplace(peer, at_ns_);
  if (!fresh) EndSilence(peer, heard->second);
  heard->second = at_ns_;
  if (!bytes.empty()) {
    clocks_.Received(number_, {.from = peer, .to = node_.id, .bytes = bytes}, at_ns_);
  }
}

void RecordedNodeReader::Heard(const cluster::Member& member, const cluster::MemberInput& input,
                               std::span<const cluster::MemberAction> actions, WallTime wall) {
  const int64_t before_ns = std::exchange(at_ns_, std::max(at_ns_, wall.us * 1000));
  node_.lives.back().to_ns = at_ns_;
  if (at_ns_ - before_ns > kStillNs) {
    node_.pauses.push_back({before_ns, at_ns_});
    serves_ = false;
    for (auto& [peer, heard_ns] : heard_ns_) heard_ns += at_ns_ - before_ns;
  }
  Look(member);
  if (const auto* message = std::get_if<input::Message>(&input)) {
    Receive(member, message->link, message->bytes);
  } else if (const auto* bytes = std::get_if<input::Bytes>(&input)) {
    Receive(member, bytes->link, {});
  } else if (const auto* traffic = std::get_if<input::Traffic>(&input)) {
    Receive(member, traffic->link, {});
  } else if (const auto* failover = std::get_if<input::Failover>(&input)) {
    node_.failovers.push_back({at_ns_, failover->mode});
  } else if (const auto* failed = std::get_if<input::ConnectFailed>(&input)) {
    if (failed->refused) node_.refusals[failed->node].push_back(at_ns_);
  } else if (const auto* step = std::get_if<input::Step>(&input)) {
    if (step->data.position) {  // since 0.6.0
      node_.keeps_files = step->data.keeps_files;
      node_.keeps_log = step->data.keeps_log;
    }
    const bool same = !node_.offsets.empty() && node_.offsets.back().offset == step->data.offset;
    if (!same) node_.offsets.push_back({at_ns_, step->data.offset});
  }
  for (const cluster::MemberAction& action : actions) {
    const auto* const send = std::get_if<cluster::member_action::Send>(&action);
    if (send == nullptr) continue;
    const cluster::NodeId& peer = NodeAt(member, send->link);
    if (peer.empty()) continue;
    clocks_.Sent(number_, {.from = node_.id, .to = peer, .bytes = send->bytes}, at_ns_);
  }
  if (next_ != nullptr) next_->Heard(member, input, actions, wall);
}

RecordedNode RecordedNodeReader::Take() {
  EndLife();
  return std::move(node_);
}

}  // namespace norn::scenarios
