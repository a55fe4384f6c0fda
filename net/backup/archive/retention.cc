#include "net/backup/archive/retention.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>

#include "net/backup/archive/restore_plan.h"

namespace norn::net::archive {
namespace {

constexpr int64_t kRetentionGraceMaxMs = int64_t{3600} * 1000;
constexpr int64_t kNeverExpiresMs = -1;
constexpr StreamOffset kEveryBase = -1;  // as an offset from which all is needed
constexpr size_t kRemovedAtOnce = 2048;
constexpr size_t kFailedRemovalsMax = 256;

// What is to stay of one history. Times are by its own clock.
struct HistoryWindow {
  int64_t now_ms = 0;  // K5
  int64_t marks_from_ms = kNeverExpiresMs;
  int64_t data_from_ms = kNeverExpiresMs;  // K3
  StreamOffset marks_from_offset =
      kEndOfStream;  // a mark beyond it is recent, whatever its time says
  StreamOffset needed_from = kEndOfStream;
  bool keeps_record = false;
};

class RetentionRun {
 public:
  RetentionRun(store::ObjectStore& store, const RetentionRequest& request, RetentionState& state)
      : store_(store), request_(request), state_(state) {}

  RetentionResult Expire() {
    if (!Succeeds(Load())) return result_;
    std::erase_if(state_.is_whole, [](const auto& base) { return base.second; });
    own_ = owners_->Of(request_.history);
    if (own_ == nullptr) return result_;
    for (const Owner& owner : owners_->all()) {
      if (std::ranges::any_of(owner.histories, &ArchivedHistory::has_later_format)) continue;
      if ((&owner == own_ || HasStopped(owner)) && KeepLatest(owner)) SetWindows(owner);  // K6
    }
    // A shard may have been replaced after an outage that was longer than the window.
    if (const int64_t from_ms = windows_[request_.history].data_from_ms; from_ms > 0) {
      if (!Succeeds(catalog_.LoadLogs(store_, from_ms))) return result_;
      const absl::Status kept = KeepPlan(*own_, from_ms);
      if (!absl::IsUnauthenticated(kept) && !Succeeds(kept)) return result_;
    }
    Sweep();
    RemoveUnrecorded();
    std::vector<std::string>& paths = result_.outliving;
    const auto is_own = [this](const std::string& path) { return OwnerOfPath(path) == own_; };
    result_.own_outliving =
        static_cast<size_t>(std::partition(paths.begin(), paths.end(), is_own) - paths.begin());
    return result_;
  }

  RetentionResult Forget(const std::string& name) {
    if (!Succeeds(Load())) return result_;
    forgotten_ = owners_->Named(name);
    if (forgotten_ == nullptr) return {absl::NotFoundError("the archive has no owner " + name)};
    if (std::ranges::any_of(forgotten_->histories, &ArchivedHistory::has_later_format))
      return {absl::UnimplementedError("a later version of norn has written that owner's data")};
    for (const ArchivedHistory* history : forgotten_->histories) {
      windows_[history->name.id] = {.marks_from_ms = kEndOfTimeMs, .data_from_ms = kEndOfTimeMs};
    }
    Sweep();
    return result_;
  }

 private:
  using MarkPoints = std::vector<RetentionState::MarkPoint>;

  bool Succeeds(const absl::Status& status) {
    result_.status.Update(status);
    return status.ok();
  }

  template <typename T>
  static absl::Status Take(absl::StatusOr<T> from, T* to) {
    if (!from.ok()) return from.status();
    *to = *std::move(from);
    return absl::OkStatus();
  }

  // Marks and settings are listed first: the catalog then has all that they refer to.
  absl::Status Load() {
    absl::Status status = Take(ListMarks(store_), &marks_);
    if (status.ok()) status = Take(ListSettings(store_), &settings_);
    if (status.ok()) status = Take(Catalog::LoadHeads(store_), &catalog_);
    if (status.ok()) status = catalog_.LoadLogs(store_);
    if (!status.ok()) return status;
    owners_ = std::make_unique<Owners>(catalog_);
    auto before = std::exchange(state_.sightings, {});
    for (const auto* histories : {&catalog_.histories(), &catalog_.unrecorded()}) {
      for (const auto& [id, history] : *histories) {
        const bool is_silent = before[id].segments == history.segments;
        state_.sightings[id] = {history.segments, is_silent ? before[id].since : request_.now};
      }
    }
    return ReadMarks();
  }

