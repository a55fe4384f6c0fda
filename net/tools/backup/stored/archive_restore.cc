#include "net/tools/backup/stored/archive_restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/status.h"
#include "engine/base/version.h"
#include "engine/base/words.h"
#include "engine/node/staged_dataset.h"
#include "engine/persist/file_sink.h"
#include "net/archive/restore_plan.h"
#include "net/archive/sealed_store.h"
#include "net/store/utc_time.h"
#include "net/wire/resp_parser.h"

namespace norn::net::backup {
namespace {

using archive::RestorePlan;
using store::IsoTime;

struct ChosenPlan {
  RestorePlan plan;
  bool is_exact = false;
};

absl::StatusOr<ChosenPlan> WithExactness(absl::StatusOr<RestorePlan> plan, bool is_exact) {
  if (!plan.ok()) return plan.status();
  return ChosenPlan{*std::move(plan), is_exact};
}

absl::StatusOr<ChosenPlan> ChoosePlan(store::ObjectStore& store, const ArchiveMoment& moment) {
  const bool is_latest = moment.at == "latest";
  std::optional<int64_t> unix_ms =
      is_latest ? archive::kEndOfTimeMs : store::ParseIsoTime(moment.at);
  if (!unix_ms && !archive::IsMarkLabel(moment.at)) {
    return absl::InvalidArgumentError(
        fmt::format("--at takes latest, the name of a mark, or a time with its zone, such as "
                    "2026-12-29T14:03:10Z; not {}",
                    QuoteWord(moment.at)));
  }
  std::optional<archive::MarkName> mark;
  if (!is_latest) {
    const auto marks = archive::ListMarks(store);
    if (!marks.ok()) return marks.status();
    for (const archive::MarkName& one : *marks) {
      if (unix_ms ? one.unix_ms == *unix_ms : one.label == moment.at) mark = one;
    }
    if (mark) unix_ms = mark->unix_ms;
  }
  if (!unix_ms) return absl::NotFoundError("it has no mark of that name");
  if (moment.before_flush) return WithExactness(archive::PlanBeforeFlush(store, *unix_ms), false);
  if (!mark && !is_latest) return WithExactness(archive::PlanTime(store, *unix_ms), false);
  const auto catalog = archive::Catalog::Load(store, archive::kEndOfTimeMs);
  if (!catalog.ok()) return catalog.status();
  if (mark) return WithExactness(archive::PlanMark(store, *catalog, *mark), true);
  return WithExactness(archive::PlanLatest(store, *catalog), false);
}

absl::Status CheckPlanSlots(const RestorePlan& plan, bool partial) {
  const SlotSet slots = plan.slots();
  if (slots.empty()) return absl::NotFoundError("it has no base from then or earlier");
  const std::optional<SlotId> first = slots.NextGapFrom(0);
  if (!first || partial) return absl::OkStatus();
  return absl::NotFoundError(
      fmt::format("it lacks {} slots, the first is {}. To accept that, give --partial",
                  kSlotCount - slots.count(), first->value));
}

std::string DescribeMoment(const ChosenPlan& chosen) {
  const RestorePlan& plan = chosen.plan;
  const std::string newest = IsoTime(plan.newest_unix_ms());
  if (chosen.is_exact) return fmt::format("The mark of {} is one moment of all shards", newest);
  if (plan.parts.size() == 1) return fmt::format("The data is that of {}", newest);
  return fmt::format(
      "The shards are cut between {} and {}, each by its own clock. Writes to different shards "
      "within these {} ms and the difference of the clocks may be restored out of order.",
      IsoTime(plan.oldest_unix_ms()), newest, plan.newest_unix_ms() - plan.oldest_unix_ms());
}

class PartReplay {
 public:
  PartReplay(ExecutorState* const* states, store::ObjectStore& store)
      : state_(*states[0]), store_(store), dataset_(states, StagedDataset::Takes::kLog) {}

  absl::Status Run(const archive::Chain& chain) {
    absl::Status status = LoadBase(chain.base);
    for (const archive::Chain::Link& link : chain.links) {
      if (status.ok() && link.from < link.to) status = Replay(link);
    }
    return status;
  }

  absl::Status Save(const SlotSet& slots, const std::string& path) {
    const auto file = state_.env.disk().Open(path, env::OpenMode::kCreateOrTrim);
    if (!file.ok()) return file.status();
    persist::FileSink sink(**file);
    const absl::Status status = dataset_.Save(slots, sink);
    return status.ok() ? sink.Flush() : status;
  }

 private:
  absl::Status LoadBase(const archive::BaseName& name) {
    const absl::StatusOr<archive::BaseRecord> base = archive::ReadBase(store_, name);
    if (!base.ok()) return base.status();
    archive::PartSource source(store_, name.PartPrefix(), base->parts);
    const auto loaded = dataset_.ReadSnapshot(
        source, ReadOptionsOf(state_.options(), name.Path()),
        {.now_ms = name.unix_ms, .drop_expired = false, .keep_unfinished_imports = true});
    if (!loaded.ok()) return loaded.status();
    const std::string db = std::to_string(base->db);
    const std::string_view select[] = {"SELECT", db};
    return dataset_.Apply(select);
  }

