#pragma once
// The fields of a member's state: each class by one function that names all of them, for writing and reading. One that is forgotten
// does not compile, neither here nor in the codec's two directions.
//
// References are those that the constructors set; pointers are stored as what they point to: a node by its seat. What is only a cache
// of other fields is stored too, since when it is renewed may show (Lease, Voters::version).
//
// A field that is added comes last, here and in its class, or State::kVersion is raised (checkpoint.h).

#include <memory>
#include <string>
#include <vector>

#include <optional>
#include "engine/cluster/flight/fields.h"
#include "engine/cluster/flight/old_state.h"
#include "engine/cluster/member/member.h"

namespace norn::cluster {

// A friend of each.
struct StateFields {
  // ---- vote/ ----

  template <typename Codec>
  static void Of(Codec& codec, Lease& lease) {
    auto& [view, detector, options, stamp, sent, granted, held_until, counts_from, kept_until,
           safe_until, newer, stale, voters_seen, awaited_until, last_asked, electorate_asked,
           released, reign, overtaken_by, member_forgotten_at, overruled, ask_at, length_changed_at,
           length_before, voided] = lease;
    codec(options, stamp, sent, granted, held_until, counts_from, kept_until, safe_until, newer,
          stale, voters_seen, awaited_until, last_asked, electorate_asked, released, reign,
          overtaken_by, member_forgotten_at, overruled, ask_at, length_changed_at, length_before,
          voided);
  }
  template <typename Codec>
  static void Of(Codec& codec, ManualFailover& manual) {
    auto& [timeout, running_until, forced, asks, primary_offset, released, paused_until] = manual;
    codec(timeout, running_until, forced, asks, primary_offset, released, paused_until);
  }
  template <typename Codec>
  static void Of(Codec& codec, LegacyCandidate::Attempt& attempt) {
    auto& [start_at, replica_rank, shard_rank, asked, epoch, votes, ask_again_at, ask_again_after] =
        attempt;
    codec(start_at, replica_rank, shard_rank, asked, epoch, votes, ask_again_at, ask_again_after);
  }
  template <typename Codec>
  static void Of(Codec& codec, LegacyCandidate& candidate) {
    auto& [view, options, random, attempt] = candidate;
    codec(options, random, attempt);
  }
  template <typename Codec>
  static void Of(Codec& codec, Candidate& candidate) {
    auto& [view, options, random, phase, mission, start_at, asked_at, timed_out, repeat_at, ballot,
           seen, old_data, request, votes, refused] = candidate;
    codec(options, random, phase, mission, start_at, asked_at, timed_out, repeat_at, ballot, seen,
          old_data, request, votes, refused);
  }
  template <typename Codec>
  static void Of(Codec& codec, Voter::Given& given) {
    auto& [holder, stamp, at, over, until] = given;
    codec(holder, stamp, at, over, until);
  }
  template <typename Codec>
  static void Of(Codec& codec, Voter::TermNews& news) {
    auto& [term, at] = news;
    codec(term, at);
  }
  template <typename Codec>
  static void Of(Codec& codec, Voter::Requests& requests) {
    auto& [latest, closed] = requests;
    codec(latest, closed);
  }
  template <typename Codec>
  static void Of(Codec& codec, Voter& voter) {
    auto& [view, detector, options, record, started, born, table_since, yielded_ballot, given,
           legacy_voted_at, voted_at, never_led_at, term_news, forgotten_until, table_until,
           longest_until, shorter_lease, requests] = voter;
    codec(options, started, born, table_since, yielded_ballot, given, legacy_voted_at, voted_at,
          never_led_at, term_news, forgotten_until, table_until, longest_until, shorter_lease,
          requests);
    if constexpr (Codec::kReads) {
      // States before 0.7.0 have promises of one length.
      if (record.longest_lease > Duration()) return;
      record.longest_lease = options.lease();
      forgotten_until = longest_until = started + options.promise();
      table_until = table_since + options.promise();
      for (auto& [shard, grant] : given) grant.until = grant.at + options.promise();
    }
  }
  template <typename Codec>
  static void Of(Codec& codec, VoterChange& change) {
    auto& [view, detector, record, look_at, wanted, wanted_since, asked_table_at, phase, round,
           failures, began_at, repeat_at, best_accepted, proposed, heard, forgotten] = change;
    bool struck = false;  // only states before 0.7.0 use it
    codec(look_at, wanted, wanted_since, asked_table_at, phase, round, failures, began_at,
          repeat_at, best_accepted, proposed, heard, forgotten, struck);
  }
  template <typename Codec>
  static void Of(Codec& codec, SyncKeeper::Progress& progress) {
    auto& [acked, at, linked, lost, stalled_since, blocks, busy_at] = progress;
    codec(acked, at, linked, lost, stalled_since, blocks, busy_at);
  }