  absl::Status ReadMarks() {
    auto before = std::exchange(state_.marks, {});
    std::vector<const MarkName*> unread;
    for (const MarkName& mark : marks_) {
      if (!state_.marks.insert(before.extract(mark.Path())).inserted) unread.push_back(&mark);
    }
    return store_.ForEach(unread.size(), [&](size_t i) {
      const absl::StatusOr<std::vector<ShardPosition>> shards = ReadMark(store_, *unread[i]);
      if (!shards.ok() && !IsUnreadable(shards.status())) return shards.status();
      MarkPoints& points = state_.marks[unread[i]->Path()];
      for (const ShardPosition& shard : shards.value_or(std::vector<ShardPosition>())) {
        points.push_back({&*state_.history_ids.insert(shard.history).first, shard.offset});
      }
      return absl::OkStatus();
    });
  }

  const Owner* OwnerOfPath(std::string_view path) const {
    const std::string_view name = path.substr(path.find('/') + 1);
    if (const std::optional<SettingsName> settings = SettingsName::Parse(name))
      return owners_->Of(*settings);
    return owners_->Of(std::string(name.substr(0, name.find_first_of("./"))));
  }

  // ---- ages ----

  int64_t SilentMs(const std::string& id) {
    return (request_.now - state_.sightings[id].since).millis();
  }

  bool HasStopped(const Owner& owner) {
    return std::ranges::all_of(owner.histories, [this](const ArchivedHistory* history) {
      const std::string& id = history->name.id;
      if (SilentMs(id) <= kUsualSilenceMaxMs) return false;
      if (history->runs.empty() || !owners_->Successors(id).empty()) return true;
      const absl::StatusOr<Segment> last = ReadSegment(store_, id, history->runs.back().last);
      return last.ok() && SilentMs(id) > last->header.silence_max_ms;
    });
  }

  // Returns for how long the caller's shard has run after that time.
  int64_t RunTimeAfter(int64_t unix_ms) const {
    const ArchivedHistory* history = catalog_.Find(request_.history);
    int64_t sum_ms = 0;
    for (int64_t end_ms = request_.now_unix_ms;; end_ms = history->end_unix_ms()) {
      sum_ms += std::max<int64_t>(end_ms - std::max(unix_ms, history->begin_unix_ms()), 0);
      const Histories& before = owners_->Predecessors(history->name.id);
      if (before.empty()) return sum_ms;
      history = std::ranges::max(
          before, {}, [this](const ArchivedHistory* one) { return owners_->Rank(one->name.id); });
    }
  }

  // K5. Requires the windows of its successors.
  int64_t NowOf(const ArchivedHistory& history) {
    const std::string& id = history.name.id;
    if (id == request_.history) return request_.now_unix_ms;
    int64_t age_ms = SilentMs(id);
    if (owners_->Successors(id).empty() && age_ms > kUsualSilenceMaxMs) {
      age_ms = std::max(age_ms, RunTimeAfter(history.end_unix_ms()));
    }
    for (const ArchivedHistory* next : owners_->Successors(id)) {
      age_ms = std::max(age_ms, windows_[next->name.id].now_ms - next->begin_unix_ms());
    }
    return history.end_unix_ms() + age_ms;
  }

  void SetWindows(const Owner& owner) {
    for (const ArchivedHistory* history :
         Histories(owner.histories.rbegin(), owner.histories.rend())) {
      HistoryWindow& window = windows_[history->name.id];
      window.now_ms = NowOf(*history);
      int64_t keep_ms = &owner == own_ ? request_.legacy_keep_ms : 0;
      if (const Note* const began = history->Find(Note::Kind::kBegan)) {
        keep_ms = std::min<int64_t>(began->number, INT32_MAX) * 1000;
      }
      if (keep_ms == 0) continue;
      window.marks_from_ms = window.now_ms - keep_ms;
      window.data_from_ms = window.marks_from_ms - std::min(keep_ms / 2, kRetentionGraceMaxMs);
    }
  }

