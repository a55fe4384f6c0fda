#include "scenarios/testbed/checkers/cluster/verdicts.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

namespace norn::scenarios {
namespace {

// Within that many node timeouts a voter must have suspected a node that is declared failed: the window of reports, and what clocks
// and messages add. Reports may come late, out of a cut link or the nodes.conf of a node that was down, and count when they come
// (Valkey: likewise): by kLateNs, or by the length of a cut that the book has seen.
constexpr int64_t kSuspicionTimeouts = 3;
constexpr int64_t kLateNs = 10'000'000'000;
// A verdict comes to all nodes within this: a message, and a step of a busy node.
constexpr int64_t kTellingNs = 50'000'000;
// A link may be broken since two nodes were apart, and its ends not know it for so long.
constexpr int64_t kNewLinkNs = 2'000'000'000;

}  // namespace

void FailByQuorum::See(NodeNumber by, const NodeView& view) {
  for (const auto& [id, node] : view.nodes()) {
    if (node.health != cluster::Health::kUp) book_.Suspects(by, id, seen_.now_ns());
  }
  if (!book_.HasTable(by, view.electorate().table)) NoteVoters(by, view);
}

void FailByQuorum::SeeHidden(NodeNumber by) {
  for (NodeNumber other = 0; other < seen_.size(); ++other) {
    if (!seen_.Runs(other) || !seen_.Reaches(by, other, Duration::Nanos(kLateNs)))
      book_.Suspects(by, seen_[other].id, seen_.now_ns());
  }
}

void FailByQuorum::NoteVoters(NodeNumber by, const NodeView& view) {
  SuspicionBook::Voters voters{.electorate = view.electorate(), .votes = {}};
  for (const auto& [id, node] : view.nodes()) {
    const std::optional<NodeNumber> number = seen_.LastNumberOf(id);
    if (number) voters.votes[*number] += view.VotesOf(node);
  }
  book_.NoteVoters(by, std::move(voters), seen_.now_ns());
}

void FailByQuorum::SeeLinks() {
  for (NodeNumber one = 0; one < seen_.size(); ++one) {
    for (NodeNumber other = 0; other < one; ++other) {
      book_.NoteLink(one, other, seen_.Reaches(one, other, Duration::Nanos(kLateNs)),
                     seen_.now_ns());
    }
  }
}

void FailByQuorum::JudgePending() {
  if (has_pending()) SeeLinks();
  const int64_t now_ns = seen_.now_ns();
  for (const auto& [by, of] : std::exchange(pending_, {})) {
    const NodeView* const view = seen_.view(by);
    if (view == nullptr) continue;
    ++tally_.examined;
    const int64_t since_ns = now_ns - kLateNs - kSuspicionTimeouts * view->node_timeout().ns;
    NoteVoters(by, *view);  // without a table they change with the view
    const std::string wrong = book_.Judge(by, of, since_ns, now_ns);
    if (!wrong.empty()) seen_.Fail(tally_, by, wrong);
  }
}

// A node that was reset has lost the verdicts with the members.
void VerdictsTold::See(const NodeView& view) {
  for (auto& [of, first] : firsts_) {
    if (view.Find(of) == nullptr) first.told.erase(view.self().id);
  }
}

// Judges only nodes that were there all the time.
void VerdictsTold::Declared(NodeNumber by, const cluster::NodeId& of) {
  ++tally_.examined;
  const int64_t now_ns = seen_.now_ns();
  if (!firsts_.contains(of)) firsts_[of] = {by, now_ns, ListenersOf(by)};
  const First& first = firsts_[of];
  if (now_ns - first.at_ns <= kTellingNs) return;
  const auto died_since = [&](NodeNumber node) {
    return seen_[node].died_ns >= first.at_ns || !seen_.Runs(node);
  };
  if (died_since(by) || died_since(first.by) || !first.told.contains(seen_[by].id)) return;
  // The line about a verdict waits behind saves of nodes.conf, so on a slow disk it does not tell when the verdict fell.
  if (seen_.host(by).disk().counters().slowed > 0) return;
  if (data_.LastApartNs(by, first.by) >= first.at_ns - kNewLinkNs) return;
  if (seen_.WasCorrupted(first.by, by)) return;  // FAIL is sent only once
  seen_.Fail(tally_, by,
             fmt::format("finds {} failed {:.0f} ms after node {} did", of.short_name(),
                         static_cast<double>(now_ns - first.at_ns) / 1e6, first.by));
}

// Returns the nodes to which it has a link that is not half-open.
std::set<cluster::NodeId> VerdictsTold::ListenersOf(NodeNumber by) const {
  std::set<cluster::NodeId> listeners;
  if (seen_.view(by) == nullptr) return listeners;
  // Its messages wait behind a save of nodes.conf (A1 of member.h), and its log line does not.
  const bool saves = seen_.SavedVersion(by, *seen_.view(by)) < seen_.view(by)->file_version();
  const auto& disk = seen_.host(by).disk().counters();
  if (saves && disk.slowed + disk.failed_syncs + disk.full > 0) return listeners;
  for (const cluster::NodeId& id : seen_.view(by)->LinkedTo()) {
    const std::optional<NodeNumber> other = seen_.NumberOf(id);
    const bool is_lost = other && seen_.Runs(*other) && seen_.HasHalfOpen(by, *other);
    const bool has_forgotten =
        other && seen_.view(*other) != nullptr && seen_.view(*other)->Find(seen_[by].id) == nullptr;
    if (!is_lost && !has_forgotten) listeners.insert(id);
  }
  return listeners;
}

}  // namespace norn::scenarios
