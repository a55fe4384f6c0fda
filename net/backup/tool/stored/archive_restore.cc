#include "net/backup/tool/stored/archive_restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/status.h"
#include "engine/base/version.h"
#include "engine/exec/memory/tier_worker.h"
#include "engine/node/storage/staged_dataset.h"
#include "engine/persist/file_sink.h"
#include "net/backup/archive/restore_plan.h"
#include "net/backup/archive/sealed_store.h"
#include "net/backup/tool/primaries.h"
#include "net/wire/resp_parser.h"
#include "net/wire/utc_time.h"

namespace norn::net::backup {
namespace {

using archive::RestorePlan;

// These two return Aborted if the object is unreadable, once the catalog has excluded it.
absl::Status PassOver(ArchiveView& view, const archive::BaseName& base, const absl::Status& error) {
  if (!archive::IsUnreadable(error)) return error;
  view.catalog().Exclude(base);
  return absl::AbortedError(error.message());
}

absl::Status PassOver(ArchiveView& view, const std::string& history,
                      const archive::SegmentName& segment, const absl::Status& error) {
  const auto& known = view.catalog().Find(history)->unreadable;
  const bool is_known =
      std::ranges::count(known, segment, &archive::ArchivedHistory::Unreadable::segment) > 0;
  if (!archive::IsUnreadable(error) || is_known) return error;
  const absl::Status status =
      view.catalog().Exclude(view.store(), history, {segment, std::string(MessageOf(error))});
  return status.ok() ? absl::AbortedError(error.message()) : status;
}

// Finds parts that are missing, in cold storage, or sealed with another key.
absl::Status ProbeWholeBase(archive::SealedStore& store, const archive::BaseName& name) {
  const absl::StatusOr<archive::BaseRecord> base = archive::ReadBase(store, name);
  if (!base.ok()) return base.status();
  return store.ForEach(
      base->parts, [&](size_t i) { return store.Probe(archive::PartPath(name.PartPrefix(), i)); });
}

class PartReplay {
 public:
  PartReplay(ExecutorState* const* states, ArchiveView& view)
      : state_(*states[0]),
        view_(view),
        store_(view.store()),
        progress_(view.env(), view.tell()),
        dataset_(states, StagedDataset::Takes::kLog) {}

