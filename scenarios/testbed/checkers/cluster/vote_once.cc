#include "scenarios/testbed/checkers/cluster/vote_once.h"

#include <fmt/format.h>
#include <optional>

#include "engine/base/number.h"

namespace norn::scenarios {

void VoteOnce::See(const Sighting& sighting) {
  const cluster::NodeId voter = sighting.view->self().id;
  Memory& memory = memory_[voter];
  JudgeForgotten(sighting, memory);
  if (sighting.first) memory.file_versions.clear();
  const auto& promises = sighting.view->promises();
  for (const auto& [shard, promise] : promises) {
    Count(sighting.node, {shard, promise.ballot}, promise.candidate);
    const auto before = memory.promises.find(shard);
    if (before != memory.promises.end() && before->second == promise) continue;
    memory.promised_ns[{shard, promise.ballot}] = seen_.now_ns();
    const bool is_new = before == memory.promises.end() || before->second.ballot != promise.ballot;
    if (is_new && !sighting.first) memory.file_versions[shard] = sighting.view->file_version();
  }
  memory.promises = promises;
}

void VoteOnce::Hear(NodeNumber node, std::string_view line) {
  constexpr std::string_view kVote = "Failover auth granted to ";
  if (!line.starts_with(kVote) || seen_.view(node) != nullptr || !memory_.contains(seen_[node].id))
    return;
  line.remove_prefix(kVote.size());
  const cluster::NodeId candidate = cluster::NodeId::Parse(line.substr(0, line.find(' '))).value();
  const uint64_t ballot = ParseUint64(line.substr(line.rfind(' ') + 1)).value();
  const std::optional<NodeNumber> number = seen_.NumberOf(candidate);
  if (!number) return;
  const cluster::ClusterShardId& shard = seen_[*number].shard;
  // A node that loads has no view yet, so JudgeForgotten has not dropped its unsaved promise.
  Memory& memory = memory_.at(seen_[node].id);
  DropUnsaved({.node = node, .first = true}, memory, {shard, ballot});
  std::erase_if(memory.promises, [&](const auto& promise) {
    return !memory.promised_ns.contains({promise.first, promise.second.ballot});
  });
  Count(node, {shard, ballot}, candidate);
}

void VoteOnce::Count(NodeNumber node, const Ballot& ballot, const cluster::NodeId& candidate) {
  ++tally_.examined;
  const cluster::NodeId& voter = seen_[node].id;
  auto& candidates = votes_[ballot];
  for (const auto& [other, voters] : candidates) {
    if (other == candidate || !voters.contains(voter)) continue;
    seen_.Fail(tally_, node,
               fmt::format("two candidates have its promise of ballot {}", ballot.second));
  }
  candidates[candidate].insert(voter);
}

void VoteOnce::DropUnsaved(const Sighting& sighting, Memory& memory, const Ballot& first) {
  std::erase_if(memory.promised_ns, [&](const auto& promised) {
    const Ballot& ballot = promised.first;
    if (ballot.first != first.first || ballot < first ||
        !seen_.MayForget(sighting, promised.second))
      return false;
    for (auto& [candidate, voters] : votes_[ballot]) voters.erase(seen_[sighting.node].id);
    return true;
  });
}

void VoteOnce::JudgeForgotten(const Sighting& sighting, Memory& memory) {
  const auto& promises = sighting.view->promises();
  for (const auto& [shard, before] : memory.promises) {
    const auto now = promises.find(shard);
    const uint64_t ballot = now == promises.end() ? 0 : now->second.ballot;
    // It can promise the same ballot anew before its start has ended.
    if (now != promises.end() && ballot == before.ballot && now->second != before)
      DropUnsaved(sighting, memory, {shard, ballot});
    if (ballot >= before.ballot) continue;
    DropUnsaved(sighting, memory, {shard, ballot + 1});
    if (!memory.promised_ns.contains({shard, before.ballot})) continue;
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
