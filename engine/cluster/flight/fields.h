#pragma once
// The fields of what a member is told and remembers, where that is plain data. What classes hide: state_fields.h.
//
// To add a field to one of these structs: name it here, last, and pass it last to the codec.

#include <array>
#include <bit>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/prng.h"
#include "engine/cluster/file/nodes_file.h"
#include "engine/cluster/flight/codec.h"
#include "engine/cluster/member/member_facts.h"
#include "engine/cluster/member/peers.h"
#include "engine/cluster/member/speaker.h"
#include "engine/cluster/view/topology.h"
#include "engine/cluster/vote/data_lineage.h"
#include "engine/cluster/vote/election_types.h"

namespace norn::cluster::flight {

template <typename Codec, typename Tag>
void Code(Codec& codec, ClusterId<Tag>& id) {
  std::string text(id.view());
  if (id.empty()) text.clear();
  Code(codec, text);
  if constexpr (Codec::kReads) {
    const std::optional<ClusterId<Tag>> parsed = ClusterId<Tag>::Parse(text);
    if (!text.empty() && !parsed) return codec.Fail(Reader::Fault::kMalformed);
    id = parsed.value_or(ClusterId<Tag>());
  }
}

template <typename Codec>
void Code(Codec& codec, IpText& ip) {
  std::string text = ip.str();
  Code(codec, text);
  if constexpr (Codec::kReads) {
    const std::optional<IpText> parsed = IpText::Parse(text);
    if (!parsed) return codec.Fail(Reader::Fault::kMalformed);
    ip = *parsed;
  }
}

template <typename Codec>
void Code(Codec& codec, SlotId& slot) {
  Code(codec, slot.value);
  if (slot.value >= kSlotCount) {
    if constexpr (Codec::kReads) codec.Fail(Reader::Fault::kMalformed);
  }
}
template <typename Codec>
void Code(Codec& codec, SlotRange& range) {
  Code(codec, range.first);
  Code(codec, range.last);
  if constexpr (Codec::kReads) {
    if (range.last < range.first) codec.Fail(Reader::Fault::kMalformed);
  }
}
template <typename Codec>
void Code(Codec& codec, SlotSet& slots) {
  std::vector<SlotRange> ranges = slots.Ranges();
  Code(codec, ranges);
  if constexpr (Codec::kReads) {
    if (codec.ok()) slots = ToSet(ranges);
  }
}

template <typename Codec>
void Code(Codec& codec, Prng& random) {
  auto words = std::bit_cast<std::array<uint64_t, 4>>(random);
  Code(codec, words);
  random = std::bit_cast<Prng>(words);
}

template <typename Codec>
void Code(Codec& codec, LinkId& link) {
  Code(codec, link.value);
}

// ---- synchronous replication ----

template <typename Codec>
void Fields(Codec& codec, SyncMember& member) {
  auto& [node, data_id] = member;
  codec(node, data_id);
}

template <typename Codec>
void Fields(Codec& codec, SyncSet& set) {
  auto& [term, version, members] = set;
  codec(term, version, members);
}

template <typename Codec>
void Fields(Codec& codec, SyncAck& ack) {
  auto& [member, offset] = ack;
  codec(member, offset);
}

template <typename Codec>
void Fields(Codec& codec, CommitRule& rule) {
  auto& [commits, counted] = rule;
  codec(commits, counted);
}

template <typename Codec>
void Fields(Codec& codec, SyncOptions& options) {
  auto& [target, minimum] = options;
  codec(target, minimum);
}

template <typename Codec>
void Fields(Codec& codec, SyncFacts& facts) {
  auto& [data_id, leads, imports, offset, committed, acks] = facts;
  codec(data_id, leads, imports, offset, committed, acks);
}

// ---- options ----

template <typename Codec>
void Fields(Codec& codec, NodeEndpoint& endpoint) {
  auto& [ip, port, tls_port, bus_port] = endpoint;
  codec(ip, port, tls_port, bus_port);
}
template <typename Codec>
void Fields(Codec& codec, TopologyOptions& options) {
  auto& [node_timeout, allow_replica_migration, require_full_coverage, forget_ttl, ping_interval,
         members_vote] = options;
  codec(node_timeout, allow_replica_migration, require_full_coverage, forget_ttl, ping_interval,
        members_vote);
}
template <typename Codec>
void Fields(Codec& codec, ElectionOptions& options) {
  auto& [node_timeout, max_drift_ppm, validity_factor, replica_ping_period, manual_timeout,
         legacy_vote_spacing_timeouts, old_data_patience, sync] = options;
  codec(node_timeout, max_drift_ppm, validity_factor, replica_ping_period, manual_timeout,
        legacy_vote_spacing_timeouts, old_data_patience, sync);
}
template <typename Codec>
void Fields(Codec& codec, MemberOptions& options) {
  auto& [topology, election, no_failover, old_bus, allow_replica_migration, migration_barrier,
         announced, hostname, human_name, client_ipv4, client_ipv6, tls, preferred_endpoint,
         witness] = options;
  codec(topology, election, no_failover, old_bus, allow_replica_migration, migration_barrier,
        announced, hostname, human_name, client_ipv4, client_ipv6, tls, preferred_endpoint,
        witness);
}

// ---- what a member is told ----

template <typename Codec>
void Fields(Codec& codec, LinkFacts& facts) {
  auto& [peer_ip, local_ip] = facts;
  codec(peer_ip, local_ip);
}
template <typename Codec>
void Fields(Codec& codec, DataFacts& facts) {
  auto& [has_data, offset, data_age, synced_since, link_up, survives_restart, sync] = facts;
  codec(has_data, offset, data_age, synced_since, link_up, survives_restart, sync);
}

// ---- nodes.conf ----

template <typename Codec>
void Fields(Codec& codec, OpenSlot& open) {
  auto& [slot, way, other] = open;
  codec(slot, way, other);
}
template <typename Codec>
void Fields(Codec& codec, NodeLine& line) {
  auto& [id, ip, tcp_port, tls_port, bus_port, hostname, human_nodename, client_ipv4, client_ipv6,
         shard_id, other_facts, flags, replica_of, ping_sent_ms, pong_received_ms, config_epoch,
         connected, slots, open_slots] = line;
  codec(id, ip, tcp_port, tls_port, bus_port, hostname, human_nodename, client_ipv4, client_ipv6,
        shard_id, other_facts, flags, replica_of, ping_sent_ms, pong_received_ms, config_epoch,
        connected, slots, open_slots);
}
template <typename Codec>
void Fields(Codec& codec, NodesFile& file) {
  auto& [nodes, current_epoch, last_vote_epoch, norn] = file;
  codec(nodes, current_epoch, last_vote_epoch, norn);
}

// ---- what a member believes ----

template <typename Codec>
void Fields(Codec& codec, History& history) {
  auto& [has_data, reign, offset] = history;
  codec(has_data, reign, offset);
}
template <typename Codec>
void Fields(Codec& codec, NodeDescription& told) {
  auto& [norn_level, no_failover, hostname, human_name, witness] = told;
  codec(norn_level, no_failover, hostname, human_name, witness);
}
template <typename Codec>
void Fields(Codec& codec, ClusterNode& node) {
  auto& [id, seat, place, health, votes, hears_quorum, history, offset, offset_at, told, shard,
         primary, config_epoch, slots_epoch, slots, slot_count, endpoint, has_spare_claim,
         address_lost, failed_at] = node;
  // `place` is found again (Topology::in_order).
  codec(id, seat, health, votes, hears_quorum, history, offset, offset_at, told, shard, primary,
        config_epoch, slots_epoch, slots, slot_count, endpoint, has_spare_claim, address_lost,
        failed_at);
}
template <typename Codec>
void Fields(Codec& codec, Electorate& electorate) {
  auto& [norn_rules, size, table, most] = electorate;
  codec(norn_rules, size, table, most);
}
template <typename Codec>
void Fields(Codec& codec, ClusterState& state) {
  auto& [ok, reason] = state;
  codec(ok, reason);
}
template <typename Codec>
void Fields(Codec& codec, Handshake& handshake) {
  auto& [ip, port, bus_port, owes_meet, connecting, link, began, retry_at] = handshake;
  codec(ip, port, bus_port, owes_meet, connecting, link, began, retry_at);
}
template <typename Codec>
void Fields(Codec& codec, ToldClaim& told) {
  auto& [primary, config_epoch, slots_version, shard, flags, ok, paused, forgets] = told;
  codec(primary, config_epoch, slots_version, shard, flags, ok, paused, forgets);
}
template <typename Codec>
void Fields(Codec& codec, ClientAddresses& addresses) {
  auto& [ipv4, ipv6] = addresses;
  codec(ipv4, ipv6);
}
template <typename Codec>
void Fields(Codec& codec, FileVersions& file) {
  auto& [now, durable, saved, save_took, epoch] = file;
  codec(now, durable, saved, save_took, epoch);
}
template <typename Codec>
void Fields(Codec& codec, DataLineage::Past& past) {
  auto& [reign, of_shard] = past;
  codec(reign, of_shard);
}

// ---- elections ----

template <typename Codec>
void Fields(Codec& codec, LeaseStamp& stamp) {
  auto& [boot, number] = stamp;
  codec(boot, number);
}
template <typename Codec>
void Fields(Codec& codec, BallotRequest& request) {
  auto& [candidate, shard, ballot, config_epoch, history, manual, released, table, data_id, set,
         accepts_loss] = request;
  codec(candidate, shard, ballot, config_epoch, history, manual, released, table, data_id, set,
        accepts_loss);
}
template <typename Codec>
void Fields(Codec& codec, VoterTable::Entry& entry) {
  auto& [node, votes] = entry;
  codec(node, votes);
}
template <typename Codec>
void Fields(Codec& codec, VoterTable& table) {
  auto& [version, entries] = table;
  codec(version, entries);
}
template <typename Codec>
void Fields(Codec& codec, ProposalNumber& number) {
  auto& [round, proposer] = number;
  codec(round, proposer);
}
template <typename Codec>
void Fields(Codec& codec, TableRecord& record) {
  auto& [table, promised, accepted, successor, recent] = record;
  codec(table, promised, accepted, successor, recent);
}
template <typename Codec>
void Fields(Codec& codec, ShardPromise& promise) {
  auto& [ballot, candidate] = promise;
  codec(ballot, candidate);
}
template <typename Codec>
void Fields(Codec& codec, TermFacts& facts) {
  auto& [reigns, leaders, sets] = facts;
  codec(reigns, leaders, sets);
}
// The language names no fields of a struct with a base: its size stands in for their number.
template <typename Codec>
void Fields(Codec& codec, ElectionRecord& record) {
  struct Same : TermFacts {
    uint64_t last_vote_epoch;
    std::map<ClusterShardId, ShardPromise> promises;
    uint64_t reign;
    TableRecord voters;
  };
  static_assert(sizeof(Same) == sizeof(ElectionRecord));
  codec(static_cast<TermFacts&>(record), record.last_vote_epoch, record.promises, record.reign,
        record.voters);
}

}  // namespace norn::cluster::flight