  // Aborted: as for PassOver.
  absl::Status Run(const archive::Chain& chain) {
    absl::Status status = state_.tier == nullptr ? absl::OkStatus() : state_.tier_worker->Open();
    if (status.ok()) status = PassOver(view_, chain.base, LoadBase(chain.base));
    for (const archive::Chain::Link& link : chain.links) {
      if (status.ok()) status = Replay(link);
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
    uint64_t fetched = 0;
    archive::PartSource source(store_, name.PartPrefix(), base->parts, [&] {
      progress_.Note(fmt::format("of {} parts of a base", base->parts), ++fetched);
    });
    const auto loaded = dataset_.ReadSnapshot(
        source, ReadOptionsOf(state_.options(), name.Path()),
        {.now_ms = name.unix_ms, .drop_expired = false, .keep_unfinished_imports = true});
    if (!loaded.ok()) return loaded.status();
    const std::string db = std::to_string(base->db);
    const std::string_view select[] = {"SELECT", db};
    return dataset_.Apply(select);
  }

  absl::Status Replay(const archive::Chain::Link& link) {
    std::vector<archive::SegmentName> excluded;
    for (const auto& lost : view_.catalog().Find(link.history)->unreadable)
      excluded.push_back(lost.segment);
    const absl::StatusOr<std::vector<archive::SegmentName>> names =
        archive::SegmentsOf(store_, link, excluded);
    if (!names.ok()) return names.status();
    const std::string of_all = fmt::format("of {} segments", names->size());
    StreamOffset at = link.from;
    uint64_t done = 0;
    absl::Status status;
    const auto replay = [&](const archive::SegmentName& name,
                            const absl::StatusOr<archive::Segment>& segment) {
      const StreamOffset end = std::min(name.end, link.to);
      status = segment.ok() ? ApplyStream(segment->Between(at, end), name.Path(link.history))
                            : PassOver(view_, link.history, name, segment.status());
      at = end;
      progress_.Note(of_all, ++done);
      return status.ok();
    };
    archive::ReadSegments(store_, link.history, *names, replay);
    return status;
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
  ArchiveView& view_;
  store::ObjectStore& store_;
  Progress progress_;
  StagedDataset dataset_;
};

class Extraction {
 public:
  Extraction(ExecutorState* const* states, archive::SealedStore& store,
             const ExtractRequest& request, const Tell& tell)
      : states_(states),
        request_(request),
        view_(states[0]->env, store, tell),
        choice_(view_, request.moment, request.selection.slots) {}

  absl::StatusOr<Backup> Run() {
    if (absl::Status status = choice_.Resolve(); !status.ok()) return Refusal(status);
    for (;;) {
      const absl::StatusOr<RestorePlan> plan = choice_.Plan();
      if (!plan.ok()) return Refusal(plan.status());
      Backup backup{.folder = request_.folder,
                    .manifest = {.taken_unix_ms = static_cast<uint64_t>(plan->newest_unix_ms()),
                                 .version = std::string(kVersion)}};
      absl::Status status = Check(*plan, &backup);
      for (size_t i = 0; i < plan->parts.size() && status.ok(); ++i)
        status = Replay(plan->parts[i], &backup.manifest.shards[i]);
      if (status.ok()) status = SurveyFiles(view_.env().disk(), request_.selection, &backup);
      if (status.ok()) return backup;
      if (!absl::IsAborted(status)) return status;
      if (damage_.empty()) damage_ = fmt::format("{}, so ", MessageOf(status));
      view_.tell()(fmt::format("Warning: {}. Trying without it", MessageOf(status)));
    }
  }

 private:
  absl::Status Refusal(const absl::Status& status) const {
    if (!absl::IsNotFound(status)) return status;
    const std::string_view why = MessageOf(status);
    return absl::NotFoundError(
        fmt::format("the archive cannot restore {}{}: {}{}{}See --list.",
                    request_.moment.before_flush ? "the moment before a flush up to " : "",
                    request_.moment.at, damage_, why, why.ends_with('\n') ? "" : ". "));
  }

  absl::Status Check(const RestorePlan& plan, Backup* backup) {
    for (const archive::PlanPart& part : plan.parts) {
      backup->manifest.shards.push_back({.slots = part.slots, .importing = part.importing});
    }
    if (request_.with_settings) {
      absl::StatusOr<std::string> settings = choice_.ReadSettings(plan);
      if (!settings.ok()) return settings.status();
      backup->settings = *std::move(settings);
    }
    if (absl::Status status = request_.check(*backup); !status.ok()) return status;
    return view_.store().ForEach(plan.parts.size(), [&](size_t i) {
      const archive::BaseName& base = plan.parts[i].chain.base;
      return PassOver(view_, base, ProbeWholeBase(view_.store(), base));
    });
  }

  absl::Status Replay(const archive::PlanPart& part, ShardEntry* entry) {
    const auto known = std::ranges::find_if(replayed_, [&](const archive::PlanPart& other) {
      return other.chain == part.chain && other.slots == part.slots &&
             other.importing == part.importing;
    });
    entry->name = ShardFileName(static_cast<size_t>(known - replayed_.begin()));
    if (known != replayed_.end()) return absl::OkStatus();
    const auto replay = std::make_unique<PartReplay>(states_, view_);
    absl::Status status = replay->Run(part.chain);
    if (status.ok())
      status = replay->Save(part.slots | part.importing, request_.folder + "/" + entry->name);
    if (!status.ok()) return status;
    replayed_.push_back(part);
    view_.tell()(fmt::format("Replayed {} slots up to {}: history {}, offset {}",
                             part.slots.count(), IsoTime(part.as_of_unix_ms), part.history(),
                             part.offset()));
    return status;
  }

  ExecutorState* const* states_;
  const ExtractRequest& request_;
  ArchiveView view_;
  ArchiveChoice choice_;
  std::vector<archive::PlanPart> replayed_;  // by the numbers of their files
  std::string damage_;                       // the first that was passed over
};

}  // namespace

absl::StatusOr<Backup> ExtractArchive(ExecutorState* const* states, archive::SealedStore& store,
                                      const ExtractRequest& request, const Tell& tell) {
  return std::make_unique<Extraction>(states, store, request, tell)->Run();
}

}  // namespace norn::net::backup
