#include "engine/families/timeseries/end_mark.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/families/timeseries/series_keys.h"

namespace norn::timeseries {
namespace {

// About a second and an hour. They are odd, so that a deadline on a round time is no mark.
constexpr int64_t kEndStepMinMs = 1009;
constexpr int64_t kEndStepMaxMs = 3'600'007;
// Beyond any clock, and far from an overflow.
constexpr int64_t kEndTimeMaxMs = int64_t{1} << 52;

int64_t EndStepOf(int64_t retention_ms) {
  return std::clamp((retention_ms / 16) | 1, kEndStepMinMs, kEndStepMaxMs);
}

void SetEndMark(CommandContext& c, const Key& key, int64_t deadline_ms) {
  Db& db = c.DbFor(key);
  db.SetDeadline(key, db.FindAny(key), deadline_ms);
  if (deadline_ms == kNoDeadline) return c.effect.Instead({"PERSIST", key.bytes});
  c.effect.Instead({"PEXPIREAT", key.bytes, Int64Text(deadline_ms).view()});
}

}  // namespace

int64_t EndMarkAt(int64_t time_ms, int64_t retention_ms) {
  if (retention_ms == 0 || std::max(time_ms, retention_ms) > kEndTimeMaxMs) return kNoDeadline;
  const int64_t step_ms = EndStepOf(retention_ms);
  return (time_ms / step_ms + 1) * step_ms + retention_ms;
}

bool IsEndMark(int64_t deadline_ms, int64_t retention_ms) {
  return retention_ms != 0 && deadline_ms > retention_ms &&
         (deadline_ms - retention_ms) % EndStepOf(retention_ms) == 0;
}

bool EndMarkIsDue(const Entry& entry, const Series& series, int64_t time_ms) {
  const int64_t retention_ms = series.settings().retention_ms;
  if (EndMarkAt(time_ms, retention_ms) <= entry.deadline_ms()) return false;
  return !entry.has_deadline() || IsEndMark(entry.deadline_ms(), retention_ms);
}

void MoveEndMark(CommandContext& c, const Key& key, const Series& series, int64_t time_ms) {
  const int64_t deadline_ms = EndMarkAt(time_ms, series.settings().retention_ms);
  CHECK(deadline_ms != kNoDeadline);
  SetEndMark(c, key, deadline_ms);
  // No write is later than this without moving the mark again.
  const int64_t latest_ms = deadline_ms - series.settings().retention_ms;
  for (const CompactionRule& rule : series.links().rules) {
    const Series* const destination = DestinationOf(c, key, rule);
    if (destination == nullptr || destination->labels().ValueOf("time_bucket").empty()) continue;
    const Key at = c.keys.MakeKey(rule.destination);
    if (!EndMarkIsDue(*c.DbFor(at).FindAny(at), *destination, latest_ms)) continue;
    SetEndMark(c, at, EndMarkAt(latest_ms, destination->settings().retention_ms));
  }
}

void AdaptEndMark(CommandContext& c, const Key& key, const Series& series,
                  int64_t old_retention_ms) {
  const int64_t retention_ms = series.settings().retention_ms;
  if (c.session.from_primary || retention_ms == old_retention_ms) return;
  if (!IsEndMark(c.DbFor(key).FindAny(key)->deadline_ms(), old_retention_ms)) return;
  c.effect.Instead(c.words);
  const int64_t time_ms = std::max(c.moment.now_ms, series.last_ms().value_or(0));
  SetEndMark(c, key, EndMarkAt(time_ms, retention_ms));
}

}  // namespace norn::timeseries
