#pragma once
// Marks at branches that are rarely taken, so that a campaign of simulated runs can say which of them it never reached: what is
// never reached is not tested, however many seeds pass.
//
//   NORN_COVER("vote_lease_held");
//
// The simulator counts, in its one thread, from the call of CountCover on. Elsewhere (norn-server, with many threads) nobody
// calls that, and a mark costs one look at a flag that never changes. A mark that is not in the table below does not compile.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace norn {

struct CoverRow {
  std::string_view id;
  std::string_view summary;
};

// clang-format off
inline constexpr std::array<CoverRow, 89> kCovers = {{
    {"vote_not_ready", "a voter denies because it started a moment ago"},
    {"vote_old_ballot", "a voter denies a ballot that it promised to somebody, or a smaller one"},
    {"vote_stale_config", "a voter denies and tells of the shard's later primary (B11)"},
    {"vote_primary_up", "a voter denies because the primary is up for it"},
    {"vote_lease_held", "a voter denies because the primary could still be writing"},
    {"vote_better_replica", "a voter denies because another replica has more data, or may have"},
    {"vote_old_data", "a voter denies because data of a later reign may come back"},
    {"vote_released", "a voter promises a shard whose primary gave up its lease for a failover by hand"},
    {"lease_old_reign", "a primary is refused its lease: its shard was promised with a greater ballot"},
    {"lease_number_taken", "a primary is refused its lease: its own number was promised to another"},
    {"lease_bound", "a primary is refused its lease: another one may still be writing"},
    {"clone_refused", "a second process with a member's id is told that it is a clone"},
    {"newcomer_admitted", "a new process is taken for a member after the known one was asked in vain"},
    {"candidate_ranked", "a candidate gives a better replica a start"},
    {"candidate_offset", "a ballot is chosen apart from those of shards that failed together"},
    {"candidate_hopeless", "a candidate gives a ballot up: too many refused for good"},
    {"candidate_timed_out", "a candidate gives a ballot up: too few answered"},
    {"candidate_renews", "a primary stands for its own shard again"},
    {"claim_stale_role", "a claim is older than what is known of its sender's role (B28)"},
    {"claim_outranked", "a primary keeps its slots against a later epoch with earlier data (T6)"},
    {"update_outranked", "a primary keeps its slots although others believe such a claim (T6)"},
    {"claim_stale_owner", "somebody claims slots that have a later owner, and is told so"},
    {"claim_of_slot_on_its_way", "an old claim comes for a slot that two others are just handing over (T7)"},
    {"collision_by_data", "equal epochs in one shard are settled by the data (B03)"},
    {"collision_moves", "equal epochs: this node moves on"},
    {"replicas_of_each_other", "a loop of two replicas is left"},
    {"chain_cut", "a replica of a replica follows the top of the chain"},
    {"slots_lost_to_shard", "who lost its last slot follows the winner"},
    {"last_slot_moved", "a node whose last slot went to another shard follows the new owner"},
    {"detector_refused", "a process is taken for dead because its host refuses connections"},
    {"detector_own_pause", "a node notices that it stood still itself, and suspects nobody for it"},
    {"detector_seconded", "a suspicion because another node had it"},
    {"detector_half_silence", "a verdict before the last judge's own timeout"},
    {"detector_fail_kept", "a failed primary that answers again stays failed until it can be replaced"},
    {"voters_changed", "another voter table is agreed on"},
    {"voters_kept", "members that failed keep their votes, as the cluster may need them when they return"},
    {"voters_outbid", "two nodes propose a voter table at once, and one gives way"},
    {"manual_timed_out", "a failover by hand gives up"},
    {"manual_pause_over", "a paused primary takes writes again: nobody replaced it"},
    {"meet_of_forgotten", "a forgotten node asks to be met, and is not (B36)"},
    {"address_of_another", "another node answers where a member was"},
    {"light_beat_of_stranger", "a light heartbeat comes from nobody that is known here"},
    {"resume_other_history", "a replica resumes along the history that its primary had as a replica"},
    {"resume_too_old", "a replica of this history cannot resume: the backlog has moved on"},
    {"resume_in_transaction", "a replica resumes a stream that broke off inside a transaction"},
    {"copy_not_loaded", "a full copy breaks off while it is loaded, and the old data stays"},
    {"copy_drops_old_data", "a replica drops its data from memory before it loads a full sync"},
    {"budget_drops_client", "a client is disconnected because the memory budget is short"},
    {"budget_drops_peer", "a replica, backup or slot migration is ended because the memory budget is short"},
    {"budget_delays_write", "a write waits because memory is short"},
    {"budget_paces_for_peer", "writes are slowed to the pace of a replica or a slot migration"},
    {"budget_admits_in_turn", "a long request or reply waits for its turn because memory is short"},
    {"budget_lowers_data_limit", "a cache evicts below maxmemory because the process needs the room"},
    {"group_evicts", "a key group evicts its own keys at its cap"},
    {"group_refuses_write", "a key group refuses a write at its cap"},
    {"tier_gate_reads", "a command waits for its cold values without a lock"},
    {"tier_late_read", "a lookup reads a cold value while its thread waits"},
    {"tier_drops_late_value", "the value of a late read becomes cold again after its command"},
    {"tier_waits_for_room", "a client waits until values have left memory"},
    {"tier_cleans_page", "the live records of a sparse page are written again"},
    {"tier_reads_again", "a record is read again after an error or a wrong checksum"},
    {"budget_evicts_for_growth", "a cache evicts for a large write, or for a script that has written"},
    {"permit_refused", "a command that may add data is refused its memory"},
    {"sync_stream_spooled", "the writes that wait for a syncing replica go to disk"},
    {"copy_stream_held_back", "the stream beside a copy reaches its limit"},
    {"shard_rejoined", "slots that a replaced primary alone still had follow the others of its shard"},
    {"past_deadline", "a key gets a deadline that has passed (EXPIREAT, SET EXAT, GETEX PXAT), and goes at once"},
    {"past_fields", "fields of a hash get a deadline that has passed, and go at once"},
    {"past_restore", "RESTORE brings a value whose deadline has passed"},
    {"waiter_across_shards", "a command that waits for keys of several shards is woken to try for itself"},
    {"aof_cut_torn", "a torn end of the append-only log is cut off"},
    {"aof_cut_transaction", "an open transaction at the end of the log is cut off with its MULTI (B63)"},
    {"aof_write_failed", "a write of the append-only log fails, and is tried again"},
    {"aof_sync_failed", "a sync of the append-only log fails, and what it was to save is written again"},
    {"aof_file_given_up", "a failing file of the append-only log is given up for a new base"},
    {"acknowledged_before_applied", "a delayed replica acknowledges writes that it has only received"},
    {"files_set_aside", "data that may be the only copy of some writes is set aside"},
    {"unclean_recovery", "no member has proof of all writes, so the furthest one takes over (Y8)"},
    {"bus_key_retired", "a node still knows a replaced password, for members that have not changed it"},
    {"endpoint_repeats_read", "an endpoint repeats a command whose link was lost"},
    {"endpoint_outcome_unknown", "an endpoint cannot tell its client whether a command has run"},
    {"endpoint_refuses_later_write", "an endpoint refuses a write that follows a failed one in its pipeline"},
    {"endpoint_read_unconfirmed", "a replica cannot confirm that a read is committed, so it goes to the primary"},
    {"controller_resigns", "a node stops being the controller"},
    {"controller_step_fails", "a node or the provider refuses a step of the controller"},
    {"controller_forgets", "the controller has a failed node forgotten"},
    {"archive_continues", "an archived history continues another one"},
    {"archive_ahead", "the archive has writes that its new writer lacks"},
    {"archive_retries", "a request to the archive's store fails, and is repeated"},
}};
// clang-format on

// The row's index at compile time, where an unknown id is an error.
consteval size_t RequireCover(std::string_view id) {
  size_t i = 0;
  while (i < kCovers.size() && kCovers[i].id != id) ++i;
  if (i == kCovers.size()) throw "not in kCovers";
  return i;
}

using CoverCounts = std::array<uint64_t, kCovers.size()>;

namespace cover_internal {
extern bool counts;
extern CoverCounts hits;
}  // namespace cover_internal

// From now on marks count. Requires: the engine runs in this thread only, in this process.
void CountCover();
// How often each mark was passed since then, by its row.
const CoverCounts& CoverHits();

#define NORN_COVER(id)                                          \
  do {                                                          \
    constexpr size_t norn_cover_row = ::norn::RequireCover(id); \
    if (::norn::cover_internal::counts) {                       \
      ++::norn::cover_internal::hits[norn_cover_row];           \
    }                                                           \
  } while (false)

}  // namespace norn
