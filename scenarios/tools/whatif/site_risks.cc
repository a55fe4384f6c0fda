#include "scenarios/tools/whatif/site_risks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <map>
#include <numeric>
#include <string_view>
#include <utility>

#include "engine/base/check.h"
#include "engine/cluster/vote/fitting_voters.h"

namespace norn::scenarios {
namespace {

constexpr size_t kShardsNamedMax = 4;

// "shard 2 (10.0.0.5:6379), ..." of the shards of which it holds; "": of none.
template <typename Predicate>
std::string ShardsWhere(const Site& site, Predicate holds) {
  std::vector<std::string> names;
  size_t count = 0;
  for (size_t i = 0; i < site.shards.size(); ++i) {
    if (!holds(site.shards[i]) || ++count > kShardsNamedMax) continue;
    names.push_back(fmt::format("shard {} ({})", i, site.shards[i][0].name));
  }
  if (count > names.size()) names.push_back(fmt::format("and {} more", count - names.size()));
  return fmt::format("{}", fmt::join(names, ", "));
}

bool LiesWithinOne(const Site::Shard& shard, std::string SiteNode::*place) {
  const auto same = [&](const SiteNode& node) { return node.*place == shard[0].*place; };
  return shard.size() > 1 && std::ranges::all_of(shard, same);
}

// By node.
std::vector<size_t> VotesOfSite(const Site& site) {
  const std::vector<SiteNode> nodes = site.Nodes();
  const size_t primaries = site.shards.size();
  const size_t others = nodes.size() - primaries - site.Count(LayoutRole::kEndpoint);
  std::vector<size_t> votes(primaries, cluster::VotesOfPrimary(static_cast<uint32_t>(primaries),
                                                               static_cast<uint32_t>(others)));
  for (size_t i = primaries; i < nodes.size(); ++i)
    votes.push_back(nodes[i].role == LayoutRole::kEndpoint ? 0 : 1);
  return votes;
}

struct DecisivePlace {
  std::string name;  // "Zone a"
  size_t votes = 0;
  size_t total = 0;
};

std::vector<DecisivePlace> DecisivePlaces(const Site& site) {
  const std::vector<SiteNode> nodes = site.Nodes();
  const std::vector<size_t> votes = VotesOfSite(site);
  const size_t total = std::reduce(votes.begin(), votes.end());
  std::map<std::string, size_t> by_place;
  for (size_t i = 0; i < nodes.size(); ++i) {
    by_place["Host " + nodes[i].host] += votes[i];
    by_place["Zone " + nodes[i].zone] += votes[i];
  }
  std::vector<DecisivePlace> places;
  for (const auto& [name, there] : by_place) {
    // One that has all votes has all data too, of which another warning tells.
    if (2 * there >= total && there < total) places.push_back({name, there, total});
  }
  return places;
}

// A site as numbers: which hosts it needs for what, and the zone of each host.
class HostPlacement {
 public:
  // The risks under norn's rules, the further ones under Valkey's, and how uneven the zones are. Lower is better.
  using Score = std::array<size_t, 3>;

  HostPlacement(const Site& site, std::vector<std::string> zones) : zones_(std::move(zones)) {
    const std::vector<SiteNode> nodes = site.Nodes();
    const std::vector<size_t> votes = VotesOfSite(site);
    for (size_t i = 0; i < nodes.size(); ++i) {
      const auto [host, is_new] = hosts_.try_emplace(nodes[i].host, hosts_.size());
      if (is_new) {
        zone_of_.push_back(
            static_cast<size_t>(std::ranges::find(zones_, nodes[i].zone) - zones_.begin()));
        CHECK(zone_of_.back() < zones_.size() || nodes[i].zone.empty());
        votes_.push_back(0);
        primaries_.push_back(0);
      }
      votes_[host->second] += votes[i];
      primaries_[host->second] += i < site.shards.size() ? 1 : 0;
    }
    for (const Site::Shard& shard : site.shards) {
      std::vector<SiteNode> successors = {shard[0]};
      std::ranges::copy_if(shard, std::back_inserter(successors),
                           [](const SiteNode& node) { return node.role == LayoutRole::kData; });
      AddGroup(successors);
      AddGroup(shard);
    }
    std::vector<SiteNode> endpoints = site.others;
    std::erase_if(endpoints,
                  [](const SiteNode& node) { return node.role != LayoutRole::kEndpoint; });
    AddGroup(endpoints);
  }

