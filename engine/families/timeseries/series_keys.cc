#include "engine/families/timeseries/series_keys.h"

#include <algorithm>
#include <string>
#include <vector>

#include "engine/base/status.h"
#include "engine/families/linked_keys.h"
#include "engine/session/redis_source.h"

namespace norn::timeseries {
namespace {

// Finds the other end of a link, without counting as a use of it.
EntryRef FindLinked(CommandContext& c, const Key& own, std::string_view name) {
  const Key key = c.keys.MakeKey(name);
  if (key.slot != own.slot) return {};
  Moment moment = c.moment;
  moment.touch = false;
  return c.DbFor(key).FindForWrite(key, moment);
}

bool IsFedBy(const Series* destination, std::string_view source) {
  if (destination == nullptr || !destination->links().rules.empty()) return false;
  return destination->links().source == source || destination->links().source == "";
}

void SetPending(CommandContext& c, const Key& key, const Series& source, size_t rule,
                std::optional<int64_t> pending_from_ms) {
  if (source.links().rules[rule].pending_from_ms == pending_from_ms) return;
  ChangeSeries(c, key, [&](Series& series) {
    series.links().rules[rule].pending_from_ms = pending_from_ms;
  });
}

void FeedDestination(CommandContext& c, const Key& source, const CompactionRule& rule,
                     const Compaction& compaction) {
  if (compaction.erased.empty() && compaction.written.empty()) return;
  ChangeSeries(c, c.keys.MakeKey(rule.destination), [&](Series& destination) {
    if (destination.links().source->empty()) destination.links().source = source.bytes;
    compaction.ApplyTo(destination);
  });
  if (compaction.closed_bucket) c.Notify(config::kNotifyModule, "ts.add:dest", rule.destination);
}

}  // namespace

void ReplySeriesError(CommandContext& c, std::string_view message) {
  c.reply.Error(std::string("ERR TSDB: ").append(message));
}

void ReplySeriesError(CommandContext& c, const absl::Status& status) {
  const std::string_view message = MessageOf(status);
  if (message.starts_with("OOM ") || message.starts_with(kUnknownInRedis))
    return c.reply.Error(message);
  ReplySeriesError(c, message);
}

bool HoldsEveryShard(CommandContext& c) {
  if (c.next != nullptr) c.next->asked = true;
  return c.next == nullptr;
}

void ChangeSeries(CommandContext& c, const Key& key, absl::FunctionRef<void(Series&)> change) {
  Db& db = c.DbFor(key);
  kSeriesKeys.ChangeValue(c, key, db.FindAny(key), change);
  db.NoteChanges(key, 1);
}

const Series* DestinationOf(CommandContext& c, const Key& source, const CompactionRule& rule) {
  const Series* const destination = kSeriesKeys.Find(FindLinked(c, source, rule.destination));
  return IsFedBy(destination, source.bytes) ? destination : nullptr;
}

std::optional<FeedingRule> RuleInto(CommandContext& c, const Key& key, const Series& series) {
  const SeriesLinks& links = series.links();
  if (!links.source || !links.rules.empty()) return std::nullopt;
  const Series* const source = kSeriesKeys.Find(FindLinked(c, key, *links.source));
  if (source == nullptr) return std::nullopt;
  for (const CompactionRule& rule : source->links().rules) {
    if (rule.destination == key.bytes) return FeedingRule{*source, rule};
  }
  return std::nullopt;
}

SampleSource SamplesOf(CommandContext& c, const Key& key, const Series& series, bool latest) {
  SampleSource samples = series.Visible();
  if (const std::optional<FeedingRule> feed = latest ? RuleInto(c, key, series) : std::nullopt) {
    const std::optional<Sample> open = OpenBucketOf(feed->source, feed->rule);
    if (open && open->time_ms > series.last_ms()) samples.latest = open;
  }
  return samples;
}

bool NeedsDestinations(const Series& source, const SourceChange& change) {
  const std::vector<CompactionRule>& rules = source.links().rules;
  return std::any_of(rules.begin(), rules.end(),
                     [&](const CompactionRule& rule) { return ReachesDestination(rule, change); });
}

void FeedRules(CommandContext& c, const Key& key, const Series& source,
               const SourceChange& change) {
  for (size_t at = 0; at < source.links().rules.size();) {
    const CompactionRule& rule = source.links().rules[at];
    if (!ReachesDestination(rule, change)) {
      SetPending(c, key, source, at++, PendingAfter(source, rule, change));
    } else if (const EntryRef found = FindLinked(c, key, rule.destination); !found) {
      SetPending(c, key, source, at++, PendingWithoutDestination(source, rule, change));
    } else if (IsFedBy(kSeriesKeys.Find(found), key.bytes)) {
      const Compaction compaction = Compact(source, rule, change, *kSeriesKeys.Find(found));
      FeedDestination(c, key, rule, compaction);
      SetPending(c, key, source, at++, compaction.pending_from_ms);
    } else {  // another value has taken the destination's name
      ChangeSeries(c, key, [at](Series& series) {
        series.links().rules.erase(series.links().rules.begin() + static_cast<ptrdiff_t>(at));
      });
    }
  }
}

}  // namespace norn::timeseries

