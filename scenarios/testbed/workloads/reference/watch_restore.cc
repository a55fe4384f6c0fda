// The backup of a single server, with keys of all types, a library and an index, is restored into the cluster at the start of the run.
// The tool follows failovers, so it may fail only if keys were lost or no node answered. After success the cluster has all of it.

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/status.h"
#include "engine/families/drawn/random_commands.h"
#include "net/backup/tool/restore.h"
#include "net/backup/tool/take.h"
#include "scenarios/testbed/workloads/concurrent/dataset.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/reference/loss_window.h"
#include "scenarios/testbed/workloads/reference/reference_server.h"

namespace norn::scenarios::workloads {
namespace {

constexpr int kSourceWritesOfTag = 25;
constexpr Duration kRestorePatience = Duration::Seconds(5);
// Less than an outage.
constexpr Duration kClientsHeldMax = Duration::Seconds(1);
constexpr std::string_view kRestoredFolder = "restored";

bool Restores(const Site& site) {
  return site.is_cluster() && !site.settings().tls && !site.scenario().fleet.enabled();
}

std::string RestoredPrefix(const Stage& stage, size_t tag) { return stage.tags[tag] + "restored:"; }

void FillSource(Stage& stage, ReferenceServer& source) {
  Commands commands = {
      {"FUNCTION", "LOAD",
       "#!lua name=restored\nredis.register_function('restored', function() return 1 end)"},
      Args("FT.CREATE restored ON HASH PREFIX 1 {} SCHEMA f1 TAG", RestoredPrefix(stage, 0))};
  for (size_t tag = 0; tag < kScriptTags; ++tag) {
    RandomCommands writes({.prefix = RestoredPrefix(stage, tag),
                           .only_writes = true,
                           .modules = true,
                           .short_lives = false,
                           .without = kByClock},
                          stage.site.prng().Fork());
    commands.push_back({"SET", RestoredPrefix(stage, tag), "first"});
    for (int i = 0; i < kSourceWritesOfTag; ++i) commands.push_back(writes.Next());
  }
  // The cluster may have no other database.
  commands.insert(commands.end(), {{"SELECT", "1"}, {"FLUSHDB"}, {"SELECT", "0"}});
  source.Ask(commands);
}

// The writes of one restore.
class RestoredWrites {
 public:
  explicit RestoredWrites(Stage& stage) : stage_(stage), of_all_(stage) {
    for (size_t tag = 0; tag < kScriptTags; ++tag) of_tag_.emplace_back(stage, tag);
  }

  void End() {
    for (LossWindow& window : of_tag_) window.EndWrites();
  }
  bool MayHaveLostAny() const { return of_all_.MayHaveLostWrites(); }
  // `name`: of an entry of a Dataset. The library and the index belong to no tag.
  bool MayHaveLost(const std::string& name) const {
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      if (name.find(stage_.tags[tag]) != std::string::npos) return of_tag_[tag].MayHaveLostWrites();
    }
    return MayHaveLostAny();
  }

 private:
  const Stage& stage_;
  const LossWindow of_all_;
  std::vector<LossWindow> of_tag_;
};

std::string WhatTheClusterLacks(Stage& stage, const Dataset& expected,
                                const RestoredWrites& writes) {
  const std::optional<Dataset> got = ReadClusterDataset(stage.site);
  if (!got) return "restore: a primary does not show its keys";
  const bool evicts_volatile = stage.site.Option("maxmemory-policy", "").starts_with("volatile-");
  for (const auto& [name, value] : expected) {
    if (MayFlushLibraries(stage.site) && name.starts_with("library ")) continue;
    const auto found = got->find(name);
    // Only the digest is compared, since MIGRATE shifts an expiry by the time that it takes.
    if (found != got->end() && found->second.starts_with(value.substr(0, value.find(' '))))
      continue;
    const bool may_be_evicted = evicts_volatile && !value.empty() && !value.ends_with("expires -1");
    if ((found == got->end() && may_be_evicted) || writes.MayHaveLost(name)) continue;
    return fmt::format("restore: it succeeded, and the cluster {} the {}",
                       found == got->end() ? "lacks" : "has another value for", name);
  }
  return "";
}

}  // namespace

void WatchRestore(Stage& stage) {
  Site& site = stage.site;
  if (!Restores(site)) return;
  ReferenceServer source(site);
  FillSource(stage, source);
  const std::string folder(kRestoredFolder);
  const auto tell = [&stage](const std::string& line) { stage.Tell("restore: " + line); };
  absl::Status status =
      net::backup::TakeBackup(site.env(), AccessToAddress(site, source.address()), folder, tell);
  if (!status.ok()) site.Abort(CheckId::kRepliesTrue, fmt::format("backup: {}", MessageOf(status)));
  RestoredWrites writes(stage);
  const Instant began = site.Now();
  status =
      net::backup::RestoreBackup(site.env(), AccessToNode(site, 0, kRestorePatience), folder, tell);
  writes.End();
  if (!status.ok()) {
    tell(std::string(MessageOf(status)));
    const bool met_clients = site.Now() - began >= kClientsHeldMax / 2 &&
                             MessageOf(status).starts_with("the target has");
    // A node that dies before its first reply cannot be told from a port of another kind.
    const bool met_silence = MessageOf(status).find(" does not answer. ") != std::string::npos;
    const bool has_cause = absl::IsUnavailable(status) || met_clients || met_silence ||
                           (absl::IsDataLoss(status) && writes.MayHaveLostAny());
    if (has_cause && !stage.only_planned) return;
    return site.Judge(CheckId::kRepliesTrue, fmt::format("restore: {}", MessageOf(status)));
  }
  if (!AwaitHealing(stage)) return;
  const Dataset expected = ReadReferenceDataset(site, source);
  site.Await(CheckId::kRepliesTrue, kRecoveredWithin,
             [&] { return WhatTheClusterLacks(stage, expected, writes); });
}

void AwaitRestoredKeys(Stage& stage) {
  Site& site = stage.site;
  if (!Restores(site)) return;
  const auto has_first_key = [&](size_t node) {
    return site.host(node).Peek(0, RestoredPrefix(stage, 0)).value_or(KeyState()).digest != 0;
  };
  const Instant until = site.Now() + kClientsHeldMax;
  while (site.Now() < until && std::ranges::none_of(site.PresentNodes(), has_first_key)) {
    site.Sleep(Duration::Millis(5));
  }
}

}  // namespace norn::scenarios::workloads
