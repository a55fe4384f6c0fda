#pragma once
// Mistakes that real servers shipped, planted on purpose, so that the simulator can prove that it finds them.
//
//   if (NORN_PLANTED("B63")) return last_command_end;  // instead of the last transaction's
//
// The preset `plants` compiles them in (-DNORN_PLANTS) and `norn-sim run --plant ID` chooses one; in every other build
// the condition is the constant false and nothing of the mistake remains. An id that is not in the table below does not
// compile. A suffix marks a second variant of a mistake.

#include <array>
#include <cstddef>
#include <string_view>

namespace norn {

struct PlantRow {
  std::string_view id;
  std::string_view summary;
};

inline constexpr std::array<PlantRow, 57> kPlants = {{
    {"B01", "a replica that follows another shard's primary goes on to count its old data"},
    {"B03", "two primaries of a shard with one epoch: the smaller id moves on, whatever its data"},
    {"B06", "who lost an election to another shard's winner waits for its next turn"},
    {"B11", "a candidate with an old config epoch is denied and not told of the newer one"},
    {"B12", "a replica that finds a quorum of suspicions keeps the verdict to itself"},
    {"B21", "suspected nodes have no precedence in gossip, which is 3 entries a beat"},
    {"B27", "the slots that a replica names after its primary's are taken for its own"},
    {"B28", "a claim that is found to be stale is believed all the same"},
    {"B35", "a MEET is sent once, and not again when its link breaks before the answer"},
    {"B36", "gossip brings a node back that was forgotten a moment ago"},
    {"B41", "appendfsync always answers a write before the sync that makes it durable"},
    {"B41-kill", "appendfsync everysec and no answer a write before the kernel has it"},
    {"B41-switch",
     "a file that replaces another is renamed into place without a sync of its bytes"},
    {"B42", "the replication offset counts only what was logged, not PING and REPLCONF"},
    {"B42-missed", "a replica goes on behind a write of its primary that it cannot do"},
    {"B45", "a dual-channel full sync does not take over the primary's replid and offset"},
    {"B47", "REPLCONF version is not told on the copy's own connection"},
    {"B50",
     "a primary that restarts without data serves at once as the primary of its old replicas"},
    {"B50-role", "a replica that becomes a primary is still a replica in its configuration"},
    {"B50-cluster",
     "a cluster's primary that restarts without data leads on, before anybody has missed it"},
    {"B51", "WAIT compares acknowledgements with offset 0 instead of the client's last write"},
    {"B55", "a slot's new owner is known to the primary before its replicas know"},
    {"B58", "a source that granted its slots serves them again when the target is silent"},
    {"B63", "a truncated append-only log is cut after a command inside an open MULTI"},
    {"B64", "replay of MULTI reuses the place of the previous command's key"},
    {"B68", "ping extensions are sent to nodes that do not say that they know them"},
    {"B69", "short beats are sent to nodes that do not say that they know them"},
    {"B73", "the length of a ping extension is checked in 16 bits and used in 32"},
    {"replicas-outvote", "each member of a shard has one vote, and the dead count for ever"},
    {"hasty-tables",
     "whoever is taken for failed loses its votes at once, though it may be back in a moment"},
    {"sync-outsider", "a node outside the in-sync set is elected, and serves"},
    {"sync-unread",
     "a new primary trusts its own copy of the in-sync set, and does not read the voters'"},
    {"sync-early-removal",
     "a replica no longer counts once its removal is proposed, before that is agreed"},
    {"sync-late-addition", "a replica counts only once its addition is agreed"},
    {"sync-lagging-joins", "a replica joins the in-sync set before it holds what is committed"},
    {"sync-short-log",
     "a replica joins at the new primary's commit point, below the inherited log"},
    {"sync-table-forgets", "a new voter table does not inherit the in-sync sets"},
    {"sync-kept-id", "a node keeps its data id although its files may lack what it acknowledged"},
    {"sync-unheld-write", "a write is answered before it is committed"},
    {"sync-dirty-read", "a read is answered before what it saw is committed"},
    {"sync-unfenced-read", "a primary answers reads after its lease is over"},
    {"any-replica", "candidates and voters do not compare how much data a shard's replicas have"},
    {"stop-early", "a planned shutdown does not wait for replicas that lag"},
    {"torn-transaction",
     "a replica whose stream breaks off inside a transaction resumes behind what it had of it"},
    {"migrate-unheard", "MIGRATE takes keys for moved whose arrival the target never confirmed"},
    {"past-deadline", "SET with a deadline that has passed deletes the key, and tells no replica"},
    {"late-shard",
     "what a connection writes to other executors' shards is handed over behind what came later"},
    {"last-slot", "a node whose last slot went to another shard keeps the name of its old shard"},
    {"lent-value", "a value of the same length is written over one that a reply still reads"},
    {"early-tables", "votes are counted by a voter table while a node of 0.1.0 counts members"},
    {"early-field", "a message has a new field before those that 0.1.0 reads"},
    {"file-letter", "nodes.conf has something new under a letter that 0.1.0 reads as a promise"},
    {"old-default",
     "a configuration that does not name appendfsync, as many do, stands for `no` from now on"},
    {"emptied-early", "a replica drops its data before a copy is verified"},
    {"unrecorded", "the flight recorder leaves out that a link went down"},
    {"unseen-event", "FAILOVER counts a replica as caught up while a script or EXEC still writes"},
    {"half-event", "a script that has written is refused its next write when the lease ends"},
}};

// The row's index; kPlants.size(): no such id.
constexpr size_t FindPlant(std::string_view id) {
  size_t i = 0;
  while (i < kPlants.size() && kPlants[i].id != id) ++i;
  return i;
}

// FindPlant at compile time, where an unknown id is an error.
consteval size_t RequirePlant(std::string_view id) {
  const size_t index = FindPlant(id);
  if (index == kPlants.size()) throw "not in kPlants";
  return index;
}

#ifdef NORN_PLANTS
inline constexpr bool kPlantsCompiledIn = true;
// The one thing in the house that is the same for all of a process: chosen once, at its start.
bool PlantIsChosen(size_t index);
#define NORN_PLANTED(id) (::norn::PlantIsChosen(::norn::RequirePlant(id)))
#else
inline constexpr bool kPlantsCompiledIn = false;
#define NORN_PLANTED(id) (::norn::RequirePlant(id) == ::norn::kPlants.size())
#endif

// Chooses, before anything of the engine runs. Requires: kPlantsCompiledIn, index < kPlants.size().
void ChoosePlant(size_t index);

}  // namespace norn