  // ---- what stays ----

  void Keep(const std::string& history, StreamOffset from) {
    StreamOffset& needed_from = windows_[history].needed_from;
    needed_from = std::min(needed_from, from);
  }

  // Without a chain, the history's first base may be on its way.
  void KeepPoint(const std::string& history, StreamOffset offset) {
    const absl::StatusOr<Chain> chain = catalog_.ChainTo(history, offset);
    if (!chain.ok()) return Keep(history, 0);
    for (const Chain::Link& link : chain->links) Keep(link.history, link.from);
  }

  // Reads it once in each run, unless it is damaged. One that cannot be read now does not count as whole.
  bool IsWhole(const BaseName& base) {
    if (state_.is_whole.contains(base.Path())) return state_.is_whole[base.Path()];
    const absl::StatusOr<BaseRecord> record = ReadBase(store_, base);
    absl::Status status = record.status();
    for (uint64_t i = 0; status.ok() && i < record->parts; ++i)
      status = GetNeeded(store_, PartPath(base.PartPrefix(), i)).status();
    if (status.ok() || absl::IsDataLoss(status)) state_.is_whole[base.Path()] = status.ok();
    return status.ok();
  }

  // No writer would replace its base, so if that is damaged, all that an older one needs stays.
  void KeepLastPoint(const std::string& id, StreamOffset offset) {
    KeepPoint(id, offset);
    const absl::StatusOr<Chain> chain = catalog_.ChainTo(id, offset);
    const ArchivedHistory* history = chain.ok() ? catalog_.Find(chain->base.history) : nullptr;
    if (history == nullptr) return;
    const bool has_older =
        history->bases.front() != chain->base || catalog_.Find(history->name.parent) != nullptr;
    if (!has_older || IsWhole(chain->base)) return;
    for (size_t left = catalog_.histories().size(); history != nullptr && left > 0; --left) {
      Keep(history->name.id, kEveryBase);
      history = catalog_.Find(history->name.parent);
    }
  }

  absl::Status KeepPlan(const Owner& owner, int64_t unix_ms) {
    const absl::StatusOr<RestorePlan> plan =
        PlanTime({store_, catalog_, *owners_, owner.histories}, unix_ms);
    if (!plan.ok()) return plan.status();
    for (const PlanPart& part : plan->parts) {
      &owner == own_ ? KeepPoint(part.history(), part.offset())
                     : KeepLastPoint(part.history(), part.offset());
    }
    return absl::OkStatus();
  }

  // K2
  bool KeepLatest(const Owner& owner) {
    if (&owner != own_ && !owner.HasData()) return true;
    for (const ArchivedHistory* history : owner.histories) {
      const std::string& id = history->name.id;
      const bool may_live = owners_->Successors(id).empty() && SilentMs(id) <= kUsualSilenceMaxMs;
      if (history->is_lost()) KeepLastPoint(id, history->end_offset());
      if (may_live) KeepPoint(id, history->end_offset());
    }
    return Succeeds(KeepPlan(owner, kEndOfTimeMs));
  }

  absl::Status KeepWindow(const ArchivedHistory& history) {
    const std::string& id = history.name.id;
    HistoryWindow& window = windows_[id];
    if (history.end_unix_ms() <= window.data_from_ms) return absl::OkStatus();
    std::optional<StreamOffset> start;
    if (history.begin_unix_ms() > window.marks_from_ms && !history.runs.empty()) {
      window.marks_from_offset = -1;
      KeepPoint(id, history.runs.front().first.start);
      return absl::OkStatus();
    }
    absl::Status status = ListSegments(store_, id, 0, [&](const SegmentName& segment) {
      if (!start && segment.unix_ms > window.data_from_ms) start = segment.start;
      if (segment.unix_ms <= window.marks_from_ms) return true;
      window.marks_from_offset = segment.end;
      return false;
    });
    KeepPoint(id, start.value_or(history.name.fork));
    return status;
  }

