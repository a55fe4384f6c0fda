// A client writes a chain of keys, each after the last is acknowledged and on the next tag, while backups are taken. Each backup is
// restored into a single server. That must have the beginning of the chain without a gap, and all writes that were acknowledged before.
//
// After all has healed, one more backup must restore every key, library and index of the cluster, and its shared users.

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/status.h"
#include "net/backup/tool/restore.h"
#include "net/backup/tool/take.h"
#include "scenarios/testbed/workloads/concurrent/dataset.h"
#include "scenarios/testbed/workloads/concurrent/list_writes.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/reference/loss_window.h"
#include "scenarios/testbed/workloads/reference/reference_server.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kChainKeys = 24;
constexpr size_t kChainKeysBefore = 2;
constexpr Duration kBackupPause = Duration::Millis(250);
constexpr Duration kBackupPatience = Duration::Millis(500);
constexpr int kChainTriesMax = 20;

bool TakesBackups(const Site& site) { return site.is_cluster() && !site.settings().tls; }

absl::Status TakeClusterBackup(Site& site, const std::string& folder) {
  const net::backup::Access access = AccessToNode(site, site.DrawNode(), kBackupPatience);
  return net::backup::TakeBackup(site.env(), access, folder, [](const std::string&) {});
}

void RestoreIntoReference(Site& site, ReferenceServer& target, const std::string& folder,
                          const net::backup::RestoreOptions& options = {}) {
  target.Ask({{"FLUSHALL"}, {"FUNCTION", "FLUSH"}, {"SELECT", "0"}});
  const absl::Status restored = net::backup::RestoreBackup(
      site.env(), AccessToAddress(site, target.address()), folder, [](const std::string&) {},
      options);
  site.Judge(CheckId::kRepliesTrue, restored.ok() ? ""
                                                  : fmt::format("backup: {} cannot be restored: {}",
                                                                folder, MessageOf(restored)));
}

class BackupRound {
 public:
  BackupRound(Stage& stage, TagClient& tag_client, ReferenceServer& target, int round)
      : stage_(stage), site_(stage.site), tag_client_(tag_client), target_(target), round_(round) {}

  void Run() {
    if (!WriteChain(0, kChainKeysBefore)) return;
    const Instant began = site_.Now();
    absl::Status taken;
    site_.Together(2, [&](size_t part) {
      if (part == 0) taken = TakeClusterBackup(site_, Folder());
      if (part == 1) site_.Sleep(Duration::Micros(site_.prng().Between(0, 3000)));
      if (part == 1) WriteChain(kChainKeysBefore, kChainKeys);
    });
    stage_.Tell(fmt::format("{}: {}", Folder(), taken.ok() ? "taken" : MessageOf(taken)));
    if (stage_.steps_begun == 0 && stage_.fleet == nullptr && !taken.ok()) {
      site_.Judge(CheckId::kRepliesTrue, fmt::format("backup: {}", MessageOf(taken)));
    }
    if (taken.ok() && !stage_.CannotHeal()) {
      RestoreIntoReference(site_, target_, Folder());
      site_.Judge(CheckId::kRepliesTrue, WhatIsWrongWithChain());
      CheckLists(began);
    }
    for (size_t i = 0; i < kChainKeys; ++i) tag_client_.Try(i % kScriptTags, {{"DEL", KeyOf(i)}});
  }

 private:
  std::string Folder() const { return fmt::format("backup-{}", round_); }
  std::string KeyOf(size_t i) const {
    return fmt::format("{}chain:{}:{}", stage_.tags[i % kScriptTags], round_, i);
  }

  bool WriteChain(size_t from, size_t to) {
    for (size_t i = from; i < to; ++i) {
      LossWindow window(stage_, i % kScriptTags);
      int tries = 1;
      while (!tag_client_.Try(i % kScriptTags, {{"SET", KeyOf(i), std::to_string(i)}}).ok()) {
        if (++tries > kChainTriesMax || stage_.calm) return false;
      }
      window.EndWrites();
      written_.push_back(window);
    }
    return true;
  }

  std::string WhatIsWrongWithChain() {
    Words read = {"MGET"};
    for (size_t i = 0; i < kChainKeys; ++i) read.push_back(KeyOf(i));
    const std::vector<Reply> values = target_.AskOne(read).elements;
    size_t due = kChainKeys;
    while (due > kChainKeysBefore && values.at(due - 1).IsNull()) --due;
    for (size_t i = 0; i < due; ++i) {
      if (values[i].text == std::to_string(i)) continue;
      if (i < written_.size() && written_[i].MayHaveLostWrites()) continue;
      return fmt::format("backup: {} lacks the value of {}, which was written before", Folder(),
                         KeyOf(i));
    }
    return "";
  }

  // A backup is a read of all lists.
  void CheckLists(Instant began) {
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      const Reply list = target_.AskOne({"LRANGE", stage_.ListOf(tag), "0", "-1"});
      stage_.lists.ReadAtEndpoint(tag, ListRecorder::Source::kPrimary, NumbersOf(list), began,
                                  fmt::format("backup: in {}, ", Folder()));
    }
  }

  Stage& stage_;
  Site& site_;
  TagClient& tag_client_;
  ReferenceServer& target_;
  const int round_;
  std::vector<LossWindow> written_;  // by the number of the key
};

}  // namespace

void WatchBackups(Stage& stage) {
  if (!TakesBackups(stage.site)) return;
  ReferenceServer target(stage.site);
  TagClient tag_client(stage.site, Duration::Seconds(1));
  for (int round = 0; !stage.calm; ++round) {
    BackupRound(stage, tag_client, target, round).Run();
    stage.site.Sleep(kBackupPause);
  }
}

void CheckFinalBackup(Stage& stage) {
  Site& site = stage.site;
  if (!TakesBackups(site)) return;
  std::string folder;
  std::optional<Dataset> before;
  std::optional<Dataset> after;
  int attempts = 0;
  site.Await(CheckId::kRepliesTrue, kRecoveredWithin, [&]() -> std::string {
    folder = fmt::format("final-backup-{}", attempts++);
    before = ReadClusterDataset(site);
    const absl::Status taken = TakeClusterBackup(site, folder);
    if (!taken.ok()) return fmt::format("backup: {}", MessageOf(taken));
    after = ReadClusterDataset(site);
    return before && after ? "" : "backup: a primary does not show its keys";
  });
  // Only an endpoint sets this user, so it is a shared one.
  const Words get_user = {"ACL", "GETUSER", std::string(kSharedUserName)};
  const Answer user =
      Caller(site, kOrderTimeout).Ask(site.PresentNodes().at(0), Commands{get_user});
  const bool has_user = user.ok() && !user.replies[0].IsNull();
  ReferenceServer target(site);
  RestoreIntoReference(site, target, folder, {.with_settings = has_user});
  site.Judge(CheckId::kRepliesTrue,
             WhatIsNotRestored(*before, ReadReferenceDataset(site, target), *after));
  if (!has_user) return;
  site.Judge(CheckId::kRepliesTrue, FlatText(target.AskOne(get_user)) == FlatText(user.replies[0])
                                        ? ""
                                        : fmt::format("backup: {} lacks a shared user", folder));
}

}  // namespace norn::scenarios::workloads