  template <typename Codec>
  static void Of(Codec& codec, SyncKeeper::Probe& probe) {
    auto& [since, youngest, oldest] = probe;
    codec(since, youngest, oldest);
  }

  template <typename Codec>
  static void Of(Codec& codec, SyncKeeper& keeper) {
    auto& [phase, self, term, accepts_loss, began_at, heard, objection, proposal, agreed, rule,
           progress, inherited_end, offset_before, minimum, too_few, stepped_at, probe, challenger,
           challenges_since] = keeper;
    codec(phase, self, term, accepts_loss, began_at, heard, objection, proposal, agreed, rule,
          progress, inherited_end, offset_before, minimum, too_few, stepped_at, probe, challenger,
          challenges_since);
  }

  template <typename Codec>
  static void Of(Codec& codec, Election& election) {
    auto& [view, options, record, won, change, voter, candidate, legacy, manual, lease, released,
           needs_term, outdated_since, hold_back, sync, handover] = election;
    auto& [view_of_sync, detector_of_sync, options_of_sync, record_of_sync, lease_of_sync, keeper,
           data_id, imports, old_nodes, accepts_loss, denied_as_outsider, told_unfit, set_asked_at,
           objectors, judged_set, round_trips] = sync;
    auto& [view_of_handover, options_of_handover, record_of_handover, keeper_of_handover,
           change_of_handover, manual_of_handover, awaits_table, awaits_table_since, successor,
           successor_asked_at, paused_for, paused_at, lost_paused_for, holds_writes] = handover;
    Duration stood_for_term;  // only states before 0.6.0 use these two
    Instant stepped_at;
    if constexpr (Codec::kReads) record.longest_lease = {};  // for the voter, if the state has none
    codec(options, record, won, change, voter, candidate, legacy, manual, lease, released,
          holds_writes, needs_term, stood_for_term, stepped_at, outdated_since, keeper, data_id,
          imports, old_nodes, accepts_loss, denied_as_outsider, told_unfit, set_asked_at, successor,
          successor_asked_at, paused_for, paused_at, hold_back, lost_paused_for, awaits_table,
          awaits_table_since, objectors, judged_set, round_trips);
  }

  // ---- slots/ ----

  template <typename Codec>
  static void Of(Codec& codec, OpenSlots& open) {
    auto& [migrating, importing] = open;
    codec(migrating, importing);
  }
  template <typename Codec>
  static void Of(Codec& codec, SlotOrders& orders) {
    auto& [unsaved, given] = orders;
    codec(unsaved, given);
  }

  // ---- the view ----

  template <typename Codec>
  static void Of(Codec& codec, Topology& topology) {
    auto& [options, nodes, index, in_order, in_order_of, self, owners, unclaimed_by_owner,
           last_claims, promised, current_epoch, forgotten_until, shards, suspects, next_seat,
           membership_version, own_slots_version, hands_over, imports_keys, voters, health,
           claims] = topology;
    auto& [view_of_voters, table, voters_stale, electorate, uses_tables, voters_version] = voters;
    auto& [view_of_health, state, first_judged, last_minority, health_stale, covered, reachable] =
        health;
    auto& [view_of_claims, imported] = claims;
    NodeId own = self->id;
    codec(own, options, nodes, unclaimed_by_owner, last_claims, promised, current_epoch,
          forgotten_until, state, first_judged, last_minority, voters_stale, electorate,
          uses_tables, voters_version, health_stale, covered, reachable, suspects, next_seat,
          membership_version, own_slots_version, imported, hands_over, imports_keys);
    if constexpr (Codec::kReads) {
      if (!nodes.contains(own)) return codec.Fail(flight::Reader::Fault::kMalformed);
      Relink(topology, own);
    }
  }
  // What points at nodes follows from them.
  static void Relink(Topology& topology, const NodeId& own) {
    topology.index_.clear();
    topology.shards_.clear();
    topology.owners_.assign(kSlotCount, nullptr);
    topology.in_order_of_ = UINT64_MAX;
    for (auto& [id, node] : topology.nodes_) {
      topology.index_[id] = &node;
      topology.shards_[node.shard].push_back(&node);
      for (const SlotId slot : ToSet(node.slots)) topology.owners_[slot.value] = &node;
    }
    topology.self_ = topology.index_.at(own);
  }

  // ---- who is up ----