  // A mark that is unreadable, or has lost its history, may be of any owner.
  bool IsExpired(const MarkName& mark, const MarkPoints& points) {
    if (points.empty() || catalog_.Find(*points.front().history) == nullptr) {
      return std::ranges::all_of(catalog_.histories(),
                                 [&](const auto& entry) {
                                   return mark.unix_ms <
                                          std::max(windows_[entry.first].marks_from_ms,
                                                   entry.second.begin_unix_ms());
                                 }) &&
             own_ != nullptr && mark.unix_ms < windows_[request_.history].marks_from_ms;
    }
    const HistoryWindow& window = windows_[*points.front().history];
    return mark.unix_ms < window.marks_from_ms && points.front().offset <= window.marks_from_offset;
  }

  // ---- removal ----

  void Sweep() {
    Histories all;
    for (const auto& [id, history] : catalog_.histories()) all.push_back(&history);
    if (!Succeeds(store_.ForEach(all.size(), [&](size_t i) { return KeepWindow(*all[i]); })))
      return;
    RemoveMarks();
    RemoveBases();
    RemoveSettings();
    Succeeds(store_.ForEach(all.size(), [&](size_t i) {
      RemoveLog(*all[i]);
      return absl::OkStatus();
    }));
  }

  bool Remove(const std::string& path) {
    const bool removed = failed_removals_ < kFailedRemovalsMax && Succeeds(store_.Remove(path));
    ++(removed ? result_.removed : failed_removals_);
    return removed;
  }

  // Returns those that are left.
  std::set<std::string> RemoveAll(const std::vector<std::string>& paths) {
    std::set<std::string> left;
    Succeeds(store_.ForEach(paths.size(), [&](size_t i) {
      if (!Remove(paths[i])) left.insert(paths[i]);
      return absl::OkStatus();
    }));
    return left;
  }

  void RemoveMarks() {
    std::vector<std::string> expired;
    for (const MarkName& mark : marks_) {
      if (IsExpired(mark, state_.marks[mark.Path()])) expired.push_back(mark.Path());
    }
    const std::set<std::string> left = RemoveAll(expired);
    for (const std::string& path : expired) {
      if (!left.contains(path)) state_.marks.erase(path);
    }
    std::map<std::string_view, StreamOffset> lowest;
    for (const auto& [path, points] : state_.marks) {
      for (const RetentionState::MarkPoint& point : points) {
        StreamOffset& offset = lowest.try_emplace(*point.history, point.offset).first->second;
        offset = std::min(offset, point.offset);
      }
    }
    for (const auto& [history, offset] : lowest) KeepPoint(std::string(history), offset);
  }

  // Also for a part. An idle shard has several bases at one offset after a change of keys, or damage.
  bool IsExpired(const BaseName& base) {
    const ArchivedHistory* const history = catalog_.Find(base.history);
    const HistoryWindow& window = windows_[base.history];
    if (history == nullptr || window.data_from_ms < 0 || window.needed_from == kEveryBase)
      return false;
    if (base.offset < window.needed_from) return true;
    return std::ranges::any_of(history->bases, [&](const BaseName& later) {
      return later.offset == base.offset && later.unix_ms > base.unix_ms &&
             later.unix_ms <= window.data_from_ms;
    });
  }

  void RemoveBases() {
    std::vector<BaseName> bases;
    for (const auto& [id, history] : catalog_.histories()) {
      bases.insert(bases.end(), history.bases.begin(), history.bases.end());
    }
    std::set<std::string> kept;  // prefixes of parts
    Succeeds(store_.ForEach(bases.size(), [&](size_t i) {
      if (IsExpired(bases[i]) && Remove(bases[i].Path())) return absl::OkStatus();
      kept.insert(bases[i].PartPrefix());
      windows_[bases[i].history].keeps_record = true;
      if (HasEndedBeforeWindow(bases[i].history)) result_.outliving.push_back(bases[i].Path());
      return absl::OkStatus();
    }));
    std::vector<std::string> expired;
    const bool listed = Succeeds(store_.List(kPartDirectory, "", [&](std::string_view name) {
      const std::optional<BaseName> part = BaseName::ParsePart(name);
      if (!part) return true;
      const std::string path = std::string(kPartDirectory) + "/" + std::string(name);
      if (!kept.contains(part->PartPrefix()) && IsExpired(*part)) {
        expired.push_back(path);
      } else if (HasEndedBeforeWindow(part->history)) {
        result_.outliving.push_back(path);
      }
      return true;
    }));
    has_stray_parts_ = !RemoveAll(expired).empty() || !listed;
  }

