#include "scenarios/checks/suspicion_book.h"

#include <fmt/format.h>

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

uint32_t SuspicionBook::VotesAgainst(const cluster::NodeId& of, const Voters& voters,
                                     int64_t since_ns) const {
  uint32_t against = 0;
  for (const auto& [voter, votes] : voters.votes) {
    const auto when = suspected_ns_.find({voter, of});
    if (when != suspected_ns_.end() && when->second >= since_ns) against += votes;
  }
  return against;
}

std::string SuspicionBook::Judge(NodeNumber by, const cluster::NodeId& of, int64_t since_ns,
                                 int64_t now_ns) const {
  const Page& page = pages_.at(by);
  const uint32_t against = VotesAgainst(of, page.voters, since_ns);
  if (against >= page.voters.electorate.quorum()) return "";
  if (page.before && now_ns - page.replaced_ns <= kLoggedWithinNs &&
      VotesAgainst(of, *page.before, since_ns) >= page.before->electorate.quorum()) {
    return "";
  }
  return fmt::format("declares {} failed; of {} votes {} suspected it", of.short_name(),
                     page.voters.electorate.size, against);
}

}  // namespace norn::scenarios
