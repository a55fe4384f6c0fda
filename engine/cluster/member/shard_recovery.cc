#include "engine/cluster/member/shard_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/cluster/file/norn_memory.h"
#include "engine/cluster/member/member_context.h"
#include "engine/cluster/vote/voter.h"

namespace norn::cluster {
namespace {

using HoldBack = Election::HoldBack;

// Links to all nodes that are up come up within this time, and each reports.
constexpr Duration kListening = Duration::Seconds(1);
constexpr Duration kDiskPatienceMin = Duration::Seconds(3);
// A member that the voters would elect has won by then.
constexpr Duration kUncleanRecoveryDelay = Duration::Seconds(2);
// Likewise for a member that has just started, and may not lead yet.
constexpr Duration kElectionMax = kUncleanRecoveryDelay + kListening;
// From the verdict on a killed primary until its replica has read the end of the stream.
constexpr Duration kLinkCloseMax = Duration::Millis(500);
constexpr Duration kWaitLoggedEvery = Duration::Seconds(30);

bool HasReported(const ClusterNode& node) { return node.offset_at != Instant::Past(); }
// Valkey's heartbeats have no DataState.
bool ReportsState(const ClusterNode& node) { return node.told.norn_level > 0; }
bool IsEligible(const ClusterNode& node) {
  return ReportsState(node) ? node.data.eligible : node.is_primary() || !node.told.no_failover;
}

History ReportedPosition(const ClusterNode& node) {
  History position = node.history;
  position.has_data |= node.data.has_data;
  return position;
}

std::string PositionText(const History& position) {
  return position.has_data ? fmt::format("term {}, offset {}", position.reign, position.offset)
                           : "no data";
}

std::string_view WhyPassedOver(const ClusterNode& member, bool answers) {
  if (answers && !member.data.loading) return "has later writes, and does not take over";
  return member.starts.fails_to_start() ? "has died while it started, and may have later writes"
                                        : "is silent, and may have later writes";
}

// Keeps in `since` from when the condition has held.
void TrackSince(bool condition, std::optional<Instant>& since, Instant now) {
  since = condition ? std::optional(since.value_or(now)) : std::nullopt;
}

Duration TimeSince(const std::optional<Instant>& since, Instant now) {
  return now - since.value_or(now);
}

// Checks that the rules allow this wait. `awaited`: the member that the verdict names, or null. Each condition follows from the code
// that chooses the wait, whatever other nodes report or files say.
void CheckWait(const MemberContext& context, ShardRecovery::Wait wait, const ClusterNode* awaited,
               bool in_set) {
  using Wait = ShardRecovery::Wait;
  const ElectionOptions& options = context.options.election;
  CHECK((wait == Wait::kOwnLoad) == context.data.loading);
  if (wait == Wait::kLoadingMember) {  // Y2
    CHECK(!in_set);
    CHECK(!awaited->starts.fails_to_start());
    CHECK(!awaited->data.disk_stalled);
  }
  if (wait == Wait::kPrimary || wait == Wait::kDataTooOld) {  // Y3, Y4
    CHECK(!in_set);
    CHECK(options.validity_factor != 0);
    CHECK((wait == Wait::kPrimary) == (context.data.data_age == kUnknownDataAge));
  }
  if (wait == Wait::kDisk || wait == Wait::kThread) {  // Y5
    CHECK(context.data.thread_is_stuck || context.data.disk_stalled_for >= options.node_timeout);
    CHECK(IsEligible(*awaited));
    CHECK(!awaited->data.disk_stalled);
  }
}

}  // namespace

void ShardRecovery::Start(const std::optional<NodesFile>& file, bool was_leading) {
  stored_.shard = context_.self().shard;
  if (!file) return;
  const NornMemory memory = ParseNornMemory(file->norn).value_or(NornMemory());
  if (memory.uncopied) stored_.shard = {};
  stored_.term = memory.data_reign;
  member_files_ = memory.member_files;
  caught_up_ = context_.self().is_primary() && !IsOfEarlierLife(*file);
  for (const NodeLine& line : file->nodes) {
    if (line.replica_of == context_.self().id && (line.flags & node_flag::kFailed) != 0)
      failed_before_start_.insert(line.id);
  }
  recovering_primary_ = was_leading;
  if (was_leading) context_.election->SetHoldBack(HoldBack::kAsks);
}

NodeFlags ShardRecovery::StoredFlags(const NodeLine& line) const {
  if (!recovering_primary_ || line.replica_of != context_.self().id) return line.flags;
  return static_cast<NodeFlags>(failed_before_start_.contains(line.id)
                                    ? line.flags | node_flag::kFailed
                                    : line.flags & ~node_flag::kFailed);
}

void ShardRecovery::Step(bool ends, Instant now) {
  const ClusterNode& self = context_.self();
  TrackSince(self.hears_quorum || context_.view->voters().IsDecisive(), quorum_since_, now);
  if (std::exchange(reported_primary_, self.primary) != self.primary) {
    reports_.clear();
    vacant_since_ = yields_since_ = std::nullopt;
    cut_off_.reset();
  }
  recovering_primary_ &= self.is_primary() && context_.view->HoldsKeys(self);
  const bool is_stalled = self.data.disk_stalled || context_.data.thread_is_stuck;
  forced_ &= self.is_primary() ? !term_ || is_stalled || context_.election->needs_term()
                               : context_.election->manual_running();
  forced_ &= !context_.election->unfit() || context_.election->accepts_loss();  // Y8
  overrides_age_ = stands_empty_ = false;
  NoteStored();
  NoteMemberFiles();
  NoteCaughtUp(now);

  const Verdict verdict = Judge(ends, now);
  const ClusterNode* const awaited = context_.view->Find(verdict.member);
  CheckWait(context_, verdict.wait, awaited, InSet());
  if (verdict.wait == Wait::kMemberAhead) {  // Y1
    const Duration yield_max = std::max(context_.options.election.old_data_wait(), kElectionMax);
    CHECK(IsAhead(*awaited));
    CHECK(!Position().has_data || TimeSince(yields_since_, now) <= yield_max);
  }
  if (stands_empty_) {
    const auto has_more = [&](const ClusterNode* member) {
      return Answers(*member, now) && !member->data.loading && IsAhead(*member);
    };
    CHECK(std::ranges::none_of(Members(), has_more));  // Y1
    CHECK(State().files() != KeptFiles::kCurrent);     // Y3
    CHECK(!context_.election->KeepsSet());             // Y3
  }
  Log(verdict, now);
  verdict_ = verdict;
  const bool has_primary = !self.is_primary() && context_.view->Find(self.primary) != nullptr;
  CHECK(!ends || !has_primary || AnnouncesNoFailover());  // Y7
  TrackSince(IsFurthestOfLostSet(now), furthest_since_, now);

  const bool gives_way = wait() == Wait::kMemberAhead || wait() == Wait::kDisk ||
                         wait() == Wait::kThread || !Position().has_data;
  const HoldBack hold = gives_way ? HoldBack::kLacksData : HoldBack::kAsks;
  context_.election->SetHoldBack(self.is_primary() && wait() != Wait::kNone ? hold : HoldBack::kNo);
  CHECK(wait() != Wait::kForgotten || context_.election->WritableUntil() == Instant::Past());
}

ShardRecovery::Verdict ShardRecovery::Judge(bool ends, Instant now) {
  const ClusterNode& self = context_.self();
  if (context_.data.loading) return {.wait = Wait::kOwnLoad};
  const NodeId& unaware_voter = context_.forgotten.unaware_voter();
  if (context_.forgotten.IsForgotten(now)) return {Wait::kForgotten, unaware_voter};
  if (self.is_primary()) {
    // A forced table has left this primary out. Its own shard could still lend it the lease (L4 of lease.h).
    const bool is_left_out = !unaware_voter.empty() && !context_.view->voters().IsVoter(self) &&
                             context_.election->record().voters.table.was_forced();
    if (is_left_out && self.owns_slots()) return {.wait = Wait::kQuorum};
    return recovering_primary_ ? JudgePrimary(now) : JudgeStall(now);
  }
  const ClusterNode* const primary = context_.view->Find(self.primary);
  if (primary == nullptr) return {};
  const Verdict verdict = JudgeReplica(*primary, now);
  return ends ? Verdict{Wait::kShutdown, primary->id} : verdict;  // Y7
}

void ShardRecovery::OnForced() {
  forced_ = true;
  furthest_since_.reset();
  // A primary that has won, and only then found itself outside the in-sync set, begins again.
  if (context_.election->unfit()) term_.reset();
  context_.election->SetHoldBack(HoldBack::kNo);
}

// A replica has caught up when it has what its primary first reported after the sync, or all of a paused primary. That report may
// have been sent before the sync, so the offset of the handshake counts too.
void ShardRecovery::NoteCaughtUp(Instant now) {
  const ClusterNode* const primary = context_.view->Find(context_.self().primary);
  TrackSince(primary != nullptr && context_.data.synced_since, synced_since_, now);
  if (primary == nullptr || !synced_since_) return catch_up_to_.reset();
  if (!catch_up_to_ && primary->offset_at >= *synced_since_ && context_.data.link_up)
    catch_up_to_ = primary->offset;
  caught_up_ |= (catch_up_to_ &&
                 context_.data.offset >= std::max(*catch_up_to_, context_.data.resume_target)) ||
                context_.election->HasCaughtUp(Position());
}

// ---- the other members ----

std::vector<const ClusterNode*> ShardRecovery::Members() const {
  const ClusterNode& self = context_.self();
  std::vector<const ClusterNode*> members;
  for (const auto& [id, node] : context_.view->nodes()) {
    if (&node != &self && (node.shard == self.shard || node.primary == self.id))
      members.push_back(&node);
  }
  return members;
}

bool ShardRecovery::Answers(const ClusterNode& node, Instant now) const {
  return HasReported(node) && context_.detector->AnswersOnLink(node.id) &&
         context_.detector->Hears(node.id, now);
}

bool ShardRecovery::IsPresent(const ClusterNode& node, Instant now) const {
  return Answers(node, now) && !node.loads_in_vain();
}

void ShardRecovery::NoteMemberFiles() {
  const ClusterNode& self = context_.self();
  std::map<NodeId, KeptFiles> files;
  for (const ClusterNode* member : context_.view->MembersOf(self.shard)) {
    if (member == &self) continue;
    // An empty DataState is that of a node that has not reported, or of Valkey.
    const auto known = member_files_.find(member->id);
    if (member->data != DataState()) {
      files[member->id] = member->data.files();
    } else if (known != member_files_.end() && (ReportsState(*member) || !HasReported(*member))) {
      files.insert(*known);
    }
  }
  if (files == member_files_) return;
  member_files_ = std::move(files);
  context_.Changed(false);
}

// Y3. A replica's leftover snapshot counts as empty. Where it is not known what a member has, the validity factor decides.
bool ShardRecovery::MayHaveFiles(const ClusterNode& member) const {
  const auto known = member_files_.find(member.id);
  if (known != member_files_.end()) {
    if (known->second == KeptFiles::kCurrent) return true;
    if (known->second == KeptFiles::kNone || !member.is_primary()) return false;
  }
  return context_.options.election.validity_factor != 0;
}

// Y2. Tells whether the bounded wait for an absent member is over.
bool ShardRecovery::IsGivenUp(const ClusterNode& member, Instant now) const {
  if (IsPresent(member, now)) return false;
  return member.starts.fails_to_start() ||
         context_.detector->SilenceOf(member.id, now) > context_.options.election.old_data_wait();
}

// Y2. Tells whether a silent member may soon return with data.
bool ShardRecovery::MayReturnWithData(const ClusterNode& member, Instant now) const {
  const bool has_lost_data = context_.detector->Refuses(member.id) &&
                             member_files_.contains(member.id) && !MayHaveFiles(member);
  return !has_lost_data && !IsGivenUp(member, now);
}

// Y3. Tells whether this node is a restarted replica of a cache, whose snapshot counts as no data.
bool ShardRecovery::HasOnlyLeftover() const {
  const DataFacts& data = context_.data;
  if (!data.keeps_files || !data.files_are_leftover || caught_up_ ||
      data.data_age != kUnknownDataAge || context_.election->KeepsSet())
    return false;
  const ClusterNode* const primary = context_.view->Find(context_.self().primary);
  return primary != nullptr && !IsGivenUp(*primary, context_.last_step);
}

bool ShardRecovery::IsAhead(const ClusterNode& member) const {
  const History own = Position();
  // Among replicas that count as empty, the latest leftover snapshot leads.
  if (!own.has_data && !context_.self().is_primary() && !member.is_primary() &&
      member.data.files() == KeptFiles::kLeftover && member.history > own)
    return true;
  // Whatever the position of this primary's files is, that replica has missed their last writes.
  const bool is_unknown = own.has_data && context_.data.position && !context_.data.position->known;
  if (is_unknown && failed_before_start_.contains(member.id)) return false;
  // Redis and Valkey tell only an offset, which is 0 or 1 before their first full sync.
  if (member.told.norn_level == 0)
    return member.offset > (own.has_data ? std::max<StreamOffset>(own.offset, 1) : 1);
  const History theirs = ReportedPosition(member);
  return theirs.has_data && theirs > own;
}

bool ShardRecovery::InSet() const {
  const std::optional<SyncFacts>& sync = context_.data.sync;
  return sync && context_.election->known_set().Has({context_.self().id, sync->data_id});
}

Duration ShardRecovery::Listening() const {
  return std::min(kListening, context_.options.election.node_timeout);
}

// Y1, Y2
ShardRecovery::Wait ShardRecovery::WaitFor(const ClusterNode& member, Instant now) {
  const Duration patience = context_.options.election.old_data_wait();
  const bool is_empty = !Position().has_data;
  if (!Answers(member, now)) {
    if (member.id == context_.self().primary) return Wait::kNone;  // Y3 has decided
    // This node has replaced that primary, and has crashed before its first snapshot since.
    const bool is_predecessor =
        member.is_primary() && !context_.data.keeps_log && context_.self().data.won_term != 0;
    const bool is_missed = !InSet() && (is_empty || HasReported(member) || is_predecessor) &&
                           MayReturnWithData(member, now);
    return is_missed || TimeSince(quorum_since_, now) < Listening() ? Wait::kSilentMember
                                                                    : Wait::kNone;
  }
  if (member.data.loading) {
    const bool is_awaited = !InSet() && !member.data.disk_stalled && !member.loads_in_vain();
    return is_awaited ? Wait::kLoadingMember : Wait::kNone;
  }
  if (is_empty) return Wait::kMemberAhead;
  // Valkey's voters replace no primary that is up.
  const bool may_take_over =
      context_.view->voters().electorate().norn_rules || !context_.self().is_primary();
  // A replica may not have stored the set that added it. The voters have, and soon elect it unless it has lost its data id.
  const bool is_in_set = context_.election->known_set().HasNode(member.id) &&
                         !member.is_primary() && !member.told.no_failover;
  if (!may_take_over || !(IsEligible(member) || is_in_set)) return Wait::kNone;
  TrackSince(true, yields_since_, now);
  const Duration yield_max = IsEligible(member) ? patience : kElectionMax;
  return TimeSince(yields_since_, now) <= yield_max ? Wait::kMemberAhead : Wait::kNone;
}

ShardRecovery::Verdict ShardRecovery::Compare(Instant now) {
  Verdict verdict;
  bool any_loads = false;
  bool any_answers = false;
  bool any_missed = false;  // voters wait for a later term that it may have (V6 of voter.h)
  for (const ClusterNode* member : Members()) {
    any_missed |= !Answers(*member, now) && !IsGivenUp(*member, now);
    if (HasReported(*member) && !member->data.loading && !IsAhead(*member)) continue;
    const Wait wait = WaitFor(*member, now);
    any_loads |= wait == Wait::kLoadingMember;
    // The restarts of a member that fails to start do not renew the time that it has to take over.
    any_answers |= Answers(*member, now) || member->starts.fails_to_start();
    if (wait >= verdict.wait) verdict = {wait, member->id};
  }
  // The member that is ahead cannot be elected meanwhile.
  if (any_loads || any_missed || !any_answers || !quorum_since_) yields_since_.reset();
  return verdict;
}

// ---- a primary ----

ShardRecovery::Verdict ShardRecovery::JudgePrimary(Instant now) {
  // Outside the in-sync set it is unfit (S2 of sync_keeper.h).
  if (forced_ || (context_.election->known_set().live() && !InSet())) return {};
  Verdict verdict = Compare(now);
  // The file may lack a member that has joined a moment before the crash.
  const bool listens = !Position().has_data && context_.view->nodes().size() > 1 &&
                       TimeSince(quorum_since_, now) < Listening();
  if (listens && verdict.wait == Wait::kNone) return {.wait = Wait::kQuorum};
  if (!quorum_since_ && verdict.wait == Wait::kSilentMember) return {.wait = Wait::kQuorum};
  return verdict;
}

// Y5
ShardRecovery::Verdict ShardRecovery::JudgeStall(Instant now) {
  const Topology& view = *context_.view;
  const bool is_stuck = context_.data.thread_is_stuck;
  stalled_at_ = view.self().data.disk_stalled ? std::optional(stalled_at_.value_or(Position()))
                                              : std::nullopt;
  // Valkey: such a disk blocks the main thread, so the primary is silent, and is replaced after one node timeout.
  const Duration patience = std::max(context_.options.election.node_timeout, kDiskPatienceMin);
  const bool is_due = is_stuck || (stalled_at_ && context_.data.disk_stalled_for >= patience);
  if (!is_due || forced_ || context_.election->paused()) return {};
  // This node could not store a vote.
  uint32_t votes = 0;
  for (const auto& [id, node] : view.nodes())
    votes += Answers(node, now) && !node.data.cannot_save ? view.voters().VotesOf(node) : 0;
  if (!view.voters().electorate().norn_rules || votes < view.voters().electorate().quorum())
    return {};
  const SyncSet& set = context_.election->known_set();
  for (const ClusterNode* replica : view.ReplicasOf(view.self().id)) {
    // While a stuck thread keeps writes from a replica, their replies wait (F1 of feed_directory.h).
    const bool has_writes =
        set.live() ? set.HasNode(replica->id) : is_stuck || replica->history >= *stalled_at_;
    if (has_writes && Answers(*replica, now) && IsEligible(*replica) && replica->hears_quorum &&
        !replica->data.disk_stalled && !replica->data.cannot_save) {
      return {is_stuck ? Wait::kThread : Wait::kDisk, replica->id};
    }
  }
  return {};
}

// ---- a replica ----

ShardRecovery::Verdict ShardRecovery::JudgeReplica(const ClusterNode& primary, Instant now) {
  const bool norn_rules = context_.view->voters().electorate().norn_rules;
  const bool failed = primary.health == Health::kFailed;
  const bool gives_way = (norn_rules && ShowsUnfit(primary)) ||
                         context_.view->claims().IsOutdated(primary, Position());
  TrackSince((failed || gives_way) && quorum_since_, vacant_since_, now);
  NoteCutOff(primary, now);
  if ((!failed && !gives_way) || !Position().has_data) {
    yields_since_.reset();
    if (!failed && !gives_way) reports_.clear();
    // Without a majority no primary is declared failed.
    const bool is_undecided = primary.health == Health::kSuspected && !quorum_since_;
    if (is_undecided) return {.wait = Wait::kQuorum};
    return failed || gives_way ? JudgeEmptyReplica(primary, now) : Verdict();
  }
  if (context_.data.data_age == kUnknownDataAge) {
    return AwaitsPrimary(primary, now) ? Verdict{Wait::kPrimary, primary.id} : Compare(now);
  }
  // Y2. A primary that has just given it a sync is back, though the bus may not know that yet.
  if (!caught_up_ && !gives_way && context_.data.link_up && synced_since_ &&
      TimeSince(synced_since_, now) < Listening())
    return {Wait::kSilentMember, primary.id};
  if (cut_off_ && now < cut_off_->waits_until && !InSet()) return {Wait::kSilentMember, primary.id};
  // A member of the in-sync set has every acknowledged write, however long ago it heard its primary.
  if (InSet() || WasFreshAt(norn_rules && failed ? primary.failed_at : now, now))
    return caught_up_ ? Verdict() : Compare(now);
  overrides_age_ = (gives_way && (!primary.data.loading || Answers(primary, now))) ||
                   WasFreshWhenLastHeard(primary, now);
  return overrides_age_ ? Compare(now) : Verdict{Wait::kDataTooOld, primary.id};
}

// Y3
ShardRecovery::Verdict ShardRecovery::JudgeEmptyReplica(const ClusterNode& primary, Instant now) {
  if (IsPresent(primary, now) || !context_.view->HoldsKeys(primary)) return {};
  if (HasOnlyLeftover()) return {Wait::kSilentMember, primary.id};
  const auto is_away_with_files = [&](const ClusterNode* member) {
    return !IsPresent(*member, now) && MayHaveFiles(*member);
  };
  // The primary may have saved a snapshot while this node was down.
  const bool is_reported_with_files =
      context_.options.election.validity_factor != 0 &&
      std::ranges::any_of(reports_, [](const auto& entry) { return entry.second.keeps_files; });
  const bool is_cache = State().files() != KeptFiles::kCurrent && !context_.election->KeepsSet() &&
                        !is_reported_with_files &&
                        std::ranges::none_of(Members(), is_away_with_files);
  // A node that has dropped its data for a full sync cannot begin a term.
  if (!is_cache || !context_.data.has_data) return {};
  if (!IsGivenUp(primary, now)) return {Wait::kSilentMember, primary.id};
  if (const ClusterNode* const silent = PrimaryOfSilentShard(now))
    return {Wait::kSilentMember, silent->id};
  const Verdict verdict = Compare(now);
  stands_empty_ = verdict.wait == Wait::kNone;
  return verdict;
}

// Y3. Returns the primary of another shard of which no member answers, or null. That shard may have keys of an open slot of this one,
// which only its members can report (OwnSlots::TellImports).
const ClusterNode* ShardRecovery::PrimaryOfSilentShard(Instant now) const {
  const auto answers = [&](const ClusterNode* member) {
    return !member->told.witness && Answers(*member, now);
  };
  for (const auto& [id, node] : context_.view->nodes()) {
    if (node.owns_slots() && node.shard != context_.self().shard &&
        std::ranges::none_of(context_.view->MembersOf(node.shard), answers))
      return &node;
  }
  return nullptr;
}

// Y3
bool ShardRecovery::AwaitsPrimary(const ClusterNode& primary, Instant now) const {
  if (InSet() || context_.options.election.validity_factor == 0) return false;
  const bool loads = primary.data.loading;
  if (loads && IsPresent(primary, now) && !primary.data.disk_stalled) return false;  // Y2 waits
  if (!context_.view->voters().electorate().norn_rules) return true;
  if (!loads && Answers(primary, now) &&
      (primary.data.never_led || primary.health != Health::kFailed))
    return false;
  if (HasReported(primary) && IsAhead(primary) && MayHaveFiles(primary)) return true;
  if (!loads && (ShowsUnfit(primary) || primary.data.never_led)) return false;

  const bool has_waited = TimeSince(vacant_since_, now) > context_.options.election.old_data_wait();
  std::set<NodeId> voters{context_.self().id};
  bool keeps_files = false;
  bool reaches_all = true;
  for (const auto& [voter, report] : reports_) {
    voters.insert(voter);
    keeps_files |= report.keeps_files;
    reaches_all &= report.position <= Position();
  }
  if (reports_.empty() ||
      context_.view->voters().VotesOf(voters) < context_.view->voters().electorate().quorum())
    return keeps_files || MayHaveFiles(primary) || !has_waited;
  // A report lacks the last moments. A log has followed the stream through them, and a snapshot has not.
  const bool is_current = reaches_all && context_.data.keeps_log;
  return keeps_files && !(is_current && has_waited);
}

// Y2. The sockets of a killed primary close behind its last write, so a replica whose link stays open is cut off.
void ShardRecovery::NoteCutOff(const ClusterNode& primary, Instant now) {
  if (primary.starts.fails_to_start()) return cut_off_.reset();
  const Duration timeout = context_.options.election.node_timeout;
  const Instant heard_at = now - context_.detector->SilenceOf(primary.id, now);
  if (primary.health != Health::kFailed && now - heard_at >= timeout / 2) long_silence_at_ = now;
  const bool is_back = heard_at > primary.failed_at;
  // Once it has loaded its files, the voters compare the positions (V4 of voter.h).
  if (is_back && !primary.data.loading) return cut_off_.reset();
  if (is_back && cut_off_ && !primary.data.disk_stalled) cut_off_->waits_until = heard_at + timeout;
  if (!context_.data.link_up) {
    // A later end is that of the partition, which may reset the link without the rest of the stream.
    if (cut_off_ && now - cut_off_->silent_since <= kLinkCloseMax) cut_off_.reset();
    return;
  }
  // Silence leads to no verdict that early: the voters' connections were refused. But bytes that
  // end a long silence may have waited in the network since the primary stopped.
  const auto is_just_before_verdict = [&](Instant at) {
    return primary.failed_at - at < timeout / 2;
  };
  const bool was_delayed = long_silence_at_ && is_just_before_verdict(*long_silence_at_) &&
                           !context_.detector->Refuses(primary.id);
  const bool is_gone = primary.health == Health::kFailed && !is_back &&
                       is_just_before_verdict(heard_at) && !was_delayed;
  if (!cut_off_ && is_gone && primary.data.keeps_log)
    cut_off_ = {.waits_until = heard_at + timeout};
  if (cut_off_)
    cut_off_->silent_since = now - std::min(now - primary.failed_at, context_.data.data_age);
}

// Tells whether cluster-replica-validity-factor allowed the data's age at that time.
bool ShardRecovery::WasFreshAt(Instant at, Instant now) const {
  const ElectionOptions& options = context_.options.election;
  if (options.validity_factor == 0) return true;
  Duration age = context_.data.data_age - (now - at);
  // The time that it took to declare the primary failed is not the data's fault.
  const Duration timeout = options.long_timeout();
  if (age > timeout) age = age - timeout;
  const Duration more = age - options.replica_ping_period;
  // Divided, not multiplied: any factor is allowed.
  return more.ns <= 0 || (more.ns - 1) / timeout.ns < options.validity_factor;
}

// Y4. A voter that has restarted since knows nothing, and sends no report. Valkey: goes on counting.
bool ShardRecovery::WasFreshWhenLastHeard(const ClusterNode& primary, Instant now) const {
  const Topology& view = *context_.view;
  const auto would_report = [&](const auto& entry) {
    return ReportsState(entry.second) || !view.voters().IsVoter(entry.second) ||
           !Answers(entry.second, now);
  };
  if (!view.voters().electorate().norn_rules || TimeSince(vacant_since_, now) < kListening ||
      !std::ranges::all_of(view.nodes(), would_report))
    return false;
  if (HasReported(primary) && IsAhead(primary) && !WasFreshAt(primary.history_at(), now))
    return false;
  return std::ranges::all_of(reports_, [&](const auto& entry) {
    return entry.second.position <= Position() || WasFreshAt(entry.second.heard_at, now);
  });
}

std::optional<LastReport> ShardRecovery::ReportFor(const ClusterNode& replica, Instant now) const {
  if (!ReportsState(replica)) return std::nullopt;
  const ClusterNode* const primary = context_.view->Find(replica.primary);
  if (primary == nullptr || !HasReported(*primary) || !primary->history.has_data)
    return std::nullopt;
  const bool may_stand_empty = !replica.data.has_data && primary->health == Health::kFailed;
  if (!may_stand_empty && !(replica.told.no_failover && replica.data.eligible)) return std::nullopt;
  return LastReport{.primary = primary->id,
                    .position = primary->history,
                    .age = now - primary->history_at(),
                    .keeps_files = primary->data.keeps_files || !ReportsState(*primary)};
}

void ShardRecovery::OnLastReport(const NodeId& from, const LastReport& report, Instant now) {
  if (report.primary != reported_primary_) return;
  reports_[from] = {
      .position = report.position, .heard_at = now - report.age, .keeps_files = report.keeps_files};
}

// ---- an in-sync set without proof (Y8) ----

bool ShardRecovery::IsFurthestOfLostSet(Instant now) const {
  const ClusterNode& self = context_.self();
  const Election& election = *context_.election;
  if (!context_.options.election.unclean_recovery || !election.known_set().live()) return false;
  const bool may_stand = !context_.options.no_failover && wait() != Wait::kShutdown;
  const bool is_vacant = self.is_primary() ? election.unfit() : vacant_since_ && may_stand;
  if (!is_vacant || !quorum_since_ || forced_ || self.data.eligible || self.data.loading)
    return false;
  const auto rank = [](const ClusterNode& node) {
    return std::tuple(node.data.has_data ? ReportedPosition(node) : History(), node.is_primary(),
                      node.id);
  };
  return std::ranges::all_of(Members(), [&](const ClusterNode* member) {
    if (!IsPresent(*member, now)) {
      const bool may_have_writes =
          election.known_set().HasNode(member->id) && MayHaveFiles(*member);
      return !may_have_writes && !MayReturnWithData(*member, now);
    }
    return ReportsState(*member) && !member->data.loading && !member->data.eligible &&
           rank(*member) < rank(self);
  });
}

bool ShardRecovery::ForcesFailover(Instant now) const {
  if (furthest_since_ && Members().empty()) return true;
  return TimeSince(furthest_since_, now) >= kUncleanRecoveryDelay;
}

// ---- what others are told ----

Obstacle ShardRecovery::obstacle() const {
  if (wait() == Wait::kNone) return Obstacle::kNone;
  if (wait() == Wait::kPrimary) return Obstacle::kRestarted;
  if (wait() == Wait::kShutdown) return Obstacle::kForbidden;
  if (wait() == Wait::kForgotten) return Obstacle::kNoQuorum;
  return wait() == Wait::kDataTooOld ? Obstacle::kDataTooOld : Obstacle::kOtherMember;
}

bool ShardRecovery::AnnouncesNoFailover() const {
  return !context_.self().is_primary() &&
         (context_.data.loading || wait() == Wait::kPrimary || wait() == Wait::kDataTooOld ||
          wait() == Wait::kShutdown || wait() == Wait::kForgotten);
}

std::string_view ShardRecovery::WaitName() const {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"none", "own-load", "quorum", "silent-member", "loading-member", "member-ahead", "primary",
       "data-too-old", "disk", "shutdown", "forgotten", "thread"});
  static_assert(kNames.size() == static_cast<size_t>(Wait::kThread) + 1);
  return kNames.at(static_cast<size_t>(wait()));
}