  bool HasEndedBeforeWindow(const std::string& id) {
    const ArchivedHistory* const history = catalog_.Find(id);
    return history != nullptr && history->end_unix_ms() <= windows_[id].data_from_ms;
  }

  // The last one before the window is in force at its beginning.
  void RemoveSettings() {
    std::vector<std::string> expired;
    for (const Owner& owner : owners_->all()) {
      const auto history_of = [&](const SettingsName& name) {
        if (!name.history.empty()) return name.history;
        return (*std::find_if(owner.histories.rbegin(), owner.histories.rend(),
                              std::mem_fn(&ArchivedHistory::is_legacy)))
            ->name.id;
      };
      const auto is_old = [&](const SettingsName& name) {
        return name.unix_ms <= windows_[history_of(name)].data_from_ms;
      };
      const std::vector<SettingsName> names = owners_->SettingsOf(owner, settings_);
      for (size_t i = 0; i < names.size(); ++i) {
        if (&owner == forgotten_ ||
            (i + 1 < names.size() && is_old(names[i]) && is_old(names[i + 1]))) {
          expired.push_back(names[i].Path());
          continue;
        }
        windows_[history_of(names[i])].keeps_record = true;
        if (is_old(names[i])) result_.outliving.push_back(names[i].Path());
      }
    }
    for (const SettingsName& name : settings_) {
      const bool is_old = name.unix_ms <= windows_[request_.history].data_from_ms;
      if (is_old && owners_->Of(name) == nullptr) expired.push_back(name.Path());
    }
    RemoveAll(expired);
  }

  // Without its notes, an earlier history whose clock was ahead would seem to be the latest. That also holds if the clock was
  // still ahead during this history, which then links the earlier one to those that follow.
  bool OrdersWrongClock(const ArchivedHistory& history) const {
    const Owner* const owner = owners_->Of(history.name.id);
    const auto end = owner == forgotten_ ? owner->histories.begin()
                                         : std::ranges::find(owner->histories, &history);
    int64_t end_ms = history.end_unix_ms();
    for (const ArchivedHistory* later : Histories(end, owner->histories.end())) {
      if (later->Value(Note::Kind::kShard) == history.Value(Note::Kind::kShard))
        end_ms = std::min(end_ms, later->end_unix_ms());
    }
    return std::any_of(owner->histories.begin(), end, [&](const ArchivedHistory* earlier) {
      return !earlier->runs.empty() && earlier->end_unix_ms() > end_ms + kClockAllowanceMs &&
             !owners_->Successors(earlier->name.id).empty() &&
             earlier->Value(Note::Kind::kShard) == history.Value(Note::Kind::kShard);
    });
  }

  void RemoveLog(const ArchivedHistory& history) {
    const std::string& id = history.name.id;
    HistoryWindow& window = windows_[id];
    const auto note_kept = [&](int64_t unix_ms) {
      window.keeps_record = true;
      if (owners_->Of(id) != own_) return;
      result_.oldest_segment_age_ms =
          std::max(result_.oldest_segment_age_ms, window.now_ms - unix_ms);
    };
    if (history.begin_unix_ms() > window.data_from_ms) return note_kept(history.begin_unix_ms());
    std::vector<std::string> expired;
    int64_t expired_from_ms = 0;
    const auto flush = [&] {
      if (!RemoveAll(std::exchange(expired, {})).empty()) note_kept(expired_from_ms);
    };
    const bool listed = Succeeds(ListSegments(store_, id, 0, [&](const SegmentName& segment) {
      const bool is_old = segment.unix_ms <= window.data_from_ms;
      const bool only_shows_life =
          segment.start == segment.end && segment.sequence + 1 < history.segments &&
          std::ranges::find(history.landmarks, segment) == history.landmarks.end();
      if (is_old && (segment.end < window.needed_from || only_shows_life)) {
        if (expired.empty()) expired_from_ms = segment.unix_ms;
        expired.push_back(segment.Path(id));
        if (expired.size() == kRemovedAtOnce) flush();
        return true;
      }
      note_kept(segment.unix_ms);
      // The others go with their base, which a live history replaces.
      const bool stays = HasEndedBeforeWindow(id) || segment.end == window.needed_from;
      if (is_old && stays) result_.outliving.push_back(segment.Path(id));
      return is_old;
    }));
    flush();
    if (!listed || OrdersWrongClock(history) || has_stray_parts_ || window.keeps_record ||
        window.needed_from != kEndOfStream) {
      result_.outliving.push_back(history.name.Path());
    } else if (Remove(history.name.Path())) {
      RemoveNotes(history);
    }
  }