  const std::string& ZoneOf(const std::string& host) const {
    return zones_[zone_of_[hosts_.at(host)]];
  }

  // Hosts without a zone do not count.
  Score Rate() const {
    Score score = {};
    RateVotes(votes_, score[0], score[2]);
    RateVotes(primaries_, score[1], score[2]);
    for (const std::vector<size_t>& group : groups_) {
      size_t pairs = 0;  // within one zone
      for (const size_t one : group) {
        for (const size_t other : group)
          pairs += one != other && IsPlaced(one) && zone_of_[one] == zone_of_[other] ? 1 : 0;
      }
      score[0] += pairs == group.size() * (group.size() - 1) ? kRisksOfGroup : 0;
      score[2] += pairs * kWeightOfPair;
    }
    return score;
  }

  void PlaceRemaining() {
    for (size_t host = 0; host < zone_of_.size(); ++host) {
      if (IsPlaced(host)) continue;
      zone_of_[host] = 0;
      Score best = Rate();
      TryMoves(host, best);
    }
  }

  // Changes nothing unless that removes a risk.
  void RemoveRisks() {
    const std::vector<size_t> first = zone_of_;
    const Score of_first = Rate();
    Score best = of_first;
    for (Score before = {}; best != before && best[0] + best[1] > 0;) {
      before = best;
      for (size_t host = 0; host < zone_of_.size(); ++host) {
        TryMoves(host, best);
        TrySwaps(host, best);
      }
    }
    if (best[0] + best[1] > 0) TryAll(best);
    if (best[0] == of_first[0] && best[1] == of_first[1]) zone_of_ = first;
  }

 private:
  // A shard within one zone can lose its data, which is worse than two zones with half of the votes.
  static constexpr size_t kRisksOfGroup = 3;
  // Spreading each shard comes before even zones.
  static constexpr size_t kWeightOfPair = 1000;

  bool IsPlaced(size_t host) const { return zone_of_[host] < zones_.size(); }

  void AddGroup(const std::vector<SiteNode>& nodes) {
    std::vector<size_t> group;
    for (const SiteNode& node : nodes) {
      if (std::ranges::count(group, hosts_.at(node.host)) == 0)
        group.push_back(hosts_.at(node.host));
    }
    if (group.size() > 1 && std::ranges::count(groups_, group) == 0)
      groups_.push_back(std::move(group));
  }

  void RateVotes(const std::vector<size_t>& by_host, size_t& risks, size_t& unevenness) const {
    const size_t total = std::reduce(by_host.begin(), by_host.end());
    std::vector<size_t> sum(zones_.size() + 1);
    std::vector<size_t> largest(zones_.size() + 1);
    for (size_t host = 0; host < by_host.size(); ++host) {
      sum[zone_of_[host]] += by_host[host];
      largest[zone_of_[host]] = std::max(largest[zone_of_[host]], by_host[host]);
    }
    for (size_t zone = 0; zone < zones_.size(); ++zone) {
      risks += 2 * sum[zone] >= total && 2 * largest[zone] < total ? 1 : 0;
      unevenness += sum[zone] * sum[zone];
    }
  }

  bool Improves(Score& best) const {
    const Score score = Rate();
    return score < std::exchange(best, std::min(best, score));
  }

  void TryMoves(size_t host, Score& best) {
    for (size_t zone = 0; zone < zones_.size(); ++zone) {
      const size_t before = std::exchange(zone_of_[host], zone);
      if (!Improves(best)) zone_of_[host] = before;
    }
  }

  // Does nothing if there are too many placements.
  void TryAll(Score& best) {
    constexpr size_t kPlacementsMax = 20'000;  // nine hosts in three zones
    size_t placements = 1;
    for (size_t host = 0; host < zone_of_.size(); ++host) {
      placements *= zones_.size();
      if (placements > kPlacementsMax) return;
    }
    std::vector<size_t> chosen = zone_of_;
    for (size_t placement = 0; placement < placements; ++placement) {
      size_t digits = placement;
      for (size_t& zone : zone_of_)
        zone = std::exchange(digits, digits / zones_.size()) % zones_.size();
      if (Improves(best)) chosen = zone_of_;
    }
    zone_of_ = chosen;
  }

