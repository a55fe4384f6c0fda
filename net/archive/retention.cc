#include "net/archive/retention.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "net/archive/catalog.h"
#include "net/archive/restore_plan.h"

namespace norn::net::archive {
namespace {

constexpr int64_t kRetentionGraceMaxMs = int64_t{3600} * 1000;
constexpr StreamOffset kNothingNeeded = INT64_MAX;

class RetentionRun {
 public:
  RetentionRun(store::ObjectStore& store, RetentionWindow window)
      : store_(store),
        marks_from_ms_(window.now_unix_ms - window.keep_ms),
        data_from_ms_(marks_from_ms_ - std::min(window.keep_ms / 2, kRetentionGraceMaxMs)) {}

  absl::StatusOr<uint64_t> Run() {
    // Marks are listed first: the catalog then has all that they refer to.
    const absl::StatusOr<std::vector<MarkName>> marks = ListMarks(store_);
    if (!marks.ok()) return marks.status();
    absl::StatusOr<Catalog> catalog = Catalog::Load(store_, data_from_ms_);
    if (!catalog.ok()) return catalog.status();
    catalog_ = *std::move(catalog);
    KeepWindow();
    KeepPlan(PlanLatest(store_, catalog_));                 // K2
    KeepPlan(PlanLatest(store_, catalog_, data_from_ms_));  // K2
    const auto kept = std::ranges::lower_bound(*marks, marks_from_ms_, {}, &MarkName::unix_ms);
    if (kept != marks->end()) KeepMark(*kept);
    for (auto mark = marks->begin(); mark != kept; ++mark) Remove(mark->Path());
    RemoveBases();
    for (const auto& [id, history] : catalog_.histories()) RemoveLog(history);
    RemoveSettings();
    if (!status_.ok()) return status_;
    return removed_;
  }

 private:
  StreamOffset NeededFrom(const std::string& history) const {
    const auto found = needed_from_.find(history);
    if (found != needed_from_.end()) return found->second;
    return catalog_.Find(history) == nullptr ? 0 : kNothingNeeded;  // it is newer than the catalog
  }

  void Keep(const std::string& history, StreamOffset from) {
    needed_from_[history] = std::min(NeededFrom(history), from);
  }

  void KeepChain(const Chain& chain) {
    for (const Chain::Link& link : chain.links) Keep(link.history, link.from);
  }

  // Without a chain, the history's first base may be on its way.
  void KeepPoint(const std::string& history, StreamOffset offset) {
    const absl::StatusOr<Chain> chain = catalog_.ChainTo(history, offset);
    chain.ok() ? KeepChain(*chain) : Keep(history, 0);
  }

  void KeepWindow() {
    for (const auto& [id, history] : catalog_.histories()) {
      const auto first =
          std::ranges::upper_bound(history.landmarks, data_from_ms_, {}, &SegmentName::unix_ms);
      if (first != history.landmarks.end()) {
        KeepPoint(id, first->start);
      } else if (history.name.unix_ms > data_from_ms_) {
        KeepPoint(id, history.name.fork);
      }
    }
  }

  void KeepPlan(const absl::StatusOr<RestorePlan>& plan) {
    if (!plan.ok()) return status_.Update(plan.status());
    for (const PlanPart& part : plan->parts) KeepChain(part.chain);
  }

  // Its time is of another clock than those of its segments. Later marks lie further along.
  void KeepMark(const MarkName& mark) {
    const absl::StatusOr<std::vector<ShardPosition>> shards = ReadMark(store_, mark);
    if (!shards.ok()) return status_.Update(shards.status());
    for (const ShardPosition& shard : *shards) KeepPoint(shard.history, shard.offset);
  }

  bool Remove(const std::string& path) {
    if (status_.ok()) status_ = store_.Remove(path);
    if (status_.ok()) ++removed_;
    return status_.ok();
  }

  void RemoveBases() {
    for (const auto& [id, history] : catalog_.histories()) {
      for (const BaseName& base : history.bases) {
        if (base.offset < NeededFrom(id)) Remove(base.Path());
      }
    }
    status_.Update(store_.List(kPartDirectory, "", [this](std::string_view name) {
      const std::optional<BaseName> part = BaseName::ParsePart(name);
      if (!part || part->offset >= NeededFrom(part->history)) return true;
      return Remove(std::string(kPartDirectory) + "/" + std::string(name));
    }));
  }

  void RemoveLog(const ArchivedHistory& history) {
    const std::string& id = history.name.id;
    const StreamOffset needed_from = NeededFrom(id);
    bool has_more = false;
    status_.Update(ListSegments(store_, id, 0, [&](const SegmentName& segment) {
      has_more = segment.unix_ms > data_from_ms_;
      if (has_more) return false;
      const bool only_shows_life =
          segment.start == segment.end &&
          std::ranges::find(history.landmarks, segment) == history.landmarks.end();
      return (segment.end >= needed_from && !only_shows_life) || Remove(segment.Path(id));
    }));
    if (needed_from == kNothingNeeded && !has_more) Remove(history.name.Path());
  }

  // The last one before the window is in force at its beginning.
  void RemoveSettings() {
    const absl::StatusOr<std::vector<int64_t>> times = ListSettingsTimes(store_);
    if (!times.ok()) return status_.Update(times.status());
    for (size_t i = 0; i + 1 < times->size() && (*times)[i + 1] <= data_from_ms_; ++i) {
      Remove(SettingsPath((*times)[i]));
    }
  }

  store::ObjectStore& store_;
  const int64_t marks_from_ms_;
  const int64_t data_from_ms_;  // K3
  Catalog catalog_;
  std::map<std::string, StreamOffset> needed_from_;  // by history
  absl::Status status_;
  uint64_t removed_ = 0;
};

}  // namespace

absl::StatusOr<uint64_t> RemoveExpired(store::ObjectStore& store, RetentionWindow window) {
  CHECK(window.keep_ms > 0);
  return RetentionRun(store, window).Run();
}

}  // namespace norn::net::archive
