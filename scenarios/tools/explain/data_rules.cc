// With what data a winner took over.

#include <fmt/format.h>

#include <optional>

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
  return {line,
          fmt::format(fmt::runtime(text), fmt::arg("w", NameOf(s.incident, s.one.winner)),
                      fmt::arg("p", OldPrimaryText(s.incident, s.one, "its primary")),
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
      OffsetOf(s) > 0 ||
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

Found InSyncSet(const Scene& s) {
  const std::string& id = s.incident.nodes[s.one.winner].id;
  if (s.one.requested || s.one.guessed || id.empty()) return {};
  const Event* const set = s.Last(INT64_MIN, s.one.served_ns, [&s](const Event& event) {
    return By(s.one.primary, Kind::kSync)(event) && SyncNewsOf(event) <= SyncNews::kSetEnded;
  });
  if (set == nullptr || !set->Says(id)) return {};
  return Says(s, set, "{w} was in the in-sync set: it has every synchronously acknowledged write.");
}

// Recordings have the offsets of both nodes.
template <bool kLacks>
Found Recorded(const Scene& s) {
  const Event* const loss =
      s.First(s.one.served_ns, s.one.served_ns, By(s.one.winner, Kind::kLacksWrites));
  if (loss == nullptr || (loss->amount > 0) != kLacks) return {};
  return {loss, SentenceOf(s.incident, s.roles, *loss, {loss->node}) + "."};
}

// ---- kOldData ----

Found LoadedOnly(const Scene& s) {
  const CopyHistory history = HistoryOf(s);
  if (history.synced || !history.fresh || history.had_link() || s.incident.has_gaps) return {};
  return Says(s, history.loaded,
              "{w} logs no sync after it loaded its own files at {t}: it lacks all writes that "
              "are not in them.");
}

// The voters of norn deny a replica whose files are older than another node's data.
Found OldFiles(const Scene& s) {
  const Event* const won =
      s.First(s.one.served_ns, s.one.served_ns, By(s.one.winner, Kind::kWinsElection));
  return won != nullptr && won->Says("won, epoch") && !s.one.requested ? Found() : LoadedOnly(s);
}

Found CutOffEarly(const Scene& s) {
  const Event* const lost = HistoryOf(s).lost;
  if (lost == nullptr || s.incident.has_gaps) return {};
  const bool refused = s.First(lost->at_ns, s.one.served_ns, [&s](const Event& event) {
    return By(s.one.winner, Kind::kIsRefused)(event) && !event.Says("LOADING");
  });
  if (!refused && lost->at_ns + kSoonNs > std::max(s.one.alive_ns, s.one.from_ns())) return {};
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

Found NodeWasAhead(const Scene& s) {
  const Event* const next = s.First(s.one.served_ns + 1, kNever, [&s](const Event& event) {
    return event.node == s.one.winner &&
           event.Is({Kind::kReplicaIsAhead, Kind::kFollows, Kind::kStarted});
  });
  if (next == nullptr || next->kind != Kind::kReplicaIsAhead) return {};
  return Says(
      s, next,
      ProvesLoss(s.incident, *next)
          ? "{w} lacked {n} bytes of the replication stream that another node had: they are lost."
          : "{w} lacked {n} bytes of the replication stream that another node had; heartbeats "
            "alone may explain them.",
      next->amount - next->of);
}

Found OldPrimaryRanOn(const Scene& s) {
  if (!s.one.has_outage() || s.one.guessed) return {};
  return Says(s,
              s.First(s.one.from_ns() - kManualNs, s.one.served_ns,
                      [&s](const Event& event) {
                        return By(s.one.primary, Kind::kClusterDown)(event) &&
                               event.at_ns + kClockNs >= s.one.alive_ns;
                      }),
              "{p} ran on, and took writes until {t}: {w} lacks those since it was cut off.");
}

// ---- kRecentData ----

Found SyncedUntilLoss(const Scene& s) {
  const CopyHistory history = HistoryOf(s);
  if (!history.had_link()) return {};
  return Says(s, history.lost,
              "{w} replicated until {t}; only writes that had not reached it by then are lost.");
}

Found HadACopy(const Scene& s) {
  return Says(
      s, HistoryOf(s).synced,
      "{w} had a full copy since {t}; only the last writes that had not reached it are lost.");
}

Found HadAnOffset(const Scene& s) {
  const Event* line = nullptr;
  const int64_t offset = OffsetOf(s, &line).value_or(0);
  if (offset <= 0) return {};
  return Says(s, line, "{w} had a copy, up to offset {n}; how recent it was is not known.", offset);
}

constexpr Rule kDataRules[] = {
    {"flushed-for-copy", Claim::kNoData, FlushedForCopy},
    {"offset-zero", Claim::kNoData, OffsetZero},
    {"never-synced", Claim::kNoData, NeverSynced},
    {"handed-over", Claim::kAllData, HandedOver},
    {"in-sync-set", Claim::kAllData, InSyncSet},
    {"recorded-all", Claim::kAllData, Recorded<false>},
    {"old-files", Claim::kOldData, OldFiles},
    {"cut-off-early", Claim::kOldData, CutOffEarly},
    {"copy-never-ended", Claim::kOldData, CopyNeverEnded},
    {"recorded-lack", Claim::kLacksWrites, Recorded<true>},
    {"node-was-ahead", Claim::kLacksWrites, NodeWasAhead},
    {"old-primary-ran-on", Claim::kLacksWrites, OldPrimaryRanOn},
    {"loaded-only", Claim::kLacksWrites, LoadedOnly},
    {"synced-until-loss", Claim::kRecentData, SyncedUntilLoss},
    {"had-a-copy", Claim::kRecentData, HadACopy},
    {"had-an-offset", Claim::kRecentData, HadAnOffset},
};

}  // namespace

bool ProvesLoss(const Incident& incident, const Event& line) {
  // A minute of them: of PINGs, and outside a cluster also of the messages that Sentinels publish.
  constexpr int64_t kPingBytes = 14, kPingsMax = 60, kSentinelBytesMax = 16 << 10;
  if (!line.Is({Kind::kReplicaIsAhead, Kind::kLacksWrites})) return line.kind != Kind::kLoaded;
  const int64_t bytes = line.amount - line.of;
  if (!incident.IsOfCluster()) return bytes > kSentinelBytesMax;
  return bytes % kPingBytes != 0 || bytes > kPingBytes * kPingsMax;
}

std::span<const Rule> DataRules() { return kDataRules; }

}  // namespace norn::scenarios::inference
