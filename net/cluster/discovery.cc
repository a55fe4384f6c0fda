#include "net/cluster/discovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/one_line.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/spawn.h"
#include "engine/node/node_slot_keys.h"
#include "net/cluster/internal_order.h"
#include "net/wire/address_text.h"

namespace norn::net {
namespace {

constexpr Duration kDiscoveryRound = Duration::Millis(500);
constexpr Duration kDiscoveryAskMax = Duration::Seconds(2);
// A node that serves asks its seeds less often, so that a seed of a large cluster is asked 100 times a second at most.
constexpr Duration kSeedsPeriodMin = Duration::Seconds(1);
constexpr Duration kSeedsPeriodPerNode = Duration::Millis(10);
// The founders must stay empty this long: nodes that outlived all of them get a turn to meet them first.
constexpr Duration kFoundersEmptyFor = Duration::Millis(1500);

struct SeedAddress {
  std::string host;
  uint16_t bus_port = 0;  // 0: this node's own
};

// The network would take "unix:1" for a path.
bool IsSeedHost(std::string_view host) {
  return !host.empty() && cluster::IsPlainText(host) && host != "unix" &&
         !host.starts_with("unix:");
}

// "host", "host:port", "::1" or "[::1]:port".
std::optional<SeedAddress> ParseSeed(std::string_view seed) {
  const bool bracketed = seed.starts_with('[');
  if (!bracketed && std::ranges::count(seed, ':') != 1) return SeedAddress{std::string(seed)};
  const size_t colon = seed.rfind(':');
  if (colon == std::string_view::npos || colon == 0) return std::nullopt;
  if (bracketed && seed.find(']') != colon - 1) return std::nullopt;
  const std::optional<uint64_t> port = ParseUint64(seed.substr(colon + 1));
  if (!port || *port == 0 || *port > UINT16_MAX) return std::nullopt;
  return SeedAddress{HostOfAddress(seed), static_cast<uint16_t>(*port)};
}

using RecoveryStep = cluster::Recovery::Step;
using SeedAnswers = std::vector<std::optional<cluster::SeedAnswer>>;

// A step waits for the news that would make it needless: a FORGET, a claim of slots, a node that has just joined.
constexpr Duration kGossipWait = Duration::Millis(1500);
// A seed that has just joined looks like one of another cluster, until the gossip about it arrives.
constexpr Duration kSupersededWait = Duration::Seconds(5);

// Tells whether the condition has held for so long. `since` is its memory.
bool HasHeld(bool condition, std::optional<Instant>& since, Duration duration, Instant now) {
  if (!condition) since.reset();
  if (condition && !since) since = now;
  return since && now - *since >= duration;
}

}  // namespace

absl::Status CheckSeeds(const config::Options& options) {
  for (const std::string& seed : options.cluster_seeds) {
    const std::optional<SeedAddress> parsed = ParseSeed(seed);
    if (parsed && IsSeedHost(parsed->host)) continue;
    return absl::InvalidArgumentError(
        fmt::format("cluster-seeds: '{}' is neither host nor host:bus-port", seed));
  }
  if (static_cast<size_t>(options.cluster_founders) > options.cluster_seeds.size()) {
    return absl::InvalidArgumentError("cluster-founders is more than the number of cluster-seeds");
  }
  if (options.cluster_replace_by_name && options.cluster_seeds.empty()) {
    return absl::InvalidArgumentError("cluster-replace-by-name needs cluster-seeds");
  }
  return absl::OkStatus();
}

Discovery::Discovery(Node& node, ClusterControl& cluster, cluster::RecordedMember& member,
                     ClusterLogins& logins, BusDoor& door, std::function<void()> pump,
                     std::function<void()> drop_keys)
    : node_(node),
      cluster_(cluster),
      member_(member),
      logins_(logins),
      door_(door),
      pump_(std::move(pump)),
      drop_keys_(std::move(drop_keys)) {}

void Discovery::Start(uint16_t own_bus_port) {
  own_bus_port_ = own_bus_port;
  SpawnFiber(node_.env().executor(), [this] { Run(); });
}

void Discovery::Run() {
  while (!ended_) {
    if (!options().cluster_seeds.empty()) {
      if (Now() >= seeds_due_) AskSeeds();
      ForgetReplaced();
      if (options().cluster_replace_by_name) Recover();
    }
    AskLostMembers();
    node_.env().executor().Park(Now() + kDiscoveryRound);
  }
}

std::optional<Discovery::Sighting> Discovery::Ask(const std::string& host, uint16_t bus_port,
                                                  const cluster::NodeId& expected) {
  if (ended_) return std::nullopt;
  if (bus_port == 0) bus_port = own_bus_port_;
  absl::StatusOr<BusStream> made =
      door_.Connect(AddressText(host, bus_port), expected, Now() + kDiscoveryAskMax);
  if (!made.ok() || ended_) return std::nullopt;
  return Sighting{HostOfAddress(made->stream->PeerAddress()), bus_port, std::move(made->peer)};
}

bool Discovery::IsLost(const cluster::ClusterNode& node) const {
  return &node != &member_->view().self() && !member_->AnswersOnLink(node.id);
}

void Discovery::Seek(const cluster::NodeId& id, const Sighting& seen) {
  const cluster::ClusterNode* const node = member_->view().Find(id);
  if (node == nullptr || !IsLost(*node)) return;
  if (node->endpoint.ip == seen.ip && node->endpoint.bus_port == seen.bus_port) return;
  member_.Do(cluster::input::Seek{
      .id = id, .endpoint = {.ip = seen.ip, .bus_port = seen.bus_port}, .now = Now()});
  pump_();
}

// ---- seeds ----

void Discovery::AskSeeds() {
  CountKeys();
  const std::vector<std::string> seeds = options().cluster_seeds;
  std::vector<std::optional<cluster::SeedAnswer>> answers;
  std::set<cluster::NodeId> foreign;
  size_t answering = 0;
  for (const std::string& seed : seeds) {
    const SeedAddress address = ParseSeed(seed).value();  // CheckSeeds
    const std::optional<Sighting> seen = Ask(address.host, address.bus_port, {});
    answers.emplace_back();
    // A server without the secret is no seed, even while none is required.
    if (!seen || seen->peer.id.empty()) continue;
    answers.back() = {seen->peer.id, seen->peer.standing};
    ++answering;
    OnSeed(*seen, foreign);
  }
  seeds_answering_ = answering;
  foreign_ = std::move(foreign);
  if (!ended_ && !answers.empty()) FoundIfDue(answers);
  if (!ended_ && options().cluster_replace_by_name && options().cluster_founders > 0 &&
      std::ssize(answers) >= options().cluster_founders) {
    FoundAgainIfDue(answers);
    JoinFoundersIfDue(answers);
  }
  if (!member_->view().health().state().ok) return;
  const auto nodes = static_cast<int64_t>(member_->view().nodes().size());
  seeds_due_ = Now() + std::max(kSeedsPeriodMin, kSeedsPeriodPerNode * nodes);
}

// Only a node that is alone needs to know, and only for founding.
void Discovery::CountKeys() {
  const cluster::Topology& view = member_->view();
  if (view.nodes().size() > 1 || view.self().owns_slots()) return logins_.SetHasKeys(true);
  ExecutorState& state = node_.state(0);
  LockSet tokens(node_.env().executor(), state.partitions);
  tokens.Collect(EveryPartition(state.shard_count));
  logins_.SetHasKeys(NodeSlotKeys(node_).KeyCount() > 0);
}

void Discovery::OnSeed(const Sighting& seed, std::set<cluster::NodeId>& foreign) {
  const cluster::Topology& view = member_->view();
  const cluster::NodeId& id = seed.peer.id;
  if (view.Find(id) != nullptr) return Seek(id, seed);
  // A MEET would overrule the FORGET.
  if (view.IsForgotten(id, Now())) return;
  if (cluster::ShouldMeet(logins_.Standing(), seed.peer.standing, options().cluster_founders > 0)) {
    member_.Do(cluster::input::Meet{.endpoint = {.ip = seed.ip, .bus_port = seed.bus_port},
                                    .now = Now(),
                                    .wall = node_.env().clock().Wall()});
    return pump_();
  }
  if (seed.peer.standing != cluster::Standing::kServing) return;
  foreign.insert(id);
  // The first time, gossip about it may be on its way.
  if (!foreign_.contains(id)) return;
  logins_.NoteRefused(AddressText(seed.ip, seed.bus_port),
                      "this seed serves in another cluster of the same name and secret");
}

void Discovery::FoundIfDue(const std::vector<std::optional<cluster::SeedAnswer>>& answers) {
  const auto founders = static_cast<size_t>(options().cluster_founders);
  const cluster::Standing own = logins_.Standing();
  const bool alone = own == cluster::Standing::kEmpty || own == cluster::Standing::kAlone;
  obstacle_ = founders > 0 && alone ? cluster::WhyNotFound(answers, founders) : "";
  const bool is_first = answers.front() && answers.front()->id == member_->view().self().id;
  if (founders == 0 || own != cluster::Standing::kEmpty || !is_first || !obstacle_.empty()) {
    all_empty_since_.reset();
  } else if (!all_empty_since_) {
    all_empty_since_ = Now();
  } else if (Now() - *all_empty_since_ >= kFoundersEmptyFor) {
    obstacle_ =
        GiveOrder(cluster_, ClusterOrder::kAddSlotsRange,
                  std::array<std::string_view, 4>{"CLUSTER", "ADDSLOTSRANGE", "0", "16383"});
    if (obstacle_.empty()) {
      node_.state(0).log.Notice("Founded the cluster: all {} founders are empty.", founders);
    }
  }
  // The bus answers "not empty" until it has learned the first count of keys, so this node's own answer can be out of date.
  const bool is_outdated = std::ranges::any_of(answers, [&](const auto& answer) {
    return answer && answer->id == member_->view().self().id && answer->standing != own;
  });
  if (!obstacle_.empty() && !is_outdated && obstacle_pace_.Due(obstacle_, Now())) {
    node_.state(0).log.Notice("This node founds no cluster: {}.", obstacle_);
  }
}

// ---- members ----

void Discovery::AskLostMembers() {
  std::set<cluster::NodeId> lost;
  for (const auto& [id, node] : member_->view().nodes()) {
    if (!node.told.hostname.empty() && IsLost(node)) lost.insert(id);
  }
  // A link that broke a moment ago is made again without a resolver.
  const std::set<cluster::NodeId> before = std::exchange(lost_, lost);
  for (const cluster::NodeId& id : lost) {
    const cluster::ClusterNode* const node = member_->view().Find(id);
    if (!before.contains(id) || node == nullptr || !IsLost(*node)) continue;
    const std::string hostname = node->told.hostname;
    if (!IsSeedHost(hostname)) continue;
    if (const std::optional<Sighting> seen = Ask(hostname, node->endpoint.bus_port, id)) {
      Seek(id, *seen);
    }
  }
}

// One in a round, because the order parks and the view moves on.
void Discovery::ForgetReplaced() {
  const std::vector<cluster::NodeId> replaced =
      cluster::ReplacedNodes(member_->view(), member_->options().announced.bus_port);
  if (replaced.empty() || ended_) return;
  const std::string id = replaced.front().str();
  if (GiveOrder(cluster_, ClusterOrder::kForget,
                std::array<std::string_view, 3>{"CLUSTER", "FORGET", id})
          .empty()) {
    node_.state(0).log.Notice("Node {} was replaced: a node with another id has its name.", id);
  }
}

std::string Discovery::Info() const {
  if (options().cluster_seeds.empty()) return "";
  std::string info = fmt::format("cluster_seeds_answering:{}\r\n", seeds_answering_);
  if (!obstacle_.empty()) info += fmt::format("cluster_not_founded:{}\r\n", OnOneLine(obstacle_));
  return info;
}

// ---- cluster-replace-by-name ----
//
// The steps of engine/cluster/view/replacement.h, and two cases that need the seeds' answers.
// If no owner of slots is left, the first founder takes all slots. If the founders have founded another cluster before the other nodes
// found them, those nodes drop their keys and join it.

void Discovery::Order(ClusterOrder order, const std::vector<std::string>& args,
                      std::string_view what) {
  const std::string error =
      GiveOrder(cluster_, order, std::vector<std::string_view>(args.begin(), args.end()));
  node_.state(0).log.Warning("cluster-replace-by-name: {}{}{}", what,
                             error.empty() ? "." : ". That failed: ", error);
}

void Discovery::Recover() {
  if (ended_ || node_.IsShuttingDown()) return;
  const cluster::Recovery next =
      cluster::NextRecovery(member_->view(), member_->options().announced.bus_port,
                            member_->election().LacksQuorum(Now()));
  if (std::exchange(recovery_, next) != next) recovery_since_ = Now();
  // An election that can succeed does so first.
  const Duration wait = next.step == RecoveryStep::kForceFailover
                            ? kGossipWait + member_->view().options().node_timeout
                        : next.step == RecoveryStep::kForget ? Duration()
                                                             : kGossipWait;
  if (Now() - recovery_since_ < wait) return;
  recovery_ = {};
  switch (next.step) {
    case RecoveryStep::kNone:
      return;
    case RecoveryStep::kForget:
      return Order(ClusterOrder::kForget, {"CLUSTER", "FORGET", next.node.str()},
                   "forgetting node " + next.node.str() + ", whose name a new node has");
    case RecoveryStep::kForceFailover:
      return Order(ClusterOrder::kFailover, {"CLUSTER", "FAILOVER", "FORCE"},
                   "taking over from the replaced primary, whose last writes may be lost");
    case RecoveryStep::kTakeOver:
      return Order(ClusterOrder::kFailover, {"CLUSTER", "FAILOVER", "TAKEOVER"},
                   "going on without a majority, since its voters were replaced");
    case RecoveryStep::kTakeSlots:
      return TakeSlots(cluster::UnownedSlots(member_->view()));
  }
}

void Discovery::TakeSlots(const SlotSet& slots) {
  std::vector<std::string> args = {"CLUSTER", "ADDSLOTSRANGE"};
  for (const SlotRange& range : slots.Ranges()) {
    args.push_back(std::to_string(range.first.value));
    args.push_back(std::to_string(range.last.value));
  }
  Order(ClusterOrder::kAddSlotsRange, args,
        "taking " + std::to_string(slots.count()) + " slots whose nodes and keys are gone");
}

// A member that still knows an owner has yet to learn that it is gone, or knows that it is not.
bool Discovery::AnyMemberServes() {
  std::vector<std::pair<cluster::NodeId, cluster::NodeEndpoint>> members;
  for (const auto& [id, node] : member_->view().nodes()) {
    if (member_->AnswersOnLink(id) && &node != &member_->view().self()) {
      members.emplace_back(id, node.endpoint);
    }
  }
  return std::ranges::any_of(members, [&](const auto& member) {
    const std::optional<Sighting> seen =
        Ask(member.second.ip, member.second.bus_port, member.first);
    return !seen || seen->peer.standing == cluster::Standing::kServing;
  });
}

void Discovery::FoundAgainIfDue(const SeedAnswers& answers) {
  const auto joining = [&] { return logins_.Standing() == cluster::Standing::kJoining; };
  const auto knows_no_owner = [](const std::optional<cluster::SeedAnswer>& answer) {
    return answer && answer->standing != cluster::Standing::kServing;
  };
  const bool is_first = answers.front() && answers.front()->id == member_->view().self().id;
  const bool ownerless =
      is_first && joining() &&
      std::all_of(answers.begin(), answers.begin() + options().cluster_founders, knows_no_owner) &&
      !AnyMemberServes() && joining();
  if (!HasHeld(ownerless, ownerless_since_, kGossipWait, Now()) || ended_) return;
  ownerless_since_.reset();
  TakeSlots(SlotSet::All());
}

void Discovery::JoinFoundersIfDue(const SeedAnswers& answers) {
  const auto is_foreign = [&](const std::optional<cluster::SeedAnswer>& answer) {
    return answer && foreign_.contains(answer->id);
  };
  const bool superseded =
      std::all_of(answers.begin(), answers.begin() + options().cluster_founders, is_foreign);
  if (!HasHeld(superseded, superseded_since_, kSupersededWait, Now()) || ended_) return;
  superseded_since_.reset();
  if (member_->view().self().is_primary()) drop_keys_();
  Order(ClusterOrder::kReset, {"CLUSTER", "RESET", "HARD"},
        "all founders are new and have founded another cluster; this node drops its keys to join");
}

}  // namespace norn::net