namespace norn {

bool MayHaveLinkedKeys(const Keyspace& shard) {
  for (uint32_t index = 0; index < shard.database_count(); ++index) {
    const Db* const db = shard.FindDb(DbIndex{index});
    if (db != nullptr && db->NamedSums().Of(timeseries::kSeriesType).objects > 0) return true;
  }
  return false;
}

static const timeseries::Series* FindSeriesOf(const Entry& entry) {
  return static_cast<const timeseries::Series*>(FindObjectOf(entry, timeseries::kSeriesType));
}

std::vector<std::string> LinkedKeysOf(const Entry& entry) {
  std::vector<std::string> keys;
  const timeseries::Series* const series = FindSeriesOf(entry);
  if (series == nullptr) return keys;
  if (series->links().source) keys.push_back(*series->links().source);
  for (const timeseries::CompactionRule& rule : series->links().rules) {
    keys.push_back(rule.destination);
  }
  return keys;
}

bool NeedsLinkedKeys(const CommandSpec& spec, std::span<const std::string_view> args) {
  return spec.Has(kWrite) || spec.name == "ts.info" ||
         std::ranges::any_of(args, [](std::string_view arg) { return WordIs(arg, "latest"); });
}

bool HoldsLinkedKeys(CommandContext& c, const Entry& entry) {
  const timeseries::Series* const series = FindSeriesOf(entry);
  return series == nullptr || series->links().empty() || timeseries::HoldsEveryShard(c);
}

void RelinkRenamed(CommandContext& c, const Key& from, const Key& to) {
  using timeseries::CompactionRule;
  using timeseries::Series;
  const Series* const series = timeseries::kSeriesKeys.Find(c.DbFor(to).FindAny(to));
  if (series == nullptr) return;
  for (const CompactionRule& rule : series->links().rules) {
    if (timeseries::DestinationOf(c, from, rule) == nullptr) continue;
    timeseries::ChangeSeries(c, c.keys.MakeKey(rule.destination),
                             [&](Series& destination) { destination.links().source = to.bytes; });
  }
  if (!timeseries::RuleInto(c, from, *series)) return;
  timeseries::ChangeSeries(c, c.keys.MakeKey(*series->links().source), [&](Series& source) {
    std::vector<CompactionRule>& rules = source.links().rules;
    std::erase_if(rules, [&](const CompactionRule& rule) { return rule.destination == to.bytes; });
    for (CompactionRule& rule : rules) {
      if (rule.destination == from.bytes) rule.destination = to.bytes;
    }
  });
}

}  // namespace norn