void ShardRecovery::Log(const Verdict& verdict, Instant now) {
  const ClusterNode* const member = context_.view->Find(verdict.member);
  if (wait() == Wait::kForgotten && verdict.wait != Wait::kForgotten)
    context_.Note(member_action::Log::Level::kNotice, "This node is no longer forgotten.");
  const bool is_due =
      verdict != verdict_ || (verdict.wait != Wait::kNone && now >= logged_at_ + kWaitLoggedEvery);
  if (member == nullptr || !is_due) return;
  logged_at_ = now;
  const std::string_view id = member->id.view();
  const std::string own = PositionText(Position());
  const auto warn = [this](std::string line) {
    context_.Note(member_action::Log::Level::kWarning, std::move(line));
  };
  if (!Position().has_data && context_.self().is_primary() && verdict.wait != Wait::kNone &&
      verdict.wait != Wait::kForgotten) {
    return warn(fmt::format(
        "This primary started without its data and serves nothing: node {} {}.", id,
        verdict.wait == Wait::kMemberAhead
            ? "has it. If that node does not take over, send it CLUSTER FAILOVER FORCE"
            : "may have it, and is silent or loads. CLUSTER FAILOVER FORCE here ends the wait"));
  }
  switch (verdict.wait) {
    case Wait::kNone:
      // With a live set, a member has all writes, and another node is not elected.
      if (InSet() || (context_.election->known_set().live() && !forced_)) return;
      return warn(
          fmt::format("Node {} {}: this node goes on without that node's data. A member with files "
                      "saves its keys aside before it copies.",
                      id, WhyPassedOver(*member, Answers(*member, now))));
    case Wait::kSilentMember:
    case Wait::kLoadingMember:
      return context_.Note(
          member_action::Log::Level::kNotice,
          fmt::format("Waiting for node {}, which {}, to report its data. This node has {}.", id,
                      verdict.wait == Wait::kLoadingMember ? "is loading" : "is silent", own));
    case Wait::kMemberAhead:
      return warn(
          fmt::format("Node {} is further along ({}) than this node ({}): waiting for it to take "
                      "over. CLUSTER FAILOVER FORCE here keeps the older data.",
                      id, PositionText(ReportedPosition(*member)), own));
    case Wait::kPrimary:
      return warn(fmt::format(
          "Waiting for the last primary, node {}, whose files may have more than this node's ({}).",
          id, own));
    case Wait::kDisk:
      return warn(fmt::format(
          "The disk has taken no write for {} ms: this primary gives way to replica {}.",
          context_.data.disk_stalled_for.millis(), id));
    case Wait::kThread:
      return warn(
          fmt::format("A thread has been stuck for {} ms: this primary gives way to replica {}.",
                      BusyTimeMax(context_.options.election.node_timeout).millis(), id));
    case Wait::kForgotten:
      return warn(fmt::format(
          "The cluster has forgotten this node (CLUSTER FORGET), so it takes no writes and has no "
          "vote. To let it rejoin, send CLUSTER MEET with this node's address to {}:{} and to the "
          "other nodes that are left. norn-server --status at this node prints the commands.",
          member->endpoint.ip,
          context_.options.tls ? member->endpoint.tls_port : member->endpoint.port));
    case Wait::kOwnLoad:
    case Wait::kQuorum:
    case Wait::kDataTooOld:  // FailoverLog says these
    case Wait::kShutdown:
      return;
  }
}