  absl::Status Replay(const archive::Chain::Link& link) {
    StreamOffset at = link.from;
    absl::Status status;
    const auto replay = [&](const archive::SegmentName& name) {
      if (name.end <= at) return true;
      if (name.start > at) return false;
      const auto segment = archive::ReadSegment(store_, link.history, name);
      const StreamOffset end = std::min(name.end, link.to);
      status = !segment.ok() ? segment.status()
                             : ApplyStream(std::string_view(segment->stream)
                                               .substr(static_cast<size_t>(at - name.start),
                                                       static_cast<size_t>(end - at)),
                                           name.Path(link.history));
      at = end;
      return status.ok() && at < link.to;
    };
    const absl::Status listed = archive::ListSegments(store_, link.history, link.from + 1, replay);
    status.Update(listed);
    if (!status.ok() || at == link.to) return status;
    return absl::DataLossError(
        fmt::format("history {} lacks the segment at offset {}", link.history, at));
  }

  absl::Status ApplyStream(std::string_view stream, const std::string& path) {
    constexpr size_t kCommandsAtOnce = 256;
    constexpr ParseLimits kLimits{.bulk_bytes_max = INT64_MAX, .arrays_only = true};
    RespParser parser;
    CommandBatch batch;
    for (size_t consumed = 0; !stream.empty(); stream.remove_prefix(consumed)) {
      batch.Clear();
      const auto outcome = parser.Parse(stream, kLimits, kCommandsAtOnce, batch, &consumed);
      if (outcome == RespParser::Outcome::kError || consumed == 0) {
        return archive::DamagedObject(path);
      }
      for (const ParsedCommand& command : batch.commands) {
        const absl::Status status = dataset_.ApplyFromStream(
            std::span(batch.words).subspan(command.first_word, command.word_count));
        if (status.ok()) continue;
        return {status.code(), fmt::format("{}: {}", path, MessageOf(status))};
      }
    }
    return absl::OkStatus();
  }

  ExecutorState& state_;
  store::ObjectStore& store_;
  StagedDataset dataset_;
};

absl::StatusOr<std::string> SettingsAt(store::ObjectStore& store, int64_t unix_ms) {
  const absl::StatusOr<std::vector<int64_t>> times = archive::ListSettingsTimes(store);
  if (!times.ok()) return times.status();
  const auto later = std::ranges::upper_bound(*times, unix_ms);
  if (later == times->begin()) return std::string();
  return archive::GetNeeded(store, archive::SettingsPath(*(later - 1)));
}

}  // namespace

absl::StatusOr<Backup> ExtractArchive(ExecutorState* const* states, store::ObjectStore& store,
                                      const ArchiveMoment& moment, const KeySelection& selection,
                                      const std::string& folder, const Tell& tell) {
  const absl::StatusOr<ChosenPlan> chosen = ChoosePlan(store, moment);
  absl::Status status =
      chosen.ok() ? CheckPlanSlots(chosen->plan, moment.partial) : chosen.status();
  if (absl::IsNotFound(status)) {
    return absl::NotFoundError(
        fmt::format("the archive cannot restore {}{}: {}. See --list.",
                    moment.before_flush ? "the moment before a flush up to " : "", moment.at,
                    MessageOf(status)));
  }
  if (!status.ok()) return status;
  tell(DescribeMoment(*chosen));
  if (!chosen->plan.skipped.empty()) tell("Warning: " + chosen->plan.skipped);
  const int64_t newest_ms = chosen->plan.newest_unix_ms();
  Backup backup{.folder = folder,
                .manifest = {.taken_unix_ms = static_cast<uint64_t>(newest_ms),
                             .version = std::string(kVersion)}};
  for (const archive::PlanPart& part : chosen->plan.parts) {
    std::vector<ShardEntry>& shards = backup.manifest.shards;
    shards.push_back(
        {.name = ShardFileName(shards.size()), .slots = part.slots, .importing = part.importing});
    const auto replay = std::make_unique<PartReplay>(states, store);
    status = replay->Run(part.chain);
    if (status.ok()) {
      status = replay->Save(part.slots | part.importing, backup.PathOf(shards.back().name));
    }
    if (!status.ok()) return status;
    tell(fmt::format("Replayed {} slots up to {}: history {}, offset {}", part.slots.count(),
                     IsoTime(part.as_of_unix_ms), part.history(), part.offset()));
  }
  status = SurveyFiles(states[0]->env.disk(), selection, &backup);
  if (!status.ok()) return status;
  const bool is_latest = moment.at == "latest" && !moment.before_flush;
  absl::StatusOr<std::string> settings =
      SettingsAt(store, is_latest ? archive::kEndOfTimeMs : newest_ms);
  if (!settings.ok()) return settings.status();
  backup.settings = *std::move(settings);
  return backup;
}

}  // namespace norn::net::backup
