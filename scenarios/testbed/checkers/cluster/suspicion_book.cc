#include "scenarios/testbed/checkers/cluster/suspicion_book.h"

#include <fmt/format.h>

#include <algorithm>

namespace norn::scenarios {
namespace {

// The line about a verdict waits behind saves of nodes.conf. Meanwhile its node may take another table over.
constexpr int64_t kLoggedWithinNs = 1'000'000'000;

}  // namespace

bool SuspicionBook::HasTable(NodeNumber node, uint64_t table) const {
  const auto page = pages_.find(node);
  return page != pages_.end() && page->second.voters.electorate.table == table;
}

void SuspicionBook::NoteVoters(NodeNumber node, Voters voters, int64_t now_ns) {
  const bool replaced = pages_.contains(node) && !HasTable(node, voters.electorate.table);
  Page& page = pages_[node];
  if (replaced) {
    page.before = std::move(page.voters);
    page.replaced_ns = now_ns;
  }
  page.voters = std::move(voters);
}

void SuspicionBook::NoteLink(NodeNumber one, NodeNumber other, bool up, int64_t now_ns) {
  Link& link = links_[std::minmax(one, other)];
  if (up && !link.up) link.cuts[now_ns] = link.last_up_ns;
  if (up) link.last_up_ns = now_ns;
  link.up = up;
}

int64_t SuspicionBook::SentSinceNs(NodeNumber voter, NodeNumber by,
                                   int64_t arrived_since_ns) const {
  const auto link = links_.find(std::minmax(voter, by));
  if (link == links_.end()) return arrived_since_ns;
  const auto cut = link->second.cuts.lower_bound(arrived_since_ns);
  return cut == link->second.cuts.end() ? arrived_since_ns
                                        : std::min(arrived_since_ns, cut->second);
}

uint32_t SuspicionBook::VotesAgainst(NodeNumber by, const cluster::NodeId& of, const Voters& voters,
                                     int64_t since_ns) const {
  uint32_t against = 0;
  for (const auto& [voter, votes] : voters.votes) {
    const auto when = suspected_ns_.find({voter, of});
    if (when != suspected_ns_.end() && when->second >= SentSinceNs(voter, by, since_ns))
      against += votes;
  }
  return against;
}

std::string SuspicionBook::Judge(NodeNumber by, const cluster::NodeId& of, int64_t since_ns,
                                 int64_t now_ns) const {
  const Page& page = pages_.at(by);
  const uint32_t against = VotesAgainst(by, of, page.voters, since_ns);
  if (against >= page.voters.electorate.quorum()) return "";
  if (page.before && now_ns - page.replaced_ns <= kLoggedWithinNs &&
      VotesAgainst(by, of, *page.before, since_ns) >= page.before->electorate.quorum()) {
    return "";
  }
  return fmt::format("declares {} failed; of {} votes {} suspected it", of.short_name(),
                     page.voters.electorate.size, against);
}

}  // namespace norn::scenarios
