#include "engine/elastic/roles.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "engine/base/plant.h"

namespace norn::elastic {
namespace {

constexpr Duration kZonePatience = Duration::Seconds(5);
// An empty shard may be needed in a moment, and a replica of an unknown node may just be ahead of the gossip.
constexpr Duration kIdlePatience = Duration::Seconds(10);
// A node that has just returned should prove itself before it leads.
constexpr Duration kSpreadPatience = Duration::Seconds(5);
// An operator changes an option on one node after another, so a replica may be unable to take over only for a moment.
constexpr Duration kReaderPatience = Duration::Seconds(3);

// Tells whether these members and the spare nodes can make a whole shard with that SpreadOf.
bool CanReach(const Round& round, Nodes members, const Nodes& spare, uint32_t spread) {
  members.insert(members.end(), spare.begin(), spare.end());
  return members.size() >= round.shard_size() && SpreadOf(round, members) >= spread;
}

Nodes Without(Nodes nodes, const NodeFacts* one) {
  std::erase(nodes, one);
  return nodes;
}

bool IsInStep(const NodeFacts* node) { return node->report && node->report->in_step; }

bool IsComplete(const Round& round, const Shard& shard) {
  return shard.IsCalm() && shard.replicas.size() == round.goals().replicas &&
         std::ranges::all_of(shard.replicas, IsInStep);
}

bool LacksDomain(const Round& round, const Shard& shard) {
  const bool all_up = std::ranges::none_of(
      shard.members(), [](const NodeFacts* node) { return node->away.has_value(); });
  return all_up && shard.replicas.size() >= round.goals().replicas &&
         (LackZone(round, shard.members()) || LackHost(round, shard.members()));
}

bool IsAppointed(const NodeFacts* node) {
  return node->report && node->report->duty == Duty::kWitness;
}

// Returns the witness if the shard would be on more hosts with it. It keeps its vote as a replica, and the replica that then leaves
// becomes the witness (A4 of net/services/elastic/agent.h). So no further node is needed, which a cluster without a provider could not get.
const NodeFacts* WitnessOnOtherHost(const Round& round, const Shard& shard) {
  if (shard.slot_count == 0 || !LackHost(round, shard.members())) return nullptr;
  const Domains taken(round, shard.members());
  const auto found = std::ranges::find_if(round.idle, [&](const NodeFacts* node) {
    return IsAppointed(node) && node->votes && !round.IsLeaving(*node) &&
           !round.IsReadOnly(*node) && !node->host.empty() && !taken.HasHostOf(*node);
  });
  return found == round.idle.end() ? nullptr : *found;
}

bool NeedsWitness(const Round& round, uint32_t shards) {
  uint32_t voters = shards * round.shard_size();
  for (const NodeFacts* node : round.idle) {
    voters += node->witness && node->report && node->report->duty == Duty::kFixed;
  }
  return round.goals().replicas > 0 && voters < kVotersMin;
}

// Counts the nodes that answer, are in the voter table, and will stay in it without an appointment.
uint32_t CountPermanentVoters(const Round& round) {
  const auto votes = [](const NodeFacts* node) { return node->report && node->votes; };
  uint32_t voters = 0;
  for (const Shard& shard : round.shards) {
    if (shard.slot_count == 0) continue;
    voters += static_cast<uint32_t>(std::ranges::count_if(shard.nodes(), votes));
  }
  for (const NodeFacts* node : round.idle) {
    voters += votes(node) && node->witness && node->report->duty == Duty::kFixed;
  }
  return voters;
}

struct VotesByDomain {
  std::map<std::string, int64_t> zones;
  std::map<std::string, int64_t> hosts;
};

// A primary has one more vote for each of its replicas (cluster/view/voter_table.h). The primary of `leaving` counts as a replica.
VotesByDomain CountVotes(const Round& round, const Shard* leaving = nullptr) {
  VotesByDomain sums;
  for (const Shard& shard : round.shards) {
    for (const NodeFacts* node : shard.nodes()) {
      const int64_t votes =
          node == shard.primary && &shard != leaving ? 1 + round.goals().replicas : 1;
      sums.zones[node->zone] += votes;
      sums.hosts[node->host] += votes;
    }
  }
  return sums;
}

// Returns a positive number if moving `moved` votes from one zone or host to another makes them more even, and 0 if it changes nothing.
int64_t GainOfMove(const std::map<std::string, int64_t>& votes, const std::string& from,
                   const std::string& to, int64_t moved) {
  if (from == to) return 0;
  return from.empty() || to.empty() ? -1 : votes.at(from) - votes.at(to) - moved;
}

}  // namespace

ExtraNodes CountExtraNodes(const Round& round, const Demand& demand) {
  const auto wanted = static_cast<uint32_t>(round.shards.size()) + demand.new_shards;
  // A shard votes from its first slot on, so a witness stays until then.
  const bool keeps_witness = NeedsWitness(round, round.plan.figures.shards) &&
                             std::ranges::any_of(round.idle, IsAppointed);
  uint32_t others = std::ranges::any_of(round.shards, [&](const Shard& one) {
    return LacksDomain(round, one) && WitnessOnOtherHost(round, one) == nullptr;
  });
  for (const Shard& shard : round.shards) {
    const auto count = static_cast<uint32_t>(shard.replicas.size());
    if (!round.may_tidy) others += count - std::min(count, round.goals().replicas);
    for (const NodeFacts* node : shard.readers) others += !round.IsDrained(*node);
  }
  return {.now = others + (keeps_witness || NeedsWitness(round, wanted)),
          .shrunk = others + NeedsWitness(round, demand.enough)};
}

Roles::Roles(Round& round, const Demand& demand) : round_(round), demand_(demand) {
  for (const NodeFacts* node : round.idle) {
    if (!node->report || round.IsLeaving(*node)) continue;
    const Report& report = *node->report;
    const bool free = report.duty == Duty::kNone && !report.has_keys && !report.manual;
    if (!free || !report.enabled || !node->primary.empty()) continue;
    (round.IsReadOnly(*node) ? read_only_pool_ : pool_).push_back(node);
  }
  round.plan.figures.nodes_spare = static_cast<uint32_t>(pool_.size() + read_only_pool_.size());
  for (const std::vector<Shard>* shards : {&round.shards, &round.empty}) {
    for (const Shard& shard : *shards) ++primaries_[shard.primary->zone];
  }
}

// ---- spare nodes ----

bool Roles::HasSpareOutside(const Domains& taken) const {
  return std::ranges::any_of(pool_, [&](const NodeFacts* one) { return !taken.Contain(*one); });
}

// Of the nodes that will all be used, those of the most plentiful zone and host go first, so that the last ones still differ.
const NodeFacts* Roles::TakeSpare(const Domains& taken) {
  if (pool_.empty()) return nullptr;
  std::map<std::string, int> in_zone;
  std::map<std::string, int> on_host;
  const size_t used = std::min<size_t>(pool_.size(), demand_.new_shards * round_.shard_size());
  for (size_t i = 0; i < used; ++i) {
    ++in_zone[pool_[i]->zone];
    ++on_host[pool_[i]->host];
  }
  const auto best = std::ranges::min_element(pool_, {}, [&](const NodeFacts* node) {
    return std::tuple(taken.HasHostOf(*node), taken.HasZoneOf(*node), -in_zone[node->zone],
                      -on_host[node->host]);
  });
  const NodeFacts* const node = *best;
  pool_.erase(best);
  return node;
}

bool Roles::AwaitsOtherDomain(const Domains& taken, const std::string& purpose) {
  if (pool_.empty() || HasSpareOutside(taken) || !round_.expects_nodes) return false;
  return taken.leave_others() && round_.timers.Held("no other zone for " + purpose) < kZonePatience;
}

// Only for a shard with slots, where it keeps its vote as a replica (P4).
const NodeFacts* Roles::TakeWitness() {
  if (round_.expects_nodes) return nullptr;
  const auto found = std::ranges::find_if(round_.idle, [&](const NodeFacts* node) {
    return IsAppointed(node) && !round_.IsLeaving(*node) && !round_.HasStep(*node) &&
           !round_.IsReadOnly(*node);
  });
  return found == round_.idle.end() ? nullptr : *found;
}

void Roles::Follow(const NodeFacts& node, const NodeFacts& primary, State state,
                   const std::string& why) {
  round_.Order(node, {.kind = Step::Kind::kFollow, .primary = primary.id}, state,
               fmt::format("becomes a replica of {}: {}", primary.name, why));
}

void Roles::SayShortage(State state, const std::string& what) {
  short_of_nodes_ = true;
  if (round_.expects_nodes) return round_.Say(state, fmt::format("{}: waiting for nodes", what));
  round_.Say(State::kWaiting, fmt::format("{}, and no node is free", what));
}

// ---- healing ----

void Roles::Heal() {
  for (const Shard& shard : round_.shards) {
    round_.plan.figures.replicas_missing += round_.goals().replicas - round_.CopiesOf(shard);
  }
  // Shards without any replica first.
  for (const bool bare : {true, false}) {
    for (const Shard& shard : round_.shards) {
      if (shard.sure && std::ranges::none_of(shard.replicas, IsInStep) == bare) HealShard(shard);
    }
  }
}

void Roles::HealShard(const Shard& shard) {
  Nodes members = shard.members();
  const bool drains =
      std::erase_if(members, [&](const NodeFacts* one) { return round_.IsDrained(*one); }) > 0;
  std::erase_if(members, [&](const NodeFacts* one) { return round_.IsLost(*one); });
  for (const NodeFacts* node : shard.followers()) {
    if (!node->report || IsInStep(node)) continue;
    round_.Say(State::kHealing, fmt::format("{} is copying {}", node->name, shard.name()));
  }
  // A replica that is not linked yet would make the move fail.
  if (shard.moving) return;
  const std::string why = drains ? "a node of the shard is drained" : "the shard lacks a replica";
  const bool has_copies = members.size() + shard.readers.size() >= round_.shard_size();
  if (members.size() < round_.shard_size() && has_copies && !drains &&
      round_.timers.Held("only readers of " + shard.primary->id) < kReaderPatience) {
    return round_.Say(State::kHealing, fmt::format("{} may not take over from {}",
                                                   shard.readers.front()->name, shard.name()));
  }
  while (members.size() < round_.shard_size()) {
    const Domains taken(round_, members);
    const NodeFacts* node =
        AwaitsOtherDomain(taken, shard.primary->id) ? nullptr : TakeSpare(taken);
    if (node == nullptr && shard.slot_count > 0) node = TakeWitness();
    if (node == nullptr) {
      // A copy that cannot take over is better than none.
      if (members.size() + shard.readers.size() < round_.shard_size() && !round_.expects_nodes &&
          !read_only_pool_.empty()) {
        Follow(*read_only_pool_.front(), *shard.primary, State::kHealing, why);
        read_only_pool_.erase(read_only_pool_.begin());
      }
      const std::string_view which =
          shard.readers.empty() && read_only_pool_.empty()
              ? ""
              : " that may take over (cluster-replica-no-failover no, sync-eligible yes)";
      return SayShortage(State::kHealing,
                         fmt::format("the shard of {} needs another node{}", shard.name(), which));
    }
    Follow(*node, *shard.primary, State::kHealing, why);
    members.push_back(node);
  }
}

void Roles::AppointWitness() {
  Nodes witnesses;
  std::ranges::copy_if(round_.idle, std::back_inserter(witnesses), [&](const NodeFacts* one) {
    return IsAppointed(one) && !round_.HasStep(*one);
  });
  const NodeFacts* best = nullptr;
  bool needed = NeedsWitness(round_, round_.plan.figures.shards);
  if (NORN_PLANTED("elastic-no-witness")) needed = false;
  if (needed && !round_.shards.empty()) {
    Nodes candidates = witnesses;
    // A node that waits for the others of a new shard is not spare.
    const bool reserved = short_of_nodes_ && round_.expects_nodes;
    if (!reserved) candidates.insert(candidates.end(), pool_.begin(), pool_.end());
    candidates.insert(candidates.end(), read_only_pool_.begin(), read_only_pool_.end());
    if (candidates.empty()) {
      if (!round_.shards.front().readers.empty() && CountPermanentVoters(round_) >= kVotersMin)
        return;
      const bool kept_vote = std::ranges::any_of(round_.empty, IsAppointed, &Shard::primary);
      if (demand_.new_shards > 0 || round_.shards.size() > 1 || kept_vote) return;
      return SayShortage(State::kHealing, "the shard needs a witness to fail over");
    }
    const Domains taken(round_, round_.shards.front().members());
    best = *std::ranges::min_element(candidates, {}, [&](const NodeFacts* node) {
      return std::tuple(round_.IsDrained(*node), taken.HasHostOf(*node), taken.HasZoneOf(*node),
                        round_.IsExcess(*node), !IsAppointed(node));
    });
    if (!IsAppointed(best)) {
      std::erase(pool_, best);
      return round_.Order(*best, {.kind = Step::Kind::kWitness}, State::kHealing,
                          "becomes a witness: the shard needs a third voter to fail over");
    }
    if (!best->votes) {
      return round_.Say(State::kHealing, fmt::format("{} has yet to get its vote", best->name));
    }
    if (round_.IsDrained(*best)) {
      SayShortage(State::kHealing,
                  fmt::format("{} is drained, but its vote is needed", best->name));
    }
  }
  if (round_.whole) FreeWitnesses(Without(witnesses, best), best != nullptr);
}

// P4. A new member of a shard votes only once the voters have agreed on a table that has it.
void Roles::FreeWitnesses(const Nodes& witnesses, bool keeps_another) {
  uint32_t voters = CountPermanentVoters(round_) + keeps_another;
  for (const NodeFacts* node : witnesses) {
    if (round_.goals().replicas > 0 && voters < kVotersMin) {
      ++voters;
      round_.Say(State::kWaiting,
                 fmt::format("{} stays a witness until there are enough voters", node->name));
      continue;
    }
    round_.Order(*node, {.kind = Step::Kind::kFree}, State::kBalancing,
                 "is no longer a witness: there are enough voters");
  }
}

// ---- new shards ----

bool Roles::IsSound(const Shard& empty) const {
  return std::ranges::none_of(empty.nodes(), [&](const NodeFacts* node) {
    return node->away || round_.IsLeaving(*node) || IsAppointed(node) ||
           (node->report && !node->report->enabled);
  });
}

Nodes Roles::FormShards() {
  const bool heals = short_of_nodes_;
  Nodes ready;
  uint32_t missing = demand_.new_shards;
  for (const Shard& shard : round_.empty) {
    if (missing == 0 || heals || !IsSound(shard)) {
      const bool lacks_witness = NeedsWitness(round_, round_.plan.figures.shards) && pool_.empty();
      Dissolve(shard, heals || lacks_witness || !IsSound(shard));
      continue;
    }
    --missing;
    const bool complete = shard.replicas.size() >= round_.goals().replicas;
    if (complete && shard.IsCalm()) ready.push_back(shard.primary);
    if (!complete && shard.sure) TopUp(shard);
    round_.Say(State::kGrowing, fmt::format("the new shard of {} is being prepared", shard.name()));
  }
  if (heals) return ready;
  for (; missing > 0 && round_.goals().replicas == 0 && !pool_.empty(); --missing) {
    const NodeFacts* const node = TakeSpare(Domains(round_, {}));
    if (node->report->setback.empty()) ready.push_back(node);
    round_.Say(State::kGrowing, fmt::format("the new shard of {} is being prepared", node->name));
  }
  while (missing > 0 && FormShard()) --missing;
  if (missing > 0) {
    const std::string why = demand_.splits.empty()
                                ? fmt::format("elastic-shards asks for {}", round_.goals().least)
                                : demand_.splits.front().why;
    SayShortage(State::kGrowing,
                fmt::format("{}, so {} must be added", why, Counted(missing, "shard")));
  }
  return ready;
}

// R3. Never with the witness: until the new shard votes, the old one cannot fail over without it (P4).
bool Roles::FormShard() {
  if (pool_.size() < round_.shard_size()) return false;
  const Nodes before = pool_;
  Nodes members;
  while (members.size() < round_.shard_size()) {
    if (AwaitsOtherDomain(Domains(round_, members), "a new shard")) {
      pool_ = before;
      return false;
    }
    members.push_back(TakeSpare(Domains(round_, members)));
  }
  const NodeFacts* const primary = *std::ranges::min_element(
      members, {}, [&](const NodeFacts* node) { return primaries_[node->zone]; });
  ++primaries_[primary->zone];
  for (const NodeFacts* node : Without(members, primary)) {
    Follow(*node, *primary, State::kGrowing, "they form a new shard");
  }
  return true;
}

void Roles::TopUp(const Shard& empty) {
  for (Nodes members = empty.members(); members.size() < round_.shard_size();) {
    const NodeFacts* const node = TakeSpare(Domains(round_, members));
    if (node == nullptr) return SayShortage(State::kGrowing, "a new shard needs another replica");
    Follow(*node, *empty.primary, State::kGrowing, "they form a new shard");
    members.push_back(node);
  }
}

void Roles::Dissolve(const Shard& empty, bool at_once) {
  const Nodes members = empty.nodes();
  const auto drained = [&](const NodeFacts* node) { return round_.IsDrained(*node); };
  if (!round_.whole ||
      (!round_.may_tidy && std::ranges::none_of(members, drained) && !empty.primary->away))
    return;
  const Duration patience = std::min(kIdlePatience, round_.goals().shrink_after);
  if (round_.timers.Held("empty " + empty.primary->id) < patience && !at_once) {
    return round_.Say(State::kWaiting, fmt::format("the shard of {} is empty", empty.name()));
  }
  for (const NodeFacts* node : empty.followers()) {
    if (!node->report) continue;
    round_.Order(*node, {.kind = Step::Kind::kLeave, .primary = empty.primary->id},
                 State::kShrinking, fmt::format("leaves {}: the shard is empty", empty.name()));
  }
}

// ---- roles that pass ----

Nodes Roles::Staying(const Shard& shard) const {
  Nodes members = shard.members();
  std::erase_if(members, [&](const NodeFacts* one) { return one->away || round_.IsLeaving(*one); });
  return members;
}

// Tells whether the shard has all its members, but one of them should be another node.
bool Roles::SeeksNode(const Shard& shard) const {
  const Nodes members = shard.members();
  const auto heals = [&](const NodeFacts* node) { return node->away || round_.IsDrained(*node); };
  if (!shard.IsCalm() || members.size() < round_.shard_size() ||
      std::ranges::any_of(members, heals)) {
    return false;
  }
  return Staying(shard).size() < round_.shard_size() || LacksDomain(round_, shard);
}

void Roles::Tidy() {
  // Roles stay where they are while it is open which shards remain.
  const bool settled =
      demand_.shrink_to == round_.shards.size() || round_.plan.state < State::kShrinking;
  for (const Shard& shard : round_.shards) {
    if (!shard.sure || shard.moving || round_.HasStep(*shard.primary)) continue;
    if (!HandOver(shard)) RemoveSurplus(shard);
    if (round_.may_tidy && settled && !short_of_nodes_ && SeeksNode(shard)) Rehouse(shard);
  }
  for (const NodeFacts* node : round_.loose) {
    if (!node->report) continue;
    round_.Say(State::kWaiting, fmt::format("{} follows a node that is no primary", node->name));
    if (!round_.whole || round_.timers.Held("loose " + node->id) < kIdlePatience) continue;
    round_.Order(*node, {.kind = Step::Kind::kLeave, .primary = node->report->primary},
                 State::kHealing, "leaves a node that is no primary");
  }
}

void Roles::Promote(const NodeFacts& node, const Shard& shard, State state,
                    const std::string& why) {
  if (!node.report->setback.empty()) {
    return round_.Say(State::kWaiting, fmt::format("{} {}", node.name, node.report->setback));
  }
  round_.Order(
      node,
      {.kind = Step::Kind::kPromote, .primary = shard.primary->id, .offset = shard.report().offset},
      state, fmt::format("takes over from {}: {}", shard.name(), why));
}

// Returns true if the primary is to be replaced, and the shard has the members for it.
bool Roles::HandOver(const Shard& shard) {
  if (!round_.IsLeaving(*shard.primary)) return false;
  const bool drained = round_.IsDrained(*shard.primary);
  const Nodes staying = Staying(shard);
  const bool replaced = staying.size() >= round_.shard_size() &&
                        SpreadOf(round_, staying) >= SpreadOf(round_, shard.members());  // R2
  if (!drained && !replaced) return false;
  Nodes fit = staying;
  std::erase_if(fit,
                [](const NodeFacts* node) { return !IsInStep(node) || !node->report->may_lead; });
  const VotesByDomain votes = CountVotes(round_, &shard);
  const auto heir = std::ranges::min_element(fit, {}, [&](const NodeFacts* node) {
    return std::pair(votes.zones.at(node->zone), votes.hosts.at(node->host));
  });
  if (heir == fit.end()) {
    round_.Say(State::kWaiting, fmt::format("no replica can take over from {}", shard.name()));
  } else if (drained || shard.IsCalm()) {
    Promote(**heir, shard, drained ? State::kHealing : State::kShrinking,
            drained ? "that node is drained" : "that node is to be released");
  }
  return true;
}

void Roles::RemoveSurplus(const Shard& shard) {
  Nodes copies;
  std::ranges::copy_if(shard.replicas, std::back_inserter(copies), [&](const NodeFacts* node) {
    return IsInStep(node) && !round_.IsDrained(*node);
  });
  const auto leave = [&](const NodeFacts& node, State state, std::string_view why) {
    round_.Order(node, {.kind = Step::Kind::kLeave, .primary = shard.primary->id}, state,
                 fmt::format("leaves {}: {}", shard.name(), why));
  };
  if (copies.size() < round_.goals().replicas) return;  // R1
  for (const NodeFacts* node : shard.followers()) {
    if (node->report && round_.IsDrained(*node))
      return leave(*node, State::kHealing, "it is drained");
  }
  if (copies.size() == round_.goals().replicas || !round_.may_tidy || !shard.IsCalm()) return;
  const auto is_sought = [&](const NodeFacts* node) {
    return std::ranges::any_of(round_.shards, [&](const Shard& other) {
      return &other != &shard && SeeksNode(other) &&
             !Domains(round_, Staying(other)).Contain(*node);
    });
  };
  Nodes members = copies;
  members.push_back(shard.primary);
  // While the successors are incomplete, those that are there must stay, and others may still be needed for their zones.
  const Nodes staying = Staying(shard);
  if (staying.size() < round_.shard_size() &&
      CanReach(round_, staying, pool_, SpreadOf(round_, members))) {
    std::erase_if(copies, [&](const NodeFacts* node) {
      return !round_.IsExcess(*node) ||
             SpreadOf(round_, Without(members, node)) < SpreadOf(round_, members);
    });
    if (copies.empty()) return;
  }
  const NodeFacts* const worst = *std::ranges::max_element(copies, {}, [&](const NodeFacts* node) {
    return std::tuple(SpreadOf(round_, Without(members, node)), round_.IsExcess(*node),
                      is_sought(node), RankOf(*node));
  });
  if (round_.IsExcess(*worst)) return leave(*worst, State::kShrinking, "it is to be released");
  leave(*worst, State::kBalancing, "the shard has enough replicas");
}

void Roles::Rehouse(const Shard& shard) {
  const Nodes staying = Staying(shard);
  const Domains taken(round_, staying);
  const bool releases = staying.size() < round_.shard_size();
  const std::string lack = LackZone(round_, shard.members()) ? "the shard lacks a zone"
                                                             : "two of its copies share a host";
  if (!CanReach(round_, staying, pool_, SpreadOf(round_, shard.members()) + !releases)) {  // R2
    const NodeFacts* const witness = releases ? nullptr : WitnessOnOtherHost(round_, shard);
    if (witness != nullptr) return Follow(*witness, *shard.primary, State::kBalancing, lack);
    if (staying.size() + 1 >= round_.shard_size()) return TradeDomains(taken);
    return ReplaceOneReplica(shard, staying);
  }
  if (pool_.empty()) return;
  Follow(*TakeSpare(taken), *shard.primary, releases ? State::kShrinking : State::kBalancing,
         releases ? "a node of the shard is to be released" : lack);
}

// The shard needs several nodes, and the spare ones share a domain. It takes one of them, and can then trade for the last.
void Roles::ReplaceOneReplica(const Shard& shard, Nodes staying) {
  const size_t size = round_.shard_size();
  if (shard.members().size() > size || staying.size() + pool_.size() < size) return;
  staying.push_back(shard.primary);  // it leaves last
  const Domains taken(round_, staying);
  if (!HasSpareOutside(taken)) return;
  Follow(*TakeSpare(taken), *shard.primary, State::kShrinking,
         "a node of the shard is to be released");
}

// All spare nodes are in `unwanted` domains. One of them joins a shard that then has a replica of another domain to spare.
void Roles::TradeDomains(const Domains& unwanted) {
  const auto in_flux = [&](const Shard& shard) {
    return !shard.IsCalm() || Staying(shard).size() > round_.shard_size();
  };
  if (!round_.plan.steps.empty() || std::ranges::any_of(round_.shards, in_flux)) return;
  for (const Shard& shard : round_.shards) {
    if (!IsComplete(round_, shard) || Staying(shard).size() < round_.shard_size()) continue;
    const Domains taken(round_, shard.members());
    const auto helps = [&](const NodeFacts* node) { return !unwanted.Contain(*node); };
    if (!HasSpareOutside(taken) || std::ranges::none_of(shard.replicas, helps)) continue;
    return Follow(*TakeSpare(taken), *shard.primary, State::kBalancing,
                  "this frees a node of a zone or host that another shard lacks");
  }
}

// Zones and hosts with even votes also outlive the loss of one.
void Roles::SpreadPrimaries() {
  if (!round_.may_tidy || !round_.whole || round_.plan.state > State::kWaiting) return;
  const int64_t bonus = round_.goals().replicas;
  for (const Shard& shard : round_.shards) {
    if (!IsComplete(round_, shard)) return;
  }
  const VotesByDomain votes = CountVotes(round_);
  const Shard* from = nullptr;
  const NodeFacts* to = nullptr;
  std::pair<int64_t, int64_t> best_gain;  // R4: for the zones, and then for the hosts
  for (const Shard& shard : round_.shards) {
    for (const NodeFacts* node : shard.replicas) {
      if (!node->report->may_lead || round_.IsDrained(*node)) continue;
      const std::pair gain(GainOfMove(votes.zones, shard.primary->zone, node->zone, bonus),
                           GainOfMove(votes.hosts, shard.primary->host, node->host, bonus));
      if (gain > best_gain) std::tie(from, to, best_gain) = std::tuple(&shard, node, gain);
    }
  }
  if (from == nullptr) return;
  const bool of_zone = best_gain.first > 0;
  const std::string why = fmt::format("{} {} has too many primaries", of_zone ? "zone" : "host",
                                      of_zone ? from->primary->zone : from->primary->host);
  if (round_.timers.Held("uneven zones") < kSpreadPatience)
    return round_.Say(State::kBalancing, why);
  Promote(*to, *from, State::kBalancing, why);
}

}  // namespace norn::elastic
