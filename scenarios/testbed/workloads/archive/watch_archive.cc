// A client adds numbers to one set for each hash tag, each after the last is acknowledged and on the next tag, and makes marks. The marks
// are restored into a single server, from a copy of the store as it is at one instant: at once, and again when they are the oldest.

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/config/table.h"
#include "net/backup/archive/catalog.h"
#include "net/backup/archive/sealed_store.h"
#include "net/wire/utc_time.h"
#include "scenarios/testbed/spec/fault_set.h"
#include "scenarios/testbed/workloads/archive/archive_restorer.h"
#include "scenarios/testbed/workloads/concurrent/dataset.h"
#include "scenarios/testbed/workloads/concurrent/list_writes.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/reference/loss_window.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kNumbersInRound = 24;
constexpr size_t kNumbersBeforeMark = 2;
constexpr int kAddTriesMax = 20;
constexpr Duration kArchiveRoundPause = Duration::Millis(150);
constexpr Duration kArchiveSurelyKept = Duration::Seconds(1);  // well below archive-keep
constexpr Duration kMarkRefusedWithin = Duration::Seconds(8);
constexpr Duration kArchiveClockSpread = Duration::Millis(20);
constexpr Duration kArchiveIdleWrites = Duration::Millis(300);

using ArchivedNumbers = std::set<size_t>;

class ArchiveWatcher {
 public:
  explicit ArchiveWatcher(Stage& stage)
      : stage_(stage),
        site_(stage.site),
        s3_(StartSimulatedS3(site_)),
        restorer_(site_),
        tag_client_(site_, Duration::Seconds(1)),
        caller_(site_, kOrderTimeout) {}

  void Run() {
    for (size_t round = 0; !stage_.calm && !stage_.CannotHeal(); ++round) {
      MarkDuringWrites(round);
      MarkAtRest(round);
      if (round % 2 == 1) RestoreToTime();
      CheckOldest();
      // Writes without a mark behind them are those that a failover leaves to the next primary.
      for (const Instant until = site_.Now() + kArchiveIdleWrites; site_.Now() < until;) {
        Add(next_++);
        site_.Sleep(kArchiveRoundPause / 10);
      }
    }
    s3_->EndTrouble();
  }

 private:
  std::string SetOf(size_t tag) const { return stage_.tags[tag] + "archived"; }

  net::archive::SealedStore CopyOfStore() { return CopyOfBucket(site_, *s3_); }

  bool Add(size_t number) {
    const size_t tag = number % kScriptTags;
    LossWindow window(stage_, tag);
    for (int tries = 0; tries < kAddTriesMax && !stage_.calm; ++tries) {
      if (!tag_client_.Try(tag, {{"SADD", SetOf(tag), std::to_string(number)}}).ok()) continue;
      window.EndWrites();
      added_.emplace(number, window);
      return true;
    }
    return false;
  }

  bool Mark(const std::string& name) {
    const Answer answer = caller_.Ask(site_.DrawNode(), Commands{{"ARCHIVE", "MARK", name}});
    stage_.Tell(fmt::format("mark {}: {}", name, answer.text()));
    return answer.ok();
  }

