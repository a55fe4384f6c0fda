#include "net/cluster/loss_log.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

namespace norn::net {
namespace {

// Replicas acknowledge once a second.
constexpr Duration kAckOverdue = Duration::Millis(1300);
// Limits the lines about a replica that lags now and then.
constexpr Duration kRecoveryLogDelay = Duration::Seconds(2);
constexpr size_t kLoggedShardChars = 8;

// Returns up to which offset data of the history `own`, which ends at `end`, is also in `theirs`. nullopt: they share no known term.
std::optional<StreamOffset> EndOfSharedHistory(std::span<const TermEntry> own, StreamOffset end,
                                               std::span<const TermEntry> theirs) {
  for (; !own.empty() && own.back().id != 0; own = own.first(own.size() - 1)) {
    const auto same = std::ranges::find(theirs, own.back().id, &TermEntry::id);
    if (same != theirs.end())
      return same + 1 == theirs.end() ? end : std::min(end, same[1].first_offset);
    end = std::min(end, own.back().first_offset);
  }
  return std::nullopt;
}

}  // namespace

void LossLog::OnTermBegins(const cluster::ShardRecovery::Term& term) {
  const Instant now = context_.Now();
  const std::string_view shard = term.shard.view().substr(0, kLoggedShardChars);
  // After a reset, or after following another server, the noted offsets are of another stream.
  if (shard != shard_ || streams_ != context_.replication.streams_followed()) {
    writes_.clear();
    logged_lacking_ = 0;
    scanned_ = stream().offset();
  }
  shard_ = shard;
  term_began_at_ = now;
  streams_ = context_.replication.streams_followed();
  if (const std::optional<Instant> heard = std::exchange(heard_, std::nullopt)) {
    context_.state().log.Notice("The old primary's stream was last heard {} milliseconds ago.",
                                (now - *heard).millis());
  }
  const config::Options& options = context_.options();
  const bool always = options.appendonly && options.appendfsync == config::AppendSync::kAlways;
  context_.state().log.Notice("Term {} of shard {} begins at offset {} of term {}{}.",
                              term.entry.term, shard_, stream().terms().OffsetAt(stream().offset()),
                              stream().terms().TermAt(stream().offset()),
                              always ? ", with appendfsync always" : "");
}

void LossLog::Tick(Instant now) {
  const LinkStatus& link = context_.replication.link().status();
  // The stream's last bytes and the end of the link may both have arrived since the previous tick.
  const bool is_silent_since_loss = link.was_up && link.last_io <= link.down_since;
  if (link.state == LinkState::kConnected || is_silent_since_loss) heard_ = link.last_io;
  if (shard_.empty()) return;
  if (!context_.member->view().self().is_primary() && stream().following()) return LogDemotion();
  if (stream().following()) return;  // a server outside the cluster
  NoteWrites(now);
  LogReplicas(now);
}

void LossLog::NoteWrites(Instant now) {
  SyncReplication& sync = context_.replication.sync();
  const bool replies_wait = sync.on() && context_.options().durability_max_lag == 0 &&
                            sync.gate().mode() != CommitGate::Mode::kPasses;
  const StreamOffset acknowledged =
      replies_wait ? std::min(sync.gate().committed(), stream().offset()) : stream().offset();
  const StreamOffset end = EndOfWrites(stream().backlog(), scanned_, acknowledged);
  if (end > scanned_) writes_.push_back({now, stream().terms().TermAt(end - 1), end});
  scanned_ = std::max(scanned_, acknowledged);
  while (writes_.size() > 1 && writes_[1].at + kAckOverdue <= now) writes_.pop_front();
}

// In a handover the replicas leave the old primary, which takes no writes meanwhile, and need a moment to connect to the new one.
bool LossLog::IsChangingRoles(Instant now) const {
  return context_.member->election().holds_writes() ||
         !context_.member->view().self().is_primary() || now < term_began_at_ + kAckOverdue;
}

void LossLog::LogReplicas(Instant now) {
  if (writes_.empty()) return;
  const cluster::Topology& view = context_.member->view();
  const size_t replicas = std::max<size_t>(view.MembersOf(view.self().shard).size(), 1) - 1;
  const bool is_due = writes_.front().at + kAckOverdue <= now;
  const size_t current =
      std::min(replicas, stream().replicas().CountAcked(is_due ? writes_.front().end : 0));
  const size_t lacking = replicas - current;
  if (lacking > lacking_) ++lags_;
  lacking_ = lacking;
  if (lacking == logged_lacking_ || IsChangingRoles(now)) return;
  if (lacking < logged_lacking_ && now < logged_at_ + kRecoveryLogDelay) return;
  // A replica that leaves an idle primary lacks nothing until the next write.
  if (lacking > logged_lacking_ && writes_.back().at + kAckOverdue * 2 < now) return;
  logged_lacking_ = lacking;
  logged_at_ = now;
  context_.state().log.Notice(
      "Term {} of shard {} has writes up to offset {}; {} of {} replicas are behind{}.",
      writes_.back().term, shard_, writes_.back().end, lacking, replicas,
      current == 0 && lacking > 0 ? ", so a failover may lose writes" : "");
}

void LossLog::LogDemotion() {
  // Once it has resumed, the stream has the new primary's writes, and that node had all of this one's.
  if (streams_ == context_.replication.streams_followed() && stream().offset() > 0) {
    NoteWrites(context_.Now());
    const Write last = writes_.empty() ? Write() : writes_.back();
    context_.state().log.Notice(
        "No longer the primary of shard {}: its acknowledged writes end at offset {} of term {}.",
        shard_, last.end, last.term);
  }
  shard_.clear();
}

bool LossLog::OnFullSync(const TermHistory& theirs) {
  if (!shard_.empty() && !context_.member->view().self().is_primary()) LogDemotion();
  const bool was_primary = streams_ == context_.replication.streams_followed() && !writes_.empty();
  const TermHistory& own = stream().terms();
  const StreamOffset end = was_primary ? writes_.back().end : own.OffsetAt(stream().offset());
  const StreamOffset shared =
      EndOfSharedHistory(own.entries(), end, theirs.entries()).value_or(end);
  if (EndOfWrites(stream().backlog(), shared, end) == shared) return false;
  context_.state().log.Warning(
      "Discarding {} bytes of {} that the new primary lacks: offsets {} to {}.", end - shared,
      was_primary ? "acknowledged writes" : "the replication stream", shared, end);
  return true;
}

}  // namespace norn::net
