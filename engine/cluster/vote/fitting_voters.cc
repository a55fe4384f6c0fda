// The choice among tables of those that are up, were up lately, or are members at all.

#include "engine/cluster/vote/fitting_voters.h"

#include <algorithm>
#include <functional>

#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/base/knob.h"
#include "engine/base/plant.h"
#include "engine/cluster/view/topology.h"

namespace norn::cluster {

namespace {

using Entries = std::vector<VoterTable::Entry>;

constexpr Knob kGoneMinMs("voter-gone-ms", 5000);
constexpr int64_t kGoneTimeouts = 2;

enum class Presence : uint8_t { kUp, kLately, kGone };

struct Member {
  NodeId id;
  bool leads = false;
  Presence presence = Presence::kUp;
};

uint32_t QuorumOf(uint32_t votes) { return votes / 2 + 1; }

// By id; all members of shards that own slots, and witnesses.
std::vector<Member> MembersOf(const Topology& view, Instant now, const NodeId& leaving) {
  const Duration gone_after = GoneAfter(view.options().node_timeout);
  std::vector<Member> members;
  for (const auto& [id, node] : view.nodes()) {
    if ((!view.HasSlots(node.shard) && !node.told.witness) || id == leaving) continue;
    Presence presence = Presence::kUp;
    if (node.health == Health::kFailed) {
      presence = now - node.failed_at < gone_after ? Presence::kLately : Presence::kGone;
    }
    members.push_back({id, node.is_primary() && view.HoldsSlots(node), presence});
  }
  return members;
}

// As voter_table.h has it, of those members that are at least so present.
Entries TableOf(const std::vector<Member>& members, Presence least) {
  Entries entries;
  std::vector<size_t> primaries;  // places in `entries`
  for (const Member& member : members) {
    if (member.presence > least) continue;
    if (member.leads) primaries.push_back(entries.size());
    entries.push_back({member.id, 1});
  }
  if (primaries.empty()) return entries;
  const auto leaders = static_cast<uint32_t>(primaries.size());
  const uint32_t votes = VotesOfPrimary(leaders, static_cast<uint32_t>(entries.size()) - leaders);
  for (const size_t place : primaries) entries[place].votes = votes;
  return entries;
}

// How many votes of the table the best-chosen `count` of these have together, for each `count`.
std::vector<uint32_t> MostVotes(std::vector<uint32_t> votes) {
  std::ranges::sort(votes, std::greater<>());
  std::vector<uint32_t> sums{0};
  for (const uint32_t of_node : votes) sums.push_back(sums.back() + of_node);
  return sums;
}

bool Fits(const std::vector<Member>& members, const Entries& full, const Entries& entries) {
  uint32_t full_size = 0;
  std::vector<VotesOfTwo> nodes;
  auto entry = entries.begin();
  for (size_t i = 0; i < members.size(); ++i) {
    full_size += full[i].votes;
    const bool votes = entry != entries.end() && entry->node == members[i].id;
    if (members[i].presence != Presence::kGone) {
      nodes.push_back({.full = full[i].votes, .table = votes ? entry->votes : 0});
    }
    if (votes) ++entry;
  }
  return IsAsGoodAs(full_size, nodes);
}

}  // namespace

uint32_t VotesOfPrimary(uint32_t primaries, uint32_t replicas) {
  if (primaries == 1 && replicas > 1) return 1;
  return 1 + replicas / primaries;
}

Duration GoneAfter(Duration node_timeout) {
  const Duration least = Duration::Millis(static_cast<int64_t>(kGoneMinMs.value()));
  return std::max(least, node_timeout * kGoneTimeouts);
}

// The set that is left is the worst where what is lost has few votes of the full table and many of the other one.
bool IsAsGoodAs(uint32_t full_size, const std::vector<VotesOfTwo>& nodes) {
  uint32_t full = 0;
  uint32_t table = 0;
  uint32_t heavy_weight = 0;
  for (const VotesOfTwo& node : nodes) {
    full += node.full;
    table += node.table;
    heavy_weight = std::max(heavy_weight, node.full);
  }
  // The full table decides nothing before others return.
  if (full < QuorumOf(full_size)) return true;
  const uint32_t may_lose = full - QuorumOf(full_size);
  std::vector<uint32_t> heavy;
  std::vector<uint32_t> light;
  uint32_t light_weight = heavy_weight;
  for (const VotesOfTwo& node : nodes) {
    light_weight = std::min(light_weight, node.full);
    (node.full == heavy_weight ? heavy : light).push_back(node.table);
  }
  const std::vector<uint32_t> most_of_heavy = MostVotes(std::move(heavy));
  const std::vector<uint32_t> most_of_light = MostVotes(std::move(light));
  for (size_t lost = 0; lost < most_of_heavy.size(); ++lost) {
    const size_t weight = lost * heavy_weight;
    if (weight > may_lose) break;
    const size_t others = std::min((may_lose - weight) / light_weight, most_of_light.size() - 1);
    if (table - most_of_heavy[lost] - most_of_light[others] < QuorumOf(table)) return false;
  }
  return true;
}

Entries FittingVoters(const Topology& view, Instant now, const NodeId& leaving) {
  const std::vector<Member> members = MembersOf(view, now, leaving);
  Entries up = TableOf(members, Presence::kUp);
  if (up.size() == members.size()) return up;
  const Entries full = TableOf(members, Presence::kGone);
  if (NORN_PLANTED("hasty-tables")) return up;
  if (Fits(members, full, up)) return up;  // W7
  NORN_COVER("voters_kept");
  Entries lately = TableOf(members, Presence::kLately);
  if (Fits(members, full, lately)) return lately;
  lately.clear();
  for (size_t i = 0; i < members.size(); ++i) {
    if (members[i].presence != Presence::kGone) lately.push_back(full[i]);
  }
  CHECK(Fits(members, full, lately));
  return lately;
}

}  // namespace norn::cluster
