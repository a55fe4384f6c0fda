// With what data a winner took over. Logs show no single write, so a loss needs offsets that prove it, and "none" needs offsets or a
// link that worked until the primary ended. All else is not known.

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "engine/base/number.h"
#include "scenarios/tools/explain/advice.h"
#include "scenarios/tools/explain/rules.h"
#include "scenarios/tools/explain/sentences.h"
#include "scenarios/tools/explain/sync_lines.h"

namespace norn::scenarios::inference {
namespace {

// What the winner logged between its last sync, or its last start, and the takeover. Each is null if there is no such line.
struct CopyHistory {
  const Event* synced = nullptr;
  const Event* fresh = nullptr;  // a start, or another line by which it had no copy
  const Event* loaded = nullptr;
  const Event* flushed = nullptr;
  const Event* lost = nullptr;  // the first sign that it was without its primary

  bool had_link() const { return lost != nullptr && lost->kind == Kind::kLosesPrimary; }
};

CopyHistory HistoryOf(const Scene& s) {
  CopyHistory history;
  if (!s.HasLog(s.one.winner)) return history;
  const auto is_own = [&s](const Event& event) { return event.node == s.one.winner; };
  const Event* const first = s.Last(INT64_MIN, s.one.served_ns - 1, [&](const Event& event) {
    return is_own(event) && (event.is_connection() || event.kind == Kind::kStarted);
  });
  if (first != nullptr && first->is_connection()) history.synced = first;
  // A recording tells of starts, but not of syncs.
  if (first != nullptr && !history.synced && !first->line.empty()) history.fresh = first;
  bool no_keys = false;
  // norn loads before it names itself.
  const int64_t from_ns = first != nullptr ? first->at_ns - kNewsNs : INT64_MIN;
  for (const Event& event : s.incident.Between(from_ns, s.one.served_ns)) {
    if (!is_own(event) || (history.synced && &event <= first)) continue;
    if ((event.kind == Kind::kNeedsCopy && first == nullptr) || event.reason == Reason::kNoData)
      history.fresh = &event;
    if (event.kind == Kind::kFlushes) history.flushed = &event;
    if (event.kind == Kind::kLoaded && event.amount >= 0) no_keys = event.amount == 0;
    if (event.kind == Kind::kLoaded && (!no_keys || (event.amount < 0 && event.Says("append"))))
      history.loaded = &event;
    const bool without = event.is_loss() || event.kind == Kind::kIsRefused;
    if (without && !history.lost && s.roles.HasOwnPrimary(event.node, event.at_ns))
      history.lost = &event;
  }
  return history;
}

const Event* TermOf(const Scene& s) {
  return s.First(s.one.served_ns - kNewsNs, s.one.served_ns + kSoonNs,
                 By(s.one.winner, Kind::kBeginsTerm));
}

// Returns the line with which the shard's term before the winner's began, or null.
const Event* TermBefore(const Scene& s) {
  const Event* const term = TermOf(s);
  return term == nullptr ? nullptr : s.Last(INT64_MIN, term->at_ns, [&](const Event& event) {
    return event.kind == Kind::kBeginsTerm && event.details == term->details && &event < term &&
           std::cmp_greater_equal(event.epoch, term->of);
  });
}

size_t OldPrimary(const Scene& s) {
  const Event* const before = TermBefore(s);
  return before != nullptr ? before->node : s.one.primary;
}

// Returns the old primary's first line of these kinds since the failure, or null.
const Event* OfOldPrimary(const Scene& s, std::initializer_list<Kind> kinds) {
  return s.First(s.one.from_ns() - kClockNs, kNever, [&, old = OldPrimary(s)](const Event& event) {
    return event.node == old && event.Is(kinds);
  });
}

// Returns the offset with which the winner stood for election, or else began to lead. Only the first is 0 after a broken full sync.
std::optional<int64_t> OffsetOf(const Scene& s, const Event** line = nullptr) {
  const Event* last = s.Last(s.one.from_ns(), s.one.served_ns, [&s](const Event& event) {
    return By(s.one.winner, Kind::kPlansElection)(event) && event.Says("offset ");
  });
  if (last == nullptr)
    last = s.Last(s.one.from_ns(), s.one.served_ns + kClockNs, By(s.one.winner, Kind::kLeadsFrom));
  if (last == nullptr) return std::nullopt;
  if (line != nullptr) *line = last;
  if (last->kind == Kind::kLeadsFrom) return last->amount - 1;
  return ParseInt64(std::string_view(last->details).substr(last->details.rfind(' ') + 1));
}

// Makes a sentence in which {w} is the winner, {p} the old primary, {t} the time of the line and {n} the amount.
Found Says(const Scene& s, const Event* line, std::string_view text, int64_t amount = 0) {
  if (line == nullptr) return {};
  const size_t old = OldPrimary(s);
  return {
      line,
      fmt::format(fmt::runtime(text), fmt::arg("w", NameOf(s.incident, s.one.winner)),
                  fmt::arg("p", old == kNoNode && !s.one.address.empty() ? s.one.address
                                                                         : NameOf(s.incident, old)),
                  fmt::arg("t", ClockText(s.incident, line->at_ns)), fmt::arg("n", amount))};
}

// The primary pauses writes for longer than a handover may take.
const Event* CaughtUp(const Scene& s) {
  constexpr int64_t kPausedNs = 5'000'000'000;
  return s.Last(std::max(s.one.from_ns(), s.one.served_ns - kPausedNs), s.one.served_ns,
                By(s.one.winner, Kind::kHasAllData));
}

// ---- kNoData ----

Found OffsetZero(const Scene& s) {
  const CopyHistory history = HistoryOf(s);
  const Event* line = nullptr;
  if (OffsetOf(s, &line) != 0 || history.synced || history.loaded || CaughtUp(s)) return {};
  return Says(s, line,
              "{w} took over with offset 0, and logs no completed sync: it never had a copy.");
}

Found NeverSynced(const Scene& s) {
  const CopyHistory history = HistoryOf(s);
  // The line of a sync may be missing; then the offset, or the loss of a connection, shows it.
  if (history.loaded || history.had_link() || s.incident.has_gaps || CaughtUp(s) ||
      s.roles.LastLineOf(s.one.winner) < s.one.served_ns - kNewsNs || OffsetOf(s) > 0 ||
      (TermOf(s) != nullptr && TermOf(s)->amount > 0) ||
      (history.lost == nullptr && history.fresh && history.fresh->kind == Kind::kStarted)) {
    return {};
  }
  return Says(s, history.fresh, "{w} had no copy at {t}, and logs no completed sync since.");
}

Found FlushedForCopy(const Scene& s) {
  const CopyHistory history = HistoryOf(s);
  if (history.loaded > history.flushed || (s.incident.has_gaps && OffsetOf(s) != 0)) return {};
  return Says(s, history.flushed, "{w} deleted its data at {t} for a full sync that did not end.");
}

// ---- kAllData ----

Found HandedOver(const Scene& s) {
  return Says(s, CaughtUp(s), "{w} had all writes of {p}, which had paused them.");
}

Found OffsetsShowLoss(const Scene& s) { return LoggedLoss(s.incident, TermOf(s)); }

template <Found (*kLook)(const Scene&)>
Found UnlessLost(const Scene& s) {
  return OffsetsShowLoss(s).holds ? Found() : kLook(s);
}

Found InSyncSet(const Scene& s) {
  return Says(s, InSyncSetOf(s.incident, OldPrimary(s), s.one.winner, s.one.served_ns),
              "{w} was in the in-sync set: it has every synchronously acknowledged write.");
}

// The old primary kept its writes, in memory or in a log that it synced before each reply, and had no more than the winner.
Found NothingDiscarded(const Scene& s) {
  const Event* next = OfOldPrimary(s, {Kind::kEndsWrites, Kind::kResumes, Kind::kCopiesAll});
  // A full sync can begin before the node has logged where its writes end.
  if (next != nullptr && next->kind == Kind::kCopiesAll) {
    const Event* const after = s.First(next->at_ns, kNever, [next](const Event& event) {
      return event.node == next->node &&
             event.Is({Kind::kEndsWrites, Kind::kBeginsTerm, Kind::kStarted});
    });
    if (after != nullptr && after->kind == Kind::kEndsWrites) next = after;
  }
  const Event* const before = TermBefore(s);
  if (next == nullptr || next->kind == Kind::kCopiesAll ||
      (before != nullptr ? before->amount > TermOf(s)->amount : s.one.guessed) ||
      (next->kind == Kind::kEndsWrites && TermOf(s) == nullptr))
    return {};
  const int64_t from_ns = before != nullptr ? before->at_ns : s.one.from_ns() - kIdleNs;
  const bool restarted = s.Last(from_ns, next->at_ns - 1, [next](const Event& event) {
    return event.node == next->node && event.Is({Kind::kLastSign, Kind::kStopped, Kind::kCrashed});
  });
  if (restarted && (before == nullptr || !before->Says("fsync always"))) return {};
  return Says(s, next, "{w} had all writes of {p}, which had none to discard at {t}.");
}

// Recordings have the offsets of both nodes, ten times a second: too seldom while both run.
template <bool kLacks>
Found Recorded(const Scene& s) {
  const Event* const loss =
      s.First(s.one.served_ns, s.one.served_ns, By(s.one.winner, Kind::kLacksWrites));
  if (loss == nullptr || s.one.manual ||
      (kLacks ? !ProvesLoss(s.incident, *loss) : loss->amount > 0))
    return {};
  return {loss, SentenceOf(s.incident, s.roles, *loss, {loss->node}) + "."};
}

// ---- kOldData ----

// A primary that loads, or leads no shard, takes no writes.
Found CutOffEarly(const Scene& s) {
  const Event* const lost = HistoryOf(s).lost;
  const auto is_refusal = [&s](const Event& event) {
    return By(s.one.winner, Kind::kIsRefused)(event) && event.Says("AUTH");
  };
  if (lost == nullptr || s.incident.has_gaps || TermBefore(s) != nullptr ||
      !s.First(lost->at_ns, s.one.served_ns, is_refusal))
    return {};
  return Says(s, lost,
              "{w} had not replicated since {t}, while {p} still ran: it lacks the writes since.");
}

// Only the old primary's log is there, and it does not say which node the replica at that address is.
Found CopyNeverEnded(const Scene& s) {
  if (s.HasLog(s.one.winner)) return {};
  return Says(s, UnfinishedCopy(s.incident, s.one.primary, s.one.served_ns),
              "The last full sync that {p} served did not end. If that was {w}'s, it has old data "
              "or none.");
}

// ---- kLacksWrites ----

// A primary that was paused logs these lines too, but only a moment before it follows its successor.
Found OldPrimaryRanOn(const Scene& s) {
  const Event* const sign = OfOldPrimary(s, {Kind::kSuspects, Kind::kClusterDown});
  const Event* const end = OfOldPrimary(s, {Kind::kFollows, Kind::kStarted});
  if (sign == nullptr || (end != nullptr && end->at_ns < sign->at_ns + kClockNs)) return {};
  return Says(s, sign, "{p} still ran at {t}: any writes that it took while cut off are lost.");
}

// After a pause a primary runs commands whose clients may have given up, and its files may have writes that it never answered.
// So has one that waited for a synchronous replica.
template <bool kProved>
Found NodeWasAhead(const Scene& s) {
  const Event* const next = s.First(s.one.served_ns + 1, kNever, [&s](const Event& event) {
    return event.node == s.one.winner &&
           event.Is({Kind::kReplicaIsAhead, Kind::kFollows, Kind::kStarted});
  });
  if (next == nullptr || next->kind != Kind::kReplicaIsAhead ||
      next->amount - next->of == kPingBytes)
    return {};
  const size_t old = OldPrimary(s);
  const bool was_silent = old != kNoNode && s.roles.FirstLineOf(old) < s.one.from_ns() &&
                          s.incident.IsOfCluster() && !OldPrimaryRanOn(s).holds;
  const bool synchronous =
      InSyncSetOf(s.incident, s.one.winner, s.one.winner, next->at_ns + kSoonNs) != nullptr;
  if (kProved && (was_silent || synchronous || !ProvesLoss(s.incident, *next))) return {};
  return Says(
      s, next,
      kProved
          ? "{w} lacked {n} bytes of the replication stream that another node had: they are lost."
          : "{w} lacked {n} bytes of the replication stream that another node had. They may be "
            "heartbeats, or writes that no client saw acknowledged.",
      next->amount - next->of);
}

// ---- kRecentData ----

// Tells whether the old primary may have had writes that the winner, which last heard it at that time, did not get.
bool MayBeBehind(const Scene& s, int64_t heard_ns) {
  const size_t old = OldPrimary(s);
  const CopyHistory history = HistoryOf(s);
  const int64_t synced_ns = history.synced ? history.synced->at_ns + kClockNs : INT64_MIN;
  const Event* const lag = s.Last(synced_ns, s.one.served_ns, By(old, Kind::kHasWrites));
  const Event* const later = s.First(heard_ns + kClockNs, kNever, [old](const Event& event) {
    return event.IsLineOf(old) && !event.Is({Kind::kIsPrimary, Kind::kLastSign, Kind::kLoaded});
  });
  const auto heard_later = [&](const Event& event) {
    return About(old, Kind::kDeclaresFailed)(event) && event.amount > 0 &&
           event.at_ns - event.amount * 1'000'000 > heard_ns + kClockNs;
  };
  // A replica that did not run learns late that its primary had dropped it.
  const auto shows_break = [&](const Event& event) {
    if (By(s.one.winner, Kind::kStoodStill)(event)) return event.resumed_ns() + kClockNs > heard_ns;
    return By(old, Kind::kDropsReplica)(event) ||
           (event.is_verdict() && event.about == s.one.winner);
  };
  if (!TermBefore(s) &&
      s.First(std::max(synced_ns, heard_ns - kIdleNs), heard_ns - kClockNs, shows_break))
    return true;
  return history.fresh || NodeWasAhead<false>(s).holds ||
         (lag != nullptr && lag->Says("may lose")) ||
         (later != nullptr && !later->Is({Kind::kStarted, Kind::kStopped, Kind::kCrashed})) ||
         s.First(heard_ns, later ? std::min(later->at_ns, s.one.served_ns) : s.one.served_ns,
                 heard_later);
}

// Returns when the winner last got a byte of the stream, or kNever.
int64_t StreamHeardAt(const Scene& s) {
  const Event* const line = s.First(s.one.served_ns - kNewsNs, s.one.served_ns + kSoonNs,
                                    By(s.one.winner, Kind::kHeardStream));
  return line == nullptr ? kNever : line->at_ns - line->amount * 1'000'000;
}

// The kernel delivers what a process had sent before it ended, and then refuses connections. A reset drops what a cut had held up.
// norn before 0.6.0, which gives a reason and no offsets, replied to a write before it sent it.
Found SyncedUntilLoss(const Scene& s) {
  const CopyHistory history = HistoryOf(s);
  const Event* const lost = history.lost;
  const size_t old = OldPrimary(s);
  const auto shows_end = [&](const Event& event) {
    return (event.node == s.one.winner && event.is_connection_refused()) || FindsEnded(event, old);
  };
  if (!history.had_link() || lost->IsTimeout() || MayBeBehind(s, lost->at_ns) ||
      (lost->Says("lost: ") && StreamHeardAt(s) == kNever) ||
      (!lost->Says("closed") && StreamHeardAt(s) < lost->at_ns - kNewsNs / 2) ||
      s.First(lost->at_ns - kSoonNs, lost->at_ns - kAtOnceNs, About(old, Kind::kSuspects)) ||
      !s.First(lost->at_ns, lost->at_ns + kRetryNs, shows_end))
    return {};
  return Says(s, lost, "{w} replicated until {p} ended at {t}: it has all that {p} had sent.");
}

// A norn primary logs within 1.5 s that its replicas are behind. Only its next start shows that its log is complete.
Found NoLagLogged(const Scene& s) {
  const int64_t heard_ns = StreamHeardAt(s);
  if (!TermBefore(s) || s.incident.has_gaps || heard_ns == kNever || MayBeBehind(s, heard_ns) ||
      !s.First(heard_ns, kNever, By(OldPrimary(s), Kind::kStarted)))
    return {};
  return Says(s, TermOf(s),
              "{w} replicated until {p} fell silent. {p} logs no lag, as it would have "
              "after 1.5 s: only writes of its last moment can be missing.");
}

// ---- kMayLackWrites ----

Found HadACopy(const Scene& s) {
  const CopyHistory history = HistoryOf(s);
  if (history.fresh)
    return Says(s, history.loaded,
                "{w} has only what its files had at {t}: it logs no sync since.");
  if (history.had_link())
    return Says(s, history.lost, "{w} replicated until {t}; {p} may have taken writes since.");
  return Says(s, history.synced,
              "{w} had a full copy since {t}; no line says how far {p} was ahead.");
}

constexpr Rule kDataRules[] = {
    {"flushed-for-copy", Claim::kNoData, FlushedForCopy},
    {"offset-zero", Claim::kNoData, OffsetZero},
    {"never-synced", Claim::kNoData, NeverSynced},
    {"handed-over", Claim::kAllData, UnlessLost<HandedOver>},
    {"in-sync-set", Claim::kAllData, UnlessLost<InSyncSet>},
    {"nothing-discarded", Claim::kAllData, UnlessLost<NothingDiscarded>},
    {"recorded-all", Claim::kAllData, UnlessLost<Recorded<false>>},
    {"cut-off-early", Claim::kOldData, CutOffEarly},
    {"copy-never-ended", Claim::kOldData, CopyNeverEnded},
    {"offsets-show-loss", Claim::kLacksWrites, OffsetsShowLoss},
    {"recorded-lack", Claim::kLacksWrites, Recorded<true>},
    {"node-was-ahead", Claim::kLacksWrites, NodeWasAhead<true>},
    {"synced-until-loss", Claim::kRecentData, SyncedUntilLoss},
    {"no-lag-logged", Claim::kRecentData, NoLagLogged},
    {"stream-was-longer", Claim::kMayLackWrites, NodeWasAhead<false>},
    {"old-primary-ran-on", Claim::kMayLackWrites, OldPrimaryRanOn},
    {"had-a-copy", Claim::kMayLackWrites, HadACopy},
};

}  // namespace

bool ProvesLoss(const Incident& incident, const Event& line) {
  // A minute of them: of PINGs with one GETACK, and outside a cluster also of the messages that Sentinels publish.
  constexpr int64_t kGetAckBytes = 37, kPingsMax = 60, kSentinelBytesMax = 16 << 10;
  const int64_t bytes = line.amount - line.of;
  if (!incident.IsOfCluster()) return bytes > kSentinelBytesMax;
  const bool may_be_pings = line.kind == Kind::kLacksWrites ? bytes == 0 : bytes % kPingBytes == 0;
  return bytes > kPingBytes * kPingsMax ||
         (!may_be_pings && bytes % kPingBytes != kGetAckBytes % kPingBytes);
}

Found LoggedLoss(const Incident& incident, const Event* term) {
  if (term == nullptr) return {};
  const Event* last = nullptr;
  const auto continued = static_cast<uint64_t>(term->of);
  for (const Event& event : incident.events) {
    if (event.kind < Kind::kBeginsTerm || event.details != term->details) continue;
    if (event.kind == Kind::kBeginsTerm) {
      // A later term has continued the older data instead.
      if (event.epoch > term->epoch && std::cmp_less(event.of, term->epoch) &&
          event.amount > term->amount)
        return {};
    } else if (event.epoch >= continued && (event.epoch < term->epoch || &event < term) &&
               event.amount > (event.epoch == continued ? term->amount : 0)) {
      last = &event;
    }
  }
  if (last == nullptr) return {};
  return {
      last,
      fmt::format("{} had acknowledged writes up to {}offset {} of term {}, and {} went on "
                  "from offset {} of term {}: those between are lost.",
                  NameOf(incident, last->node), last->kind == Kind::kHasWrites ? "at least " : "",
                  last->amount, last->epoch, NameOf(incident, term->node), term->amount, term->of)};
}

const Event* InSyncSetOf(const Incident& incident, size_t primary, size_t member, int64_t at_ns) {
  const Event* const set = incident.LastUntil(at_ns, [primary](const Event& event) {
    return By(primary, Kind::kSync)(event) && SyncNewsOf(event) <= SyncNews::kSetEnded;
  });
  const std::string& id = incident.nodes[member].id;
  return set != nullptr && !id.empty() && set->Says(id) ? set : nullptr;
}

std::span<const Rule> DataRules() { return kDataRules; }

}  // namespace norn::scenarios::inference