  std::optional<ArchivedNumbers> ReadCluster() {
    ArchivedNumbers numbers;
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      const Answer answer = tag_client_.ReadAtPrimary(tag, {"SMEMBERS", SetOf(tag)});
      if (!answer.ok()) return std::nullopt;
      for (const size_t number : NumbersOf(answer.replies.back())) numbers.insert(number);
    }
    return numbers;
  }

  // Returns nullopt if retention has removed the mark, or an action has voided all guarantees.
  std::optional<ArchivedNumbers> Restored(net::archive::SealedStore& store, const std::string& at) {
    const std::vector<net::archive::MarkName> marks = net::archive::ListMarks(store).value();
    const bool is_gone = net::archive::IsMarkLabel(at) &&
                         std::ranges::count(marks, at, &net::archive::MarkName::label) == 0;
    if (is_gone || stage_.CannotHeal()) return std::nullopt;
    restorer_.Restore(store, {.at = at, .restart = net::backup::ArchiveMoment::Restart::kAfter});
    ArchivedNumbers numbers;
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      const Reply set = restorer_.target().AskOne({"SMEMBERS", SetOf(tag)});
      for (const size_t number : NumbersOf(set)) numbers.insert(number);
    }
    return numbers;
  }

  void Expect(net::archive::SealedStore& store, const std::string& at,
              const ArchivedNumbers& shown) {
    const std::optional<ArchivedNumbers> restored = Restored(store, at);
    if (!restored) return;
    std::vector<size_t> differing;
    std::ranges::set_symmetric_difference(*restored, shown, std::back_inserter(differing));
    site_.Judge(CheckId::kRepliesTrue,
                differing.empty()
                    ? ""
                    : fmt::format("archive: {} {} the number {}, unlike the cluster then", at,
                                  shown.contains(differing[0]) ? "lacks" : "has", differing[0]));
  }

  void MarkDuringWrites(size_t round) {
    added_.clear();
    const size_t first = std::exchange(next_, next_ + kNumbersInRound);
    const size_t end = next_;
    size_t added = first;
    while (added < first + kNumbersBeforeMark) {
      if (!Add(added++)) return;
    }
    const std::string name = fmt::format("moving{}", round);
    bool marked = false;
    site_.Together(2, [&](size_t part) {
      if (part == 0) marked = Mark(name);
      if (part == 0) return;
      site_.Sleep(Duration::Micros(site_.prng().Between(0, 3000)));
      while (added < end && Add(added)) ++added;
    });
    net::archive::SealedStore store = CopyOfStore();
    const std::optional<ArchivedNumbers> restored = marked ? Restored(store, name) : std::nullopt;
    if (!restored) return;
    const size_t due =
        std::max(first + kNumbersBeforeMark, restored->empty() ? 0 : *restored->rbegin());
    for (const auto& [number, window] : added_) {
      const bool is_lacking =
          number < due && !restored->contains(number) && !window.MayHaveLostWrites();
      site_.Judge(
          CheckId::kRepliesTrue,
          is_lacking
              ? fmt::format("archive: {} lacks the number {}, which was added before", name, number)
              : "");
    }
  }

  void MarkAtRest(size_t round) {
    const LossWindow window(stage_);
    const std::string name = fmt::format("still{}", round);
    const std::optional<ArchivedNumbers> before = ReadCluster();
    const Instant began = site_.Now();
    if (!before || !Mark(name)) return;
    net::archive::SealedStore store = CopyOfStore();
    const bool is_known = ReadCluster() == before && !window.OwnersChanged() &&
                          !window.MayHaveLostWrites() && !window.MayHaveHadTwoWriters();
    if (!is_known) return;
    shown_[name] = *before;
    // Only the clocks tell which history is the latest.
    if (!stage_.allowances.ForAnyShard(cost::kPromise | cost::kOverrules | cost::kMending, began))
      Expect(store, "latest", *before);
    if (!Restored(store, name)) {
      const bool may_be_gone =
          site_.Now() - began > kArchiveSurelyKept ||
          stage_.allowances.ForAnyShard(cost::kPromise | cost::kRuin | cost::kCorrupt, began);
      site_.Judge(CheckId::kRepliesTrue,
                  may_be_gone ? "" : fmt::format("archive: the mark {} is not in the store", name));
      return;
    }
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      const Reply list = restorer_.target().AskOne({"LRANGE", stage_.ListOf(tag), "0", "-1"});
      stage_.lists.ReadAtEndpoint(tag, ListRecorder::Source::kPrimary, NumbersOf(list), began,
                                  fmt::format("archive: in {}, ", name));
    }
    Expect(store, name, *before);
  }

  // Returns the earliest and the latest of the nodes' clocks.
  std::pair<int64_t, int64_t> ClocksMs() const {
    std::set<int64_t> clocks;
    for (const size_t node : site_.PresentNodes())
      clocks.insert(site_.host(node).node()->clock().Wall().unix_ms());
    return {*clocks.begin(), *clocks.rbegin()};
  }

  // The first mark makes every shard take a sample before that time, and the second has the later writes uploaded.
  void RestoreToTime() {
    const LossWindow window(stage_);
    const Instant began = site_.Now();
    const std::optional<ArchivedNumbers> before = ReadCluster();
    if (!before || !Mark("earlier")) return;
    const int64_t unix_ms = ClocksMs().second + 1;
    site_.Sleep(kArchiveClockSpread);
    if (ReadCluster() != before || ClocksMs().first <= unix_ms) return;
    if (!Add(next_++) || !Mark("later")) return;
    net::archive::SealedStore store = CopyOfStore();
    bool is_known =
        site_.Now() - began < kArchiveSurelyKept && !window.OwnersChanged() &&
        !window.MayHaveLostWrites() && !window.MayHaveHadTwoWriters() &&
        !stage_.allowances.ForAnyShard(cost::kPromise | cost::kOverrules | cost::kMending, began);
    // A history follows a step of its clock only after an upload.
    for (size_t kind = 0; kind < faults::kFaultKinds; ++kind) {
      is_known &= !HasKind(kClockFaults, static_cast<faults::FaultKind>(kind)) ||
                  site_.fault_counts()[kind].fired == 0;
    }
    if (is_known) Expect(store, net::IsoTime(unix_ms), *before);
  }

  void CheckOldest() {
    net::archive::SealedStore store = CopyOfStore();
    const std::vector<net::archive::MarkName> marks = net::archive::ListMarks(store).value();
    if (marks.empty()) return;
    Restored(store, net::IsoTime(marks.front().unix_ms));
    const auto known = std::ranges::find_if(
        marks, [this](const auto& mark) { return shown_.contains(mark.label); });
    if (known != marks.end()) Expect(store, known->label, shown_[known->label]);
  }

  Stage& stage_;
  Site& site_;
  const std::shared_ptr<SimulatedS3> s3_;
  ArchiveRestorer restorer_;
  TagClient tag_client_;
  Caller caller_;
  size_t next_ = 0;
  std::map<size_t, LossWindow> added_;            // the acknowledged numbers of this round
  std::map<std::string, ArchivedNumbers> shown_;  // by the name of a mark
};

