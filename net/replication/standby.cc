#include "net/replication/standby.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/status.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/spawn.h"
#include "net/replication/replica_link.h"
#include "net/wire/utc_time.h"

namespace norn::net {
namespace {

constexpr Duration kProbePeriod = Duration::Seconds(1);
// A probe waits this long for its reply, and a sample tells the lag in bytes for as long.
constexpr Duration kProbeTimeout = Duration::Seconds(3);
// The link is made anew after so many probes, in case only its own path has failed.
constexpr int kSilentProbesMax = 5;

}  // namespace

bool Standby::is_active() const {
  return store_.record().at_endpoint && link_.expected_id().empty() &&
         LinkAddress() == store_.record().server;
}

config::ReplicaOf Standby::LinkAddress() const {
  return {.host = link_.status().host, .port = link_.status().port};
}

bool Standby::HasKeys() {
  LockSet tokens(node_.env().executor(), node_.state(0).partitions);
  tokens.Collect(EveryPartition(node_.state(0).shard_count));
  uint64_t keys = 0;
  node_.OnEveryShard([&](uint32_t, Keyspace& keyspace) { keys += keyspace.KeyCount(); });
  return keys > 0 || node_.replication_host().data_dropped();
}

// ---- roles ----

void Standby::OnNewPrimary(const config::ReplicaOf& primary) {
  source_ = {};
  blocked_by_ = {};
  requests_takeover_ = logged_unfinished_ = false;
  meter_ = {};
  sampled_at_ = Instant::Past();
  // A shard's record is changed by Upstream, before the role.
  if (node_.state(0).options().cluster_enabled) return;
  const auto retarget = [&primary](UpstreamRecord& record) {
    if (!record.server.host.empty() && record.server != primary) record.Retarget(primary, false);
  };
  store_.Update(retarget).IgnoreError();  // logged
}

void Standby::BeforeHistoryChanges() {
  meter_.Reach(stream_.offset());
  meter_.DropSamples();
  sampled_at_ = Instant::Past();
}

std::string Standby::PromotionRefusal() {
  if (!store_.record().at_endpoint) return {};
  if (store_.record().hands_over) {
    return "-ERR A switchover is unfinished, and its target may take writes. Repeat FAILOVER TO, "
           "or repeat this with FORCE.";
  }
  meter_.Reach(stream_.offset());
  const std::optional<Instant> reached_at = meter_.reached_at();
  if (!reached_at) {
    return "-ERR This standby does not know up to which time it has all writes. Some may be lost. "
           "Repeat with FORCE.";
  }
  const Instant now = Now();
  const int64_t unix_ms = node_.env().clock().Wall().unix_ms() - (now - *reached_at).millis() - 1;
  const std::string time = IsoTime(std::max<int64_t>(unix_ms, 0));
  return fmt::format(
      "-ERR This standby has all writes up to {} UTC, {} s ago. Later ones may be lost. Repeat "
      "with FORCE.",
      time.substr(time.find('T') + 1, std::string_view("08:15:02").size()), meter_.LagSeconds(now));
}

std::string Standby::InfoLines() {
  if (!is_active()) {
    const bool is_member = source_.terms && !source_.terms->history.shard().empty();
    return is_member && !source_.is_endpoint ? "master_is_shard_member:1\r\n" : "";
  }
  meter_.Reach(stream_.offset());
  const LinkState link = link_.status().state;
  const std::string_view state = link == LinkState::kConnected  ? "streaming"
                                 : !blocked_by_.empty()         ? "blocked"
                                 : link == LinkState::kTransfer ? "syncing"
                                                                : "down";
  const Instant now = Now();
  const bool is_fresh = sampled_at_ != Instant::Past() && now - sampled_at_ <= kProbeTimeout;
  return fmt::format("standby_state:{}\r\nstandby_lag_seconds:{}\r\nstandby_lag_bytes:{}\r\n",
                     state, meter_.LagSeconds(now),
                     is_fresh ? std::max<StreamOffset>(sampled_end_ - stream_.offset(), 0) : -1);
}

// ---- the handshake and the guard ----

bool Standby::OnEndpoint() {
  if (!std::exchange(probes_, true)) SpawnFiber(node_.env().executor(), [this] { RunProbe(); });
  const config::ReplicaOf address = LinkAddress();
  const auto note = [&](UpstreamRecord& record) {
    if (!node_.state(0).options().cluster_enabled) record.server = address;
    if (record.server == address) record.at_endpoint = true;
  };
  return store_.Update(note).ok() && is_active();
}

std::string_view Standby::WhyNoFullSync(const TermHistory& theirs, StreamOffset their_end) {
  const StreamOffset end = last_copy_.Position().offset;
  const Backlog& backlog = stream_.backlog();
  const StreamOffset last_write =
      end == stream_.offset() ? EndOfWrites(backlog, backlog.begin(), end) : end;
  const std::string_view why = store_.record().WhyNoFullSync(last_write, theirs, their_end);
  return why.empty() || HasKeys() ? why : "";
}

std::optional<PsyncMode> Standby::Plan(Source source) {
  source_ = std::move(source);
  if (!source_.is_endpoint) {
    if (!is_active() || store_.record().forced || !HasKeys()) return PsyncMode::kAny;
    Block("the server at that address is no endpoint");
    return std::nullopt;
  }
  CHECK(source_.terms.has_value());
  if (store_.record().hands_over && source_.terms->role == ToldTerms::Role::kFollows) {  // G4
    if (requests_takeover_) return PsyncMode::kFailover;
    if (!std::exchange(logged_unfinished_, true)) {
      log().Warning(
          "The switchover is unfinished, so neither shard takes writes. Repeat FAILOVER TO {}.",
          TextOfUpstream(LinkAddress()));
    }
    return std::nullopt;
  }
  refused_sync_ = WhyNoFullSync(source_.terms->history, source_.terms->offset);
  if (!refused_sync_.empty()) return PsyncMode::kResumeOnly;
  blocked_by_ = {};
  return PsyncMode::kAny;
}

void Standby::OnCannotResume() { Block(refused_sync_); }

void Standby::Block(std::string_view why) {
  if (std::exchange(blocked_by_, why) == why || why.empty()) return;
  log().Warning(
      "This standby keeps its data, and takes no full sync: {}. To set the data aside and follow "
      "anyway, send REPLICAOF {} FORCE.",
      why, TextOfUpstream(LinkAddress()));
}

absl::Status Standby::StoreSource(const TermHistory& history) {
  if (history.shard() != store_.record().source.shard()) meter_ = {};
  const config::ReplicaOf address = LinkAddress();
  return store_.Update([&](UpstreamRecord& record) {
    if (record.server != address) return;  // an order has come meanwhile, and ends this link
    record.source = history;
    record.forced = record.hands_over = false;
  });
}

// After a takeover, or any new term since the handshake, the told history is out of date.
bool Standby::OnResumed(std::string_view id) {
  if (!source_.is_endpoint) return true;
  return id == source_.terms->id && StoreSource(source_.terms->history).ok();
}

absl::Status Standby::BeforeSwap(const persist::RdbInfo& copy) {
  const TermHistory theirs = TermHistory::Parse(copy.terms).value_or(TermHistory());
  if (store_.record().forced) {  // G3
    const absl::StatusOr<std::string> path = last_copy_.SetAside();
    if (!path.ok()) {
      return absl::UnavailableError(
          fmt::format("this node's keys cannot be saved aside: {}", MessageOf(path.status())));
    }
    if (!path->empty()) {
      log().Warning(
          "REPLICAOF ... FORCE: this node's keys are saved in {}, which norn never reads.", *path);
    }
  }
  if (!source_.is_endpoint) return absl::OkStatus();
  const std::string_view why = WhyNoFullSync(theirs, copy.replication_offset.value_or(0));
  if (why.empty()) return StoreSource(theirs);
  Block(why);
  return absl::FailedPreconditionError(std::string(why));
}

void Standby::OnStreamBegan() {
  blocked_by_ = {};
  requests_takeover_ = false;
  silent_probes_ = 0;
  if (source_.is_endpoint) {
    if (source_.terms->id == stream_.lineage().id())
      Sample(source_.asked_at, source_.terms->offset);
    return;
  }
  const config::ReplicaOf address = LinkAddress();
  const auto end_standby = [&](UpstreamRecord& record) {
    if (record.server != address) return;
    record = {};
    if (node_.state(0).options().cluster_enabled) record.server = address;
  };
  store_.Update(end_standby).IgnoreError();  // logged
}

// ---- the lag ----

void Standby::Sample(Instant asked_at, StreamOffset end) {
  meter_.Sample(asked_at, end);
  meter_.Reach(stream_.offset());
  sampled_at_ = asked_at;
  sampled_end_ = end;
}

void Standby::RunProbe() {
  std::optional<TermsProbe> probe;
  for (Instant next = Now();;) {
    next = std::max(next + kProbePeriod, Now());
    while (Now() < next) node_.env().executor().Park(next);
    if (!is_active() || link_.status().state < LinkState::kTransfer) {
      probe.reset();
      continue;
    }
    if (!probe || probe->address() != LinkAddress()) probe.emplace(node_, tls_, LinkAddress());
    Probe(*probe);
  }
}

void Standby::Probe(TermsProbe& probe) {
  const Instant asked_at = Now();
  const uint64_t streams = link_.streams();
  const bool was_streaming = link_.status().state == LinkState::kConnected;
  const absl::StatusOr<ToldTerms> told = probe.AskTerms(asked_at + kProbeTimeout);
  if (!told.ok() || !is_active() || link_.streams() != streams) return;
  const bool is_same_history = told->id == stream_.lineage().id();
  if (is_same_history) Sample(asked_at, told->offset);
  if (!was_streaming) return;

  const uint64_t received = link_.received_bytes();
  const bool is_silent = std::exchange(probed_bytes_, received) == received &&
                         link_.awaits_stream() && told->offset > stream_.offset();
  silent_probes_ = is_silent ? silent_probes_ + 1 : 0;
  if (is_same_history && silent_probes_ < kSilentProbesMax) return;
  if (link_.status().state != LinkState::kConnected) return;
  log().Notice("Reconnecting to the source: {}.",
               is_same_history ? "its writes do not arrive" : "it has another replication ID");
  link_.Drop();
}

}  // namespace norn::net
