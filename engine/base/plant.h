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

inline constexpr auto kPlants = std::to_array<PlantRow>({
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
    {"N04", "a long read does not notice that its key is written while it gives way"},
    {"mget-latest",
     "a long MGET keeps the last value that was overwritten meanwhile, not the first"},
    {"flush-unheard", "FLUSHDB does not tell the long reads that have given way"},
    {"N08", "a log without an RDB preamble has long JSON arrays within arrays as empty ones"},
    {"rewritten-deadlines",
     "a log without an RDB preamble has only the first 64 field deadlines of a hash"},
    {"idle-consumer",
     "a log without an RDB preamble leaves out consumers that have nothing pending"},
    {"spop-batch", "SPOP of more than 1024 members propagates only the first batch"},
    {"slot-portion", "the copy of a slot of many keys ends after its first portion"},
    {"slot-again",
     "keys that a multi-key write changed while their big slot was copied are not sent again"},
    {"slot-not-live",
     "writes to a big slot are sent to its target only once all portions are copied"},
    {"deep-waiters", "one push serves at most 16 of the clients that wait for its key"},
    {"wave-rest", "the commands of a pipeline that follow a long read in its wave are dropped"},
    {"N10", "SHUTDOWN waits for a flight recorder that cannot write"},
    {"N14", "memory that a shard frees stays counted in the node's budget"},
    {"evicted-untold",
     "keys that are evicted from another shard than the command's stay on replicas"},
    {"replica-evicts", "a replica's housekeeping evicts in spite of replica-ignore-maxmemory"},
    {"gone-clients", "the buffers of clients that have left stay counted against maxmemory"},
    {"old-rights",
     "clients that are logged in keep the rules that their user had before ACL SETUSER"},
    {"deleted-user", "clients of a user that ACL DELUSER removed stay logged in"},
    {"script-rights", "the commands of a script are not checked against the rules of its user"},
    {"first-selector", "only the first selector of a user can allow a command"},
    {"load-as-default", "a log is replayed with the rights of the default user"},
    {"migration-user", "a slot migration logs in with primaryauth and without primaryuser"},
    {"channel-user",
     "the second connection of a dual-channel full sync logs in without primaryuser"},
    {"tls-one-thread", "a new certificate reaches only the first executor"},
    {"tls-same-name",
     "CONFIG SET of a certificate file with the name that it had does not read it again"},
    {"tls-watch-ends",
     "after one reload that failed, changed certificate files are not looked for again"},
    {"tls-old-ca", "a reload takes the new certificate and keeps the old CA"},
    {"always-migrates",
     "a primary that loses its last slot becomes a replica in spite of "
     "cluster-allow-replica-migration no"},
    {"always-covered", "cluster-require-full-coverage no is ignored"},
    {"always-stands", "a replica stands for election in spite of cluster-replica-no-failover"},
    {"no-reads-when-down", "cluster-allow-reads-when-down is ignored"},
    {"misconf-stays", "a background save that succeeds does not end MISCONF"},
    {"log-misconf-stays",
     "executors are told that the log has failed, and not that it works again"},
    {"one-replica-more", "min-replicas-to-write asks for one replica more than it says"},
    {"down-stays", "the slots of a failed primary that returns still count as not covered"},
    {"condition-one-thread", "that a node accepts writes again is told to its first executor only"},
    {"N13", "HINCRBY of a field with a deadline is propagated as HSET"},
    {"float-deadline", "INCRBYFLOAT is propagated as SET without KEEPTTL"},
    {"merge-deadline", "JSON.MERGE of a whole document takes its deadline away on replicas"},
    {"kept-deadline", "HSETEX KEEPTTL is propagated as HSET"},
    {"relative-deadline",
     "HPEXPIRE is propagated with its relative time, so the field lives longer after a restart"},
    {"claim-count", "a claim of a stream entry is propagated with a delivery count of 1"},
    {"release-first", "a wave gives its tokens back before it hands its writes to the journal"},
    {"release-first-multi",
     "a command over several shards gives their tokens back before the journal has it"},
    {"answer-first", "a token is passed to the next claim before that is taken off the queue"},
    {"served-first", "a blocked client is woken before the pop that served it is in the journal"},
    {"served-late", "a blocked client is woken before it is marked as served"},
});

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