  void TrySwaps(size_t host, Score& best) {
    for (size_t other = 0; other < host; ++other) {
      if (zone_of_[host] == zone_of_[other]) continue;
      std::swap(zone_of_[host], zone_of_[other]);
      if (!Improves(best)) std::swap(zone_of_[host], zone_of_[other]);
    }
  }

  const std::vector<std::string> zones_;
  std::map<std::string, size_t> hosts_;  // their numbers, by which the next three go
  std::vector<size_t> zone_of_;          // zones_.size(): none yet
  std::vector<size_t> votes_;
  std::vector<size_t> primaries_;
  std::vector<std::vector<size_t>> groups_;  // hosts of which one must survive
};

}  // namespace

std::vector<std::string> SiteWarnings(const Site& site, bool all_vote) {
  std::vector<std::string> warnings;
  const auto warn = [&warnings](std::string_view what, const std::string& shards) {
    if (!shards.empty()) warnings.push_back(fmt::format("{}: {}.", what, shards));
  };
  warn("No replica can take over", ShardsWhere(site, [](const Site::Shard& shard) {
         return std::ranges::count(shard.begin() + 1, shard.end(), LayoutRole::kData,
                                   &SiteNode::role) == 0;
       }));
  warn("A whole shard lies on one host, and falls with it",
       ShardsWhere(site, [](const auto& shard) { return LiesWithinOne(shard, &SiteNode::host); }));
  warn("A whole shard lies within one zone, and falls with it",
       ShardsWhere(site, [](const auto& shard) { return LiesWithinOne(shard, &SiteNode::zone); }));
  if (!all_vote) return warnings;
  if (site.Nodes().size() - site.Count(LayoutRole::kEndpoint) == 2) {
    warnings.emplace_back("One of two voters is no majority: add a third, such as a witness.");
    return warnings;
  }
  for (const DecisivePlace& place : DecisivePlaces(site)) {
    warnings.push_back(
        fmt::format("{} has {} of the {} votes: without it the others are no majority.", place.name,
                    place.votes, place.total));
  }
  return warnings;
}

std::vector<std::string> ValkeyWarnings(const Site& site, bool of_zones) {
  constexpr std::string_view kRule = "In Valkey and Redis only primaries vote";
  const size_t voters = site.shards.size();
  if (voters < 3) {
    return {fmt::format("{}: with fewer than three, no majority is left when one fails.", kRule)};
  }
  std::vector<std::string> warnings;
  const auto warn = [&](std::string_view kind, std::string SiteNode::*place) {
    std::map<std::string, size_t> primaries;
    for (const Site::Shard& shard : site.shards) ++primaries[shard[0].*place];
    for (const auto& [name, there] : primaries) {
      if (2 * there < voters) continue;
      warnings.push_back(fmt::format(
          "{}: {} {} has {} of the {} primaries, and without it the others are no majority.", kRule,
          kind, name, there, voters));
    }
  };
  warn("host", &SiteNode::host);
  if (of_zones && site.Zones().size() > 1) warn("zone", &SiteNode::zone);
  return warnings;
}

std::vector<std::string> PlacesWithHalfOfVotes(const Site& site) {
  std::vector<std::string> names;
  std::ranges::transform(DecisivePlaces(site), std::back_inserter(names), &DecisivePlace::name);
  return names;
}

bool ZonesAddRisk(const Site& site, bool valkey) {
  const HostPlacement::Score score = HostPlacement(site, site.Zones()).Rate();
  return score[0] > 0 || (valkey && score[1] > 0);
}

void AssumeZones(Site& site, size_t zones) {
  CHECK(zones > 0);
  std::vector<std::string> names(zones);
  for (size_t i = 0; i < zones; ++i) names[i] = ZoneName(i);
  HostPlacement placement(site, std::move(names));
  placement.PlaceRemaining();
  // Of two zones, one always has half of the votes.
  if (zones > 2) placement.RemoveRisks();
  const auto place = [&placement](SiteNode& node) { node.zone = placement.ZoneOf(node.host); };
  for (Site::Shard& shard : site.shards) std::ranges::for_each(shard, place);
  std::ranges::for_each(site.others, place);
  site.zones_assumed = true;
}

}  // namespace norn::scenarios
