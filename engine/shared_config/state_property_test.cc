// Copies of a State under any order of changes and merges, against a plain map.

#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include <array>
#include <map>
#include <vector>

#include "engine/shared_config/codec.h"
#include "engine/shared_config/state.h"

namespace norn::shared_config {
namespace {

constexpr size_t kCopies = 5;
constexpr size_t kFewTombstones = 2;

size_t DrawBelow(size_t bound) { return *rc::gen::resize(100, rc::gen::inRange<size_t>(0, bound)); }

Change DrawChange() {
  Change change{.kind = DrawBelow(2) == 0 ? Kind::kUser : Kind::kScript};
  change.clears = change.kind == Kind::kScript && DrawBelow(6) == 0;
  for (size_t left = change.clears ? 0 : 1 + DrawBelow(2); left > 0; --left) {
    std::optional<std::string>& value = change.values[std::to_string(DrawBelow(8))];
    if (DrawBelow(2) == 0) value = std::to_string(DrawBelow(100));
  }
  return change;
}

State Merged(State a, const State& b) {
  a.Merge(b);
  return a;
}

// Copies that change without asking each other, so that versions and floors collide.
std::array<State, kCopies> DrawUnrulyCopies() {
  std::array<State, kCopies> copies;
  for (size_t steps = DrawBelow(60); steps > 0; --steps) {
    const size_t at = DrawBelow(kCopies);
    State& copy = copies[at];
    if (DrawBelow(3) == 0) {
      copy.Merge(State(copies[DrawBelow(kCopies)]));
    } else {
      const Change change = DrawChange();
      copy.Merge(copy.Delta(change, copy.LastVersion() + 1, std::to_string(at), kFewTombstones));
    }
  }
  return copies;
}

RC_GTEST_PROP(StateProperty, MergingIsCommutativeAssociativeAndIdempotent, ()) {
  const std::array<State, kCopies> copies = DrawUnrulyCopies();
  const State& a = copies[0];
  const State& b = copies[1];
  const State& c = copies[2];
  RC_ASSERT(Merged(a, b) == Merged(b, a));
  RC_ASSERT(Merged(Merged(a, b), c) == Merged(a, Merged(b, c)));
  RC_ASSERT(Merged(Merged(a, b), b) == Merged(a, b));
  State changed = a;
  const bool says_changed = changed.Merge(b);
  RC_ASSERT(says_changed == (changed != a));
  RC_ASSERT((DigestOf(a) == DigestOf(b)) == (a == b));
}

RC_GTEST_PROP(StateProperty, TheFileGivesBackWhatWasStored, ()) {
  const State state = DrawUnrulyCopies()[0];
  const absl::StatusOr<Stored> stored = DecodeFile(EncodeFile("node", 7, state));
  RC_ASSERT(stored.ok());
  RC_ASSERT(*stored == (Stored{"node", 7, state}));
}

// Each change is made as a proposer does it, with a drawn majority. The others get deltas late, twice or never.
RC_GTEST_PROP(StateProperty, AcknowledgedChangesSurviveAndDeletedNamesStayDeleted, ()) {
  std::array<State, kCopies> copies;
  std::map<std::pair<Kind, std::string>, std::string> model;
  std::vector<State> deltas;
  for (uint64_t version = 1, last = DrawBelow(60); version <= last; ++version) {
    const size_t first = DrawBelow(kCopies);
    State& proposer = copies[first];
    for (size_t i = 1; i <= kCopies / 2; ++i) proposer.Merge(copies[(first + i) % kCopies]);
    const Change change = DrawChange();
    deltas.push_back(proposer.Delta(change, version, std::to_string(first), kFewTombstones));
    proposer.Merge(deltas.back());
    for (size_t i = 1; i <= kCopies / 2; ++i) copies[(first + i) % kCopies].Merge(proposer);
    const size_t late = DrawBelow(kCopies);
    copies[late].Merge(deltas[DrawBelow(deltas.size())]);
    if (change.clears)
      std::erase_if(model, [&](auto& one) { return one.first.first == change.kind; });
    for (const auto& [name, value] : change.values) {
      model.erase({change.kind, name});
      if (value) model[{change.kind, name}] = *value;
    }
  }
  State all;
  for (const State& copy : copies) all.Merge(copy);
  decltype(model) live;
  for (const Kind kind : kKinds) {
    for (const auto& [name, record] : all.table(kind).records) {
      if (record.value) live[{kind, name}] = *record.value;
    }
    RC_ASSERT(all.table(kind).records.size() - all.LiveCount(kind) <= kFewTombstones + 2);
  }
  RC_ASSERT(live == model);
  for (const State& copy : copies) RC_ASSERT(Merged(copy, all) == all);
}

}  // namespace
}  // namespace norn::shared_config
