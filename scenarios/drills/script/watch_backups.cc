// A client writes a chain of keys, each after the last is acknowledged and on the next tag, while backups are taken. A backup must have
// the beginning of the chain without a gap, and all of it that was written before.

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "engine/base/status.h"
#include "net/tools/backup/take.h"
#include "scenarios/drills/script/watchers.h"

namespace norn::scenarios::drills {
namespace {

constexpr size_t kChainKeys = 24;
constexpr size_t kChainKeysBefore = 2;
constexpr Duration kBackupPause = Duration::Millis(250);
constexpr Duration kBackupPatience = Duration::Millis(500);
constexpr int kChainTriesMax = 20;

class BackupRound {
 public:
  BackupRound(Stage& stage, Seeker& seeker, int round)
      : stage_(stage), site_(stage.site), seeker_(seeker), round_(round) {}

  void Run() {
    if (!WriteChain(0, kChainKeysBefore)) return;
    absl::Status taken;
    site_.Together(2, [&](size_t part) {
      if (part == 0) taken = Take();
      if (part == 1) site_.Sleep(Duration::Micros(site_.prng().Between(0, 3000)));
      if (part == 1) WriteChain(kChainKeysBefore, kChainKeys);
    });
    stage_.Tell(fmt::format("{}: {}", Folder(), taken.ok() ? "taken" : MessageOf(taken)));
    const bool may_lose = !stage_.promised || stage_.Happened(cost::kPromise | cost::kWarned |
                                                              cost::kRuin | cost::kKeys);
    if (taken.ok() && (stage_.only_planned || !may_lose))
      site_.Judge(CheckId::kRepliesTrue, WhatIsWrong());
    if (stage_.steps_begun == 0 && !taken.ok()) {
      site_.Judge(CheckId::kRepliesTrue, fmt::format("backup: {}", MessageOf(taken)));
    }
    for (size_t i = 0; i < kChainKeys; ++i) seeker_.Try(i % kScriptTags, {{"DEL", KeyOf(i)}});
  }

 private:
  std::string Folder() const { return fmt::format("backup-{}", round_); }
  std::string KeyOf(size_t i) const {
    return fmt::format("{}chain:{}:{}", stage_.tags[i % kScriptTags], round_, i);
  }

  bool WriteChain(size_t from, size_t to) {
    for (size_t i = from; i < to; ++i) {
      int tries = 1;
      while (!seeker_.Try(i % kScriptTags, {{"SET", KeyOf(i), "x"}}).ok()) {
        if (++tries > kChainTriesMax || stage_.calm) return false;
      }
    }
    return true;
  }

  absl::Status Take() {
    const std::string ip =
        site_.host(site_.prng().Below(site_.settings().layout.nodes())).node()->ip();
    net::backup::Access access{.address = fmt::format("{}:{}", ip, kServerPort),
                               .patience = kBackupPatience,
                               .connect = [this](std::string_view address, Instant deadline) {
                                 return site_.env().network().Connect(address, deadline);
                               }};
    if (site_.settings().users) access.credentials = {"admin", "admin-password"};
    return net::backup::TakeBackup(site_.env(), access, Folder(), [](const std::string&) {});
  }

  std::string WhatIsWrong() {
    env::Disk& disk = site_.env().disk();
    auto backup = net::backup::VerifyBackup(disk, Folder(), [](const std::string&) {});
    if (!backup.ok()) return fmt::format("backup: {}", MessageOf(backup.status()));
    std::vector<bool> present(kChainKeys);
    const auto note = [&](const persist::RdbEntry& entry, std::string_view) {
      for (size_t i = 0; i < kChainKeys; ++i) present[i] = present[i] || entry.key == KeyOf(i);
      return absl::OkStatus();
    };
    for (const net::backup::ShardEntry& shard : backup->manifest.shards) {
      const auto read =
          net::backup::ReadShardFile(disk, backup->PathOf(shard.name),
                                     shard.slots | shard.importing, note, &backup->definitions);
      if (!read.ok()) return fmt::format("backup: {}", MessageOf(read.status()));
    }
    const auto gap = std::find(present.begin(), present.end(), false);
    const auto lacking = static_cast<size_t>(gap - present.begin());
    if (lacking >= kChainKeysBefore && std::find(gap, present.end(), true) == present.end())
      return "";
    return fmt::format("backup: {} lacks {}, which was written before", Folder(), KeyOf(lacking));
  }

  Stage& stage_;
  Site& site_;
  Seeker& seeker_;
  const int round_;
};

}  // namespace

void WatchBackups(Stage& stage) {
  if (!stage.site.is_cluster() || stage.site.settings().tls) return;
  Seeker seeker(stage.site, Duration::Seconds(1));
  for (int round = 0; !stage.calm; ++round) {
    BackupRound(stage, seeker, round).Run();
    stage.site.Sleep(kBackupPause);
  }
}

}  // namespace norn::scenarios::drills