  void RemoveNotes(const ArchivedHistory& history) {
    std::vector<std::string> paths;
    paths.reserve(history.notes.size());
    for (const Note& note : history.notes) paths.push_back(note.Path());
    RemoveAll(paths);
  }

  // A writer has failed between its notes and its record.
  void RemoveUnrecorded() {
    for (const auto& [id, history] : catalog_.unrecorded()) {
      if (SilentMs(id) <= kRetentionGraceMaxMs || !history.bases.empty()) continue;
      bool has_log = false;
      const absl::Status listed = ListSegments(store_, id, 0, [&](const SegmentName&) {
        has_log = true;
        return false;
      });
      if (Succeeds(listed) && !has_log) RemoveNotes(history);
    }
  }

  store::ObjectStore& store_;
  const RetentionRequest& request_;
  RetentionState& state_;
  std::vector<MarkName> marks_;
  std::vector<SettingsName> settings_;
  Catalog catalog_;
  std::unique_ptr<Owners> owners_;
  const Owner* own_ = nullptr;
  const Owner* forgotten_ = nullptr;
  std::map<std::string, HistoryWindow> windows_;  // by history
  bool has_stray_parts_ = false;  // only their history's record lets a later run find them
  uint64_t failed_removals_ = 0;
  RetentionResult result_;
};

}  // namespace

RetentionResult RemoveExpired(store::ObjectStore& store, const RetentionRequest& request,
                              RetentionState* state) {
  return RetentionRun(store, request, *state).Expire();
}

RetentionResult ForgetOwner(store::ObjectStore& store, const std::string& name) {
  RetentionState state;
  return RetentionRun(store, {}, state).Forget(name);
}

absl::Status Reseal(SealedStore& store, const RetentionResult& run, RetentionState* state) {
  const absl::StatusOr<std::vector<std::string>> keys = store.KeyIds();
  if (!keys.ok()) return keys.status();
  if (std::exchange(state->key_ids, *keys) != *keys) {
    std::erase_if(state->marks, [](const auto& mark) { return mark.second.empty(); });
    state->resealed.clear();
  }
  state->own_keys.insert(keys->front());
  if (keys->size() < 2) return absl::OkStatus();
  const std::set<std::string> known = std::exchange(state->resealed, {});
  const std::vector<std::string>& paths = run.outliving;
  std::vector<std::string> stale;
  absl::Status status = store.ForEach(paths.size(), [&](size_t i) {
    const absl::StatusOr<std::string> key =
        known.contains(paths[i]) ? keys->front() : store.KeyOf(paths[i]);
    if (!key.ok()) return IsUnreadable(key.status()) ? absl::OkStatus() : key.status();
    if (i < run.own_outliving) state->own_keys.insert(*key);
    if (*key == keys->front()) {
      state->resealed.insert(paths[i]);
    } else if (std::ranges::count(*keys, *key) > 0 && state->own_keys.contains(*key)) {
      stale.push_back(paths[i]);
    }
    return absl::OkStatus();
  });
  for (size_t i = 0; i < stale.size() && status.ok(); ++i) {
    const absl::StatusOr<std::string> bytes = GetNeeded(store, stale[i]);
    if (!IsUnreadable(bytes.status()))
      status = bytes.ok() ? store.Put(stale[i], *bytes) : bytes.status();
  }
  return status;
}

}  // namespace norn::net::archive
