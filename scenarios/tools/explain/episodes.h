#pragma once
// What explain has to say, before it is text or JSON (telling.h): an episode for each failover, and for each other trouble.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/tools/explain/failovers.h"
#include "scenarios/tools/explain/incident.h"
#include "scenarios/tools/explain/role_book.h"

namespace norn::scenarios {

struct Episode {
  // At the end of the logs; the worst first. kPast: it is over, or it changed nothing.
  enum class State : uint8_t { kDown, kDataLost, kNotKnown, kAtRisk, kServed, kPast };

  int64_t at_ns = 0;
  std::string headline = {};  // what happened; "": `now` says all
  State state = State::kPast;
  std::string now = {};   // that state as a sentence
  std::string data = {};  // with which a new primary began
  std::vector<std::string> causes = {};
  std::vector<Step> steps = {};
  std::vector<std::string> details = {};  // those that answer the one before begin with "- "
  const Failover* failover = nullptr;
  bool data_unknown = false;  // the logs do not say whether it lost acknowledged writes
};
using Episodes = std::vector<Episode>;

// ---- headlines.cc ----

// Returns one sentence: who was replaced by whom, and how long it took.
std::string HeadlineOf(const Incident& incident, const Failover& failover);
// `last`: no later failover of that shard is known. The failover outlives the episode.
Episode EpisodeOf(const Incident& incident, const RoleBook& roles, const Failover& failover,
                  bool last);
// Adds the winner's data and the causes. If data was lost, that becomes the state, whatever happened later.
void AddDataAndCauses(const Incident& incident, const Failover& failover, Episode& episode);

// ---- answers.cc ----

// Returns for each replica that did not take over, or not at once, a question and its answers.
std::vector<std::string> AnswersOf(const Incident& incident, const RoleBook& roles,
                                   const Failover& failover);

// ---- no_election.cc ----

// A time in which no node with a log served: each had ended, stood still, was starting, or had the cluster down.
struct ClusterOutage {
  int64_t from_ns = 0;  // it may have begun then: the time of a kill is in no log
  int64_t proved_ns = Failover::kNever;
  int64_t to_ns = Failover::kNever;
  bool all_gone = false;  // no node refused commands: all had ended or stood still
};
std::vector<ClusterOutage> FindClusterOutages(const Incident& incident, const RoleBook& roles);

// Adds the trouble that no election shows: restarts that were faster than the others, replicas without a copy, suspicions, a cluster
// that is down, and what a pasted CLUSTER NODES shows. Requires: the episodes of failovers and Sentinels are there.
void AddTroubles(const Incident& incident, const RoleBook& roles, Episodes& episodes);

// ---- sentinel.cc ----

// Adds what became of each primary that Sentinels watch, and of each node that was told what to be.
void AddSentinels(const Incident& incident, const RoleBook& roles, Episodes& episodes);
// Tells whether a line of a log is an event of a Sentinel that matters here.
bool IsSentinelEvent(std::string_view message);

// ---- sync_answers.cc ----

// Adds the refusals of synchronous replication that still hold at `to_ns`, and the writes that were at risk until then.
void AddSyncEpisodes(const Incident& incident, int64_t to_ns, Episodes& episodes);
// Returns the sentence for an event of synchronous replication at the node named `who`.
std::string SyncSentence(const Incident& incident, const Incident::Event& event,
                         const std::string& who);

}  // namespace norn::scenarios