// ---- the term history, and what this node reports ----

bool ShardRecovery::IsRecorded(const TermHistory& history) const {
  return term_ && history.shard() == term_->shard.view() && !history.sealed() &&
         !history.entries().empty() && history.entries().back().id == term_->entry.id;
}

void ShardRecovery::NoteRole() {
  const ClusterNode& self = context_.self();
  const Election& election = *context_.election;
  const uint64_t won = election.record().reign;
  if (!self.is_primary()) return term_.reset();
  const bool waits =
      election.needs_term() || election.holds_back() || election.unfit() || !context_.data.position;
  if (!waits && (!term_ || term_->entry.term != won || term_->shard != self.shard)) {
    const uint64_t id = Prng(context_.boot + ++terms_begun_).Below(TermHistory::kIdMax) + 1;
    const bool unclean = forced_ || !caught_up_ || overrides_age_ || stands_empty_;  // Y6
    term_ = {.shard = self.shard, .entry = {.term = won, .id = id, .unclean = unclean}};
    recovering_primary_ = forced_ = overrides_age_ = stands_empty_ = false;
    caught_up_ = true;
  }
  // The caller appends the entry only after this input.
  if (term_)
    context_.data.position = {
        .shard = term_->shard, .term = term_->entry.term, .offset = context_.data.offset};
}

