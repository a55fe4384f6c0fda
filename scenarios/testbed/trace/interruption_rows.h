#pragma once
// The kinds of messages and orders that a fault may interrupt, and what is counted of each.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace norn::scenarios {

struct InterruptionRow {
  std::string_view name;
  std::string_view doc;
};

// clang-format off
inline constexpr std::array<InterruptionRow, 70> kInterruptionRows = {{
    {"bus ping", "a heartbeat"},
    {"bus pong", "its answer"},
    {"bus meet", "a node asks to be taken in"},
    {"bus fail", "a node has failed"},
    {"bus publish", "PUBLISH goes to all nodes"},
    {"bus publishshard", "SPUBLISH goes to the nodes of its shard"},
    {"bus auth-req", "a candidate asks for a vote, by Valkey's rules"},
    {"bus auth-ack", "such a vote"},
    {"bus auth-nack", "such a vote is denied"},
    {"bus update", "slots have a later owner"},
    {"bus mfstart", "a replica asks its primary to hand over"},
    {"bus light-beat", "a heartbeat between norn nodes that says only what changes"},
    {"bus suspicions", "whom a norn node suspects"},
    {"bus verdicts", "which nodes have failed, between norn nodes"},
    {"bus given-slots", "a norn node is told that an order gave it slots"},
    {"bus later-claim", "a replica is told that another shard has claimed slots of its own"},
    {"bus last-report", "a replica that waits is told what a voter last heard of its primary"},
    {"bus ballot-request", "a candidate asks norn nodes for their votes"},
    {"bus ballot-vote", "such a vote"},
    {"bus ballot-denial", "such a vote is denied"},
    {"bus lease-request", "a primary asks to go on taking writes"},
    {"bus lease-grant", "it may"},
    {"bus table-prepare", "another voter table is proposed"},
    {"bus table-accept", "its second round"},
    {"bus table-answer", "an answer to either"},
    {"bus table-news", "a voter table was agreed on"},
    {"replication ping", "the first word of a replica"},
    {"replication replconf", "what a replica says of itself"},
    {"replication ack", "how far a replica is"},
    {"replication psync", "a replica asks for the stream, or a copy"},
    {"replication fullresync", "the answer: a copy follows"},
    {"replication continue", "the answer: the stream follows"},
    {"replication dual-channel", "the answer: the copy has a connection of its own"},
    {"replication copy", "a full copy"},
    {"replication write", "a command of the stream"},
    {"replication transaction", "MULTI to EXEC in the stream"},
    {"replication heartbeat", "PING in the stream"},
    {"replication getack", "a primary asks how far its replica is"},
    {"migration restore", "MIGRATE sends a key"},
    {"migration establish", "slots that move in one piece are announced"},
    {"migration data", "keys and writes of such slots"},
    {"migration ready", "their target is asked whether it keeps up"},
    {"migration take", "their target takes them over"},
    {"migration drop", "their target is to forget them"},
    {"migration answer", "what a target answers to any of these"},
    {"migration told-replicas", "a primary tells its replicas of slots that come or go in one piece"},
    {"order meet", "CLUSTER MEET"},
    {"order addslotsrange", "CLUSTER ADDSLOTSRANGE"},
    {"order set-config-epoch", "CLUSTER SET-CONFIG-EPOCH"},
    {"order replicate", "CLUSTER REPLICATE"},
    {"order forget", "CLUSTER FORGET"},
    {"order reset", "CLUSTER RESET"},
    {"order bumpepoch", "CLUSTER BUMPEPOCH"},
    {"order setslot", "CLUSTER SETSLOT"},
    {"order getkeysinslot", "CLUSTER GETKEYSINSLOT"},
    {"order migrateslots", "CLUSTER MIGRATESLOTS, until the slots are moved or stay"},
    {"order cancelslotmigrations", "CLUSTER CANCELSLOTMIGRATIONS"},
    {"order cluster-failover", "CLUSTER FAILOVER, until the replica leads or gives up"},
    {"order migrate", "MIGRATE"},
    {"order replicaof", "REPLICAOF, until the node has the data of its new primary"},
    {"order promote", "REPLICAOF NO ONE"},
    {"order config-rewrite", "CONFIG REWRITE"},
    {"order config-set", "CONFIG SET"},
    {"order client-kill", "CLIENT KILL"},
    {"order wait", "WAIT"},
    {"order save", "SAVE"},
    {"order bgsave", "a snapshot, by BGSAVE or a save point"},
    {"order bgrewriteaof", "a new append-only log, by BGREWRITEAOF or by itself"},
    {"order failover", "FAILOVER, until the other node leads or it is called off"},
    {"order shutdown", "SHUTDOWN and SIGTERM, until the process has ended"},
}};
// clang-format on

inline constexpr size_t kInterruptionKinds = kInterruptionRows.size();

// kInterruptionKinds: none.
constexpr size_t FindInterruption(std::string_view name) {
  size_t i = 0;
  while (i < kInterruptionKinds && kInterruptionRows[i].name != name) ++i;
  return i;
}

struct InterruptionCount {
  uint64_t seen = 0;
  uint64_t hit = 0;
  uint64_t torn = 0;  // of these, on a connection that broke while both nodes lived
};
using InterruptionCounts = std::array<InterruptionCount, kInterruptionKinds>;

}  // namespace norn::scenarios
