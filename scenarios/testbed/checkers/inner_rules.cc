#include "scenarios/testbed/checkers/inner_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"

namespace norn::scenarios {

std::string InnerRules::Look(size_t node, uint32_t life, const InnerState& state) {
  CHECK(node < seen_.size() && state.voters != nullptr);
  Seen& seen = seen_[node];
  if (seen.life != life) {
    if (std::string broken = LookAtStart(node, seen, state); !broken.empty()) return broken;
    // Offsets begin anew after a log was loaded.
    if (!state.from_snapshot) seen.vouched = -1;
    seen.life = life;
    seen.state.must_sync = false;
    seen.state.acknowledged = state.acknowledged;
  }
  if (std::string broken = LookAtData(node, seen, state); !broken.empty()) return broken;
  return LookAtVoters(node, seen, state);
}

// ---- data ----

std::string InnerRules::LookAtStart(size_t node, const Seen& seen, const InnerState& state) {
  const bool kept = state.data_id != 0 && state.data_id == seen.state.data_id;
  if (!kept || !state.from_snapshot || state.applied >= seen.vouched) return "";
  return fmt::format("id: node{} keeps its data id with data up to {}, and had acknowledged {}",
                     node, state.applied, seen.vouched);
}

std::string InnerRules::LookAtData(size_t node, Seen& seen, const InnerState& state) {
  const InnerState before = std::exchange(seen.state, state);
  // A full copy may have lower offsets.
  const bool other_data = state.data_id != before.data_id || state.applied < before.applied;
  if (other_data) seen.vouched = -1;
  const bool acknowledges = state.leads == before.leads && state.acknowledged > before.acknowledged;
  if (acknowledges && state.acknowledged >= state.last_write) seen.vouched = state.last_write;
  if (other_data || !state.must_sync || !before.must_sync) {
    seen.unacknowledged.clear();
    return "";
  }
  if (state.applied > before.applied) {
    seen.unacknowledged.push_back({state.applied, state.log_appended});
  }
  std::deque<Logged>& waiting = seen.unacknowledged;
  for (; acknowledges && !waiting.empty(); waiting.pop_front()) {
    const Logged first = waiting.front();
    if (first.applied > state.acknowledged) break;
    if (first.position <= state.log_synced) continue;
    return fmt::format(
        "unsynced: node{} acknowledges offset {}, but {} ends at {} of its log, which is synced up "
        "to {}",
        node, state.acknowledged, first.applied, first.position, state.log_synced);
  }
  return "";
}

// ---- voter tables ----

InnerRules::Succession& InnerRules::SuccessionOf(const cluster::VoterTable& table) {
  const auto found = std::ranges::find(successions_, table, &Succession::table);
  return found != successions_.end() ? *found : successions_.emplace_back(Succession{table});
}

std::string InnerRules::Conflict(const Succession& succession) {
  if (!succession.chosen) return "";
  const Entries& chosen = succession.proposals.at(*succession.chosen).entries;
  for (const auto& [number, proposal] : succession.proposals) {
    if (number < *succession.chosen || proposal.entries == chosen) continue;
    return fmt::format(
        "tables: a majority accepted a successor of voter table {} in round {}, and another one "
        "is accepted in round {}",
        succession.table.version, succession.chosen->round, number.round);
  }
  return "";
}

std::string InnerRules::LookAtVoters(size_t node, Seen& seen, const InnerState& state) {
  const cluster::TableRecord& record = *state.voters;
  if (record.table.version != seen.table_version) {
    seen.table_version = record.table.version;
    seen.accepted = {};
  }
  // The first table has no fixed electorate.
  if (record.table.version == 0 || record.accepted.round == 0) return "";
  if (record.accepted == seen.accepted || !state.voters_saved) return "";
  seen.accepted = record.accepted;
  Succession& succession = SuccessionOf(record.table);
  Proposal& proposal =
      succession.proposals.try_emplace(record.accepted, Proposal{record.successor}).first->second;
  proposal.votes[node] = record.table.VotesOf(*state.id);
  uint32_t votes = 0;
  for (const auto& [voter, count] : proposal.votes) votes += count;
  if (votes * 2 > record.table.total()) {
    succession.chosen = std::min(succession.chosen.value_or(record.accepted), record.accepted);
  }
  return Conflict(succession);
}

}  // namespace norn::scenarios