History ShardRecovery::Position() const {
  const DataFacts& data = context_.data;
  if (data.loading) return {};
  const ClusterNode& self = context_.self();
  const DataPosition& position = data.position ? *data.position : stored_;
  return {.has_data = position.shard == self.shard && (data.has_data || self.is_primary()) &&
                      !HasOnlyLeftover(),
          .reign = position.term,
          .offset = position.offset};
}

DataState ShardRecovery::State() const {
  constexpr Duration kStallReported = Duration::Seconds(1);
  const DataFacts& data = context_.data;
  const Election& election = *context_.election;
  const History position = Position();
  const bool is_primary = context_.self().is_primary();
  const bool may_stand = is_primary
                             ? !election.unfit()
                             : !context_.options.no_failover && !election.denied_as_outsider();
  const uint64_t won = election.record().reign;
  return {
      .has_data = position.has_data,
      .loading = data.loading,
      .eligible = position.has_data && may_stand && (!election.known_set().live() || InSet()),
      .never_led = terms_begun_ == 0 && !election.has_asked_for_lease(),
      .keeps_files = data.keeps_files,
      .disk_stalled = data.disk_stalled_for >=
                      (data.loading ? context_.options.election.old_data_wait() : kStallReported),
      .won_term = is_primary && won > position.reign ? won : 0,
      .keeps_log = data.keeps_log,
      .files_are_leftover = data.keeps_files && data.files_are_leftover,
      .cannot_save = data.cannot_save,
      .refuses_sync = data.refuses_sync};
}

void ShardRecovery::NoteStored() {
  const std::optional<DataPosition>& position = context_.data.position;
  if (!position || !context_.data.files_are_current || !context_.data.has_data) return;
  if (position->shard == stored_.shard && position->term == stored_.term) return;
  stored_ = {.shard = position->shard, .term = position->term};
  context_.Changed(false);
}

}  // namespace norn::cluster