bool HasSimulatedArchive(const Site& site) {
  return site.is_cluster() && !site.settings().tls && !site.Option("archive-url", "").empty();
}

}  // namespace

void WatchArchive(Stage& stage) {
  if (HasSimulatedArchive(stage.site)) ArchiveWatcher(stage).Run();
}

void CheckFinalArchive(Stage& stage) {
  Site& site = stage.site;
  if (!HasSimulatedArchive(site)) return;
  config::Options options = config::Defaults();
  options.s3_endpoint = site.Option("s3-endpoint", "");
  options.s3_access_key = kS3OperatorKey;
  options.s3_secret_key = kS3Secret;
  const auto store = net::archive::SealedStore::Open(site.env(), site.Option("archive-url", ""),
                                                     options, kOrderTimeout);
  ArchiveRestorer restorer(site);
  std::optional<Dataset> before;
  std::optional<Dataset> after;
  site.Await(CheckId::kRepliesTrue, kRecoveredWithin, [&]() -> std::string {
    before = ReadClusterDataset(site);
    const Answer marked =
        Caller(site, kMarkRefusedWithin).Ask(site.DrawNode(), "ARCHIVE MARK final");
    if (!marked.ok()) return "archive: no mark: " + marked.text();
    restorer.Restore(*store, {.at = "final"});
    after = ReadClusterDataset(site);
    return before && after ? "" : "archive: a primary does not show its keys";
  });
  const std::string wrong =
      WhatIsNotRestored(*before, ReadReferenceDataset(site, restorer.target()), *after);
  site.Judge(CheckId::kRepliesTrue, wrong.empty() ? "" : "archive: as a " + wrong);
}

}  // namespace norn::scenarios::workloads
