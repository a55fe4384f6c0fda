#include "scenarios/testbed/checkers/cluster/vote_once.h"

#include <fmt/format.h>
#include <optional>

namespace norn::scenarios {

void VoteOnce::See(const Sighting& sighting) {
  const cluster::NodeId voter = sighting.view->self().id;
  Memory& memory = memory_[voter];
  JudgeForgotten(sighting, memory);
  if (sighting.first) memory.file_versions.clear();
  const auto& promises = sighting.view->promises();
  for (const auto& [shard, promise] : promises) {
    ++tally_.examined;
    auto& candidates = votes_[{shard, promise.ballot}];
    for (const auto& [candidate, voters] : candidates) {
      if (candidate == promise.candidate || !voters.contains(voter)) continue;
      seen_.Fail(tally_, sighting.node,
                 fmt::format("two candidates have its promise of ballot {}", promise.ballot));
    }
    candidates[promise.candidate].insert(voter);
    const auto before = memory.promises.find(shard);
    if (before != memory.promises.end() && before->second == promise) continue;
    memory.promised_ns[shard] = seen_.now_ns();
    const bool is_new = before == memory.promises.end() || before->second.ballot != promise.ballot;
    if (is_new && !sighting.first) memory.file_versions[shard] = sighting.view->file_version();
  }
  memory.promises = promises;
}

void VoteOnce::JudgeForgotten(const Sighting& sighting, const Memory& memory) {
  const auto& promises = sighting.view->promises();
  for (const auto& [shard, before] : memory.promises) {
    const auto now = promises.find(shard);
    const uint64_t ballot = now == promises.end() ? 0 : now->second.ballot;
    if (ballot >= before.ballot) continue;
    if (seen_.MayForget(sighting, memory.promised_ns.at(shard))) {
      votes_[{shard, before.ballot}][before.candidate].erase(sighting.view->self().id);
      continue;
    }
    seen_.Fail(
        tally_, sighting.node,
        fmt::format("promised ballot {} of a shard, and now only {}", before.ballot, ballot));
  }
}

std::set<cluster::NodeId> VoteOnce::VotersOf(const Ballot& ballot,
                                             const cluster::NodeId& candidate) const {
  const auto candidates = votes_.find(ballot);
  if (candidates == votes_.end()) return {};
  const auto voters = candidates->second.find(candidate);
  if (voters == candidates->second.end()) return {};
  std::set<cluster::NodeId> saved = voters->second;
  std::erase_if(saved, [&](const cluster::NodeId& voter) {
    // A winner saves its own vote with its win, before it tells either.
    if (voter == candidate) return false;
    const Memory& memory = memory_.at(voter);
    const std::optional<NodeNumber> node = seen_.NumberOf(voter);
    const auto promise = memory.promises.find(ballot.first);
    const auto version = memory.file_versions.find(ballot.first);
    if (!node || seen_.view(*node) == nullptr || promise == memory.promises.end() ||
        version == memory.file_versions.end())
      return false;
    return promise->second.ballot == ballot.second &&
           seen_.view(*node)->saved_version() < version->second;
  });
  return saved;
}

}  // namespace norn::scenarios
