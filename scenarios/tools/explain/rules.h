#pragma once
// The rules: each is a named row that looks for one kind of evidence, and changes nothing.
//
//   {"retry-fails", Claim::kConfirmed, RetryFails},
//
// `norn-sim explain-check --rules` counts how often each one decides, that is, how often the answer differs without it. A rule that
// never does is deleted, and none is added for a single seed.

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "scenarios/tools/explain/case_book.h"

namespace norn::scenarios::inference {

inline constexpr int64_t kPingBytes = 14;  // in the replication stream

// What a rule looks at. The claim (evidence.h) says which of the last three are set.
struct Scene {
  const CaseBook& book;
  const FailoverCase& one;  // as it is concluded from the evidence so far
  const Event* line = nullptr;
  size_t node = kNoNode;
  const Attempt* attempt = nullptr;
  const Incident& incident = book.incident;
  const RoleBook& roles = book.roles;

  // These return the first and the last event of that time that fits, or null.
  template <typename Fits>
  const Event* First(int64_t from_ns, int64_t to_ns, Fits fits) const {
    const std::span<const Event> events = incident.Between(from_ns, to_ns);
    const auto found = std::ranges::find_if(events, fits);
    return found == events.end() ? nullptr : &*found;
  }
  template <typename Fits>
  const Event* Last(int64_t from_ns, int64_t to_ns, Fits fits) const {
    return incident.LastUntil(to_ns, fits, from_ns);
  }
  template <typename Fits>
  const Event* Near(int64_t within_ns, Fits fits) const {
    return First(line->at_ns - within_ns, line->at_ns + within_ns, fits);
  }
  bool HasLog(size_t of) const { return !incident.nodes[of].sources.empty(); }
};

// These make tests of an event: of its kind and its writer, and of its kind and the node that it tells of.
inline auto By(size_t node, Kind kind) {
  return [=](const Event& event) { return event.kind == kind && event.node == node; };
}
inline auto About(size_t node, Kind kind) {
  return [=](const Event& event) { return event.kind == kind && event.about == node; };
}

// Only a process that has ended, on a host that runs, is declared failed within a second.
inline bool FindsEnded(const Event& event, size_t node) {
  return About(node, Kind::kDeclaresFailed)(event) && event.amount > 0 && event.amount < 1000;
}

// What a rule returns. Without a line or a time of its own, the evidence has those of the scene.
struct Found : Evidence {
  Found(bool found = false) : holds(found) {}  // NOLINT(google-explicit-constructor)
  Found(const Event* source, std::string sentence = {}, Step step = {})  // NOLINT: likewise
      : Evidence{.line = source, .text = std::move(sentence), .remedy = std::move(step)},
        holds(source != nullptr) {}
  explicit Found(std::string sentence) : Evidence{.text = std::move(sentence)}, holds(true) {}
  static Found At(int64_t time_ns, size_t of = kNoNode, const Event* source = nullptr) {
    Found found(true);
    found.at_ns = time_ns;
    found.node = of;
    found.line = source;
    return found;
  }

  bool holds;
};

struct Rule {
  std::string_view name;
  Claim claim;
  Found (*look)(const Scene&);
};

// The tables, each in the file of its name.
std::span<const Rule> SortingRules();
std::span<const Rule> OutageRules();
std::span<const Rule> OutcomeRules();
std::span<const Rule> DataRules();
std::span<const Rule> CauseRules();
const std::vector<Rule>& AllRules();

// Tells whether a node lacked more bytes of the stream than heartbeats explain. Requires: kReplicaIsAhead or kLacksWrites.
bool ProvesLoss(const Incident& incident, const Event& line);
// Finds the acknowledged writes that norn nodes logged, and that a term began without. `term`: kBeginsTerm, or null.
Found LoggedLoss(const Incident& incident, const Event* term);
// Returns the line by which `member` was in the last in-sync set of `primary` at that time, or null.
const Event* InSyncSetOf(const Incident& incident, size_t primary, size_t member, int64_t at_ns);

// Adds to `evidence` what the rules for that claim find, and tells whether there was any. `evidence` may be null.
bool Ask(Claim claim, const Scene& scene, std::vector<Evidence>* evidence = nullptr);

}  // namespace norn::scenarios::inference