  template <typename Codec>
  static void Of(Codec& codec, FailureDetector::Facts& facts) {
    auto& [node, visit_at, heard_at, pong_at, ping_sent, refused_since, refused_at, link_since,
           set_bits, link_up, gone, known_since, window_since, reports, reports_before, busy_at,
           busy_for] = facts;
    codec(visit_at, heard_at, pong_at, ping_sent, refused_since, refused_at, link_since, set_bits,
          link_up, gone, known_since, window_since, reports, reports_before, busy_at, busy_for);
  }
  template <typename Codec>
  static void Of(Codec& codec, FailureDetector& detector) {
    auto& [view, watched, reported, last_step, wheel, tick, membership_version, timeout_seen,
           quorum_until, quorum_voters, watch_at, blip_began, blip_seen] = detector;
    codec(watched, reported, last_step, wheel, tick, membership_version, timeout_seen, quorum_until,
          quorum_voters, watch_at, blip_began, blip_seen);
    if constexpr (Codec::kReads) {
      for (const auto& [id, node] : view.nodes()) {
        if (node.seat < watched.size() && watched[node.seat]) watched[node.seat]->node = &node;
      }
    }
  }

  // ---- the member ----

  // `node`, `facts`: by the seat that it has in the list.
  template <typename Codec>
  static void Of(Codec& codec, Peer& peer) {
    auto& [node, facts, own, told_claim, told_at, pong_wall_ms, shown_flags, introduced, connecting,
           retry_at, tried_at, gossip_place, ping_sent_wall_ms, incoming, fallback, unlinked_at,
           lease_asked_at, boot] = peer;
    codec(own, told_claim, told_at, pong_wall_ms, shown_flags, introduced, connecting, retry_at,
          tried_at, gossip_place, ping_sent_wall_ms, incoming, fallback, unlinked_at,
          lease_asked_at, boot);
  }
  // `peer`: that of `node`, once it was looked up.
  template <typename Codec>
  static void Of(Codec& codec, Link& link) {
    auto& [id, peer, outgoing, introduced, node, since, created_unix_ms, facts, boot, is_held,
           last_lease] = link;
    codec(id, outgoing, introduced, node, since, created_unix_ms, facts, boot, is_held, last_lease);
  }
  template <typename Codec>
  static void Of(Codec& codec, LinkTable<Link>& links) {
    std::vector<Link*> all = links.All();
    uint64_t count = all.size();
    codec.Number(count);
    if constexpr (Codec::kReads) {
      links.Clear();
      for (; count > 0 && codec.ok(); --count) {
        auto link = std::make_unique<Link>();
        Of(codec, *link);
        if (codec.ok() && links.Find(link->id) == nullptr) links.Add(std::move(link));
      }
    } else {
      for (Link* link : all) Of(codec, *link);
    }
  }
  template <typename Codec>
  static void Of(Codec& codec, MessageCounts& messages) {
    auto& [counts] = messages;
    codec(counts);
  }
  template <typename Codec>
  static void Of(Codec& codec, ForgottenWatch& watch) {
    auto& [unaware, unaware_voter, outvoted_since] = watch;
    codec(unaware, unaware_voter, outvoted_since);
  }
  template <typename Codec>
  static void Of(Codec& codec, MemberContext& context) {
    auto& [options, boot, random, born, wall, last_step, data, view, detector, election, recovery,
           link_watch, file, routes_version, own_ip, writes_held, stranger_refused_at, forgotten,
           actions] = context;
    OldLineage lineage;
    codec(*view, *detector, *election, options, boot, random, born, wall, last_step, data, lineage,
          file, routes_version, own_ip, writes_held, stranger_refused_at, recovery, link_watch,
          forgotten);
    if constexpr (Codec::kReads) actions.clear();
  }
  template <typename Codec>
  static void Of(Codec& codec, Handshakes& meetings) {
    auto& [context, links, handshakes, meet_again, newcomers, only_contact, meet_others_at] =
        meetings;
    codec(handshakes, meet_again, newcomers, only_contact, meet_others_at);
  }
  template <typename Codec>
  static void Of(Codec& codec, Peers& others) {
    auto& [context, links, handshakes, peers, unlinked, membership_seen, announced] = others;
    codec(peers, unlinked, membership_seen, announced);
  }
  template <typename Codec>
  static void Of(Codec& codec, Forgetting& forgetting) {
    auto& [context, peers, open_slots, to_tell, pardoned] = forgetting;
    codec(to_tell, pardoned);
  }
  template <typename Codec>
  static void Of(Codec& codec, Speaker& speaker) {
    auto& [context, peers, handshakes, forgetting, composer, told, claim_version, has_news, sent] =
        speaker;
    codec(told, claim_version, has_news, sent);
  }
  template <typename Codec>
  static void Of(Codec& codec, SuspicionNews& news) {
    auto& [context, peers, speaker, suspected, cleared, retell_at] = news;
    codec(suspected, cleared, retell_at);
  }
  template <typename Codec>
  static void Of(Codec& codec, Reactions& reactions) {
    auto& [context, peers, speaker, news, open_slots, hurries, tell_when_held, is_ok_unlogged] =
        reactions;
    codec(hurries, tell_when_held, is_ok_unlogged);
  }
  template <typename Codec>
  static void Of(Codec& codec, OwnSlots& slots) {
    auto& [context, peers, speaker, reactions, open_slots, held, orders] = slots;
    codec(held, orders);
  }
  template <typename Codec>
  static void Of(Codec& codec, FailoverLog& log) {
    auto& [context, obstacle, logged_at, denials, caught_up] = log;
    codec(obstacle, logged_at, denials, caught_up);
  }
  template <typename Codec>
  static void Of(Codec& codec, PlannedStop& stop) {
    auto& [context, peers, speaker, reactions, phase, until, round, round_began_at, round_primary,
           told_at, successor, answers, leavers, renewed_at] = stop;
    codec(phase, until, round, round_began_at, round_primary, told_at, successor, answers, leavers,
          renewed_at);
  }
  template <typename Codec>
  static void Of(Codec& codec, Hearing& hearing) {
    auto& [context, links, handshakes, peers, speaker, news, reactions, slots, log, stop,
           heartbeats, received, clones] = hearing;
    codec(received);
  }
  template <typename Codec>
  static void Of(Codec& codec, CloneGuard::Probe& probe) {
    auto& [nonce, began, held] = probe;
    codec(nonce, began, held);
  }
  template <typename Codec>
  static void Of(Codec& codec, CloneGuard& guard) {
    auto& [context, links, peers, speaker, probes, told_by, refused] = guard;
    codec(probes, told_by, refused);
  }
  template <typename Codec>
  static void Of(Codec& codec, SpareReplicas& spare) {
    auto& [context, look_at, orphan_since] = spare;
    codec(look_at, orphan_since);
  }
  template <typename Codec>
  static void Of(Codec& codec, ShardRecovery& recovery) {
    auto& [context, stored, term, terms_begun, recovering_primary, caught_up, forced, overrides_age,
           synced_since, catch_up_to, failed_before_start, verdict, logged_at, quorum_since,
           vacant_since, yields_since, furthest_since, stalled_at, reported_primary, reports,
           cut_off, member_files, stands_empty, long_silence_at] = recovery;
    codec(stored, term, terms_begun, recovering_primary, caught_up, forced, overrides_age,
          synced_since, catch_up_to, failed_before_start, verdict, logged_at, quorum_since,
          vacant_since, yields_since, furthest_since, stalled_at, reported_primary, reports,
          cut_off, member_files, stands_empty, long_silence_at);
  }
  template <typename Codec>
  static void Of(Codec& codec, Member& member) {
    auto& [context, links, open_slots, handshakes, peers, forgetting, speaker, news, reactions,
           slots, failover_log, stop, clones, hearing, spare_replicas, began_as_primary] = member;
    OldStart empty_start;
    std::vector<LinkId> with_peer;
    for (const Link* link : links.All()) {
      if (link->peer != nullptr) with_peer.push_back(link->id);
    }
    codec(context, links, open_slots, handshakes, peers, forgetting, speaker, news, reactions,
          slots, hearing, spare_replicas, began_as_primary, with_peer, failover_log, stop,
          empty_start, clones);
    if constexpr (Codec::kReads) {
      if (!codec.ok()) return;
      const bool is_own_peer = peers.Find(context.view->self()) != nullptr;
      if (is_own_peer) return codec.Fail(flight::Reader::Fault::kMalformed);
      Relink(member, with_peer);
    }
  }
  static void Relink(Member& member, const std::vector<LinkId>& with_peer) {
    const MemberContext& context = member.context_;
    for (const auto& [id, node] : context.view->nodes()) {
      Peer* const peer = member.peers_.Find(node);
      if (peer == nullptr) continue;
      peer->node = &node;
      peer->facts = &context.detector->Of(node, context.last_step);
    }
    for (const LinkId id : with_peer) {
      Link* const link = member.links_.Find(id);
      if (link != nullptr) link->peer = member.peers_.Find(link->node);
    }
  }
};

}  // namespace norn::cluster

namespace norn::cluster::flight {

template <typename Codec, typename T>
requires requires(Codec& codec, T& value) { StateFields::Of(codec, value); }
void Fields(Codec& codec, T& value) { StateFields::Of(codec, value); }

}  // namespace norn::cluster::flight
