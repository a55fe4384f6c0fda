// What a survey of a damaged log finds, and what a repair leaves: a log that loads, and what was cut off beside it.

#include "engine/persist/aof/aof_repair.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "engine/persist/aof/aof_block.h"
#include "engine/persist/disk_testing.h"

namespace norn::persist {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

std::string Command(const std::vector<std::string>& words) {
  std::string bytes = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words) {
    bytes += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  return bytes;
}

const std::string kA = Command({"SET", "a", "1"});
const std::string kB = Command({"SET", "b", "2"});
const std::string kC = Command({"SET", "c", "3"});
const std::string kBad = Command({"BAD", "x"});
const std::string kMulti = Command({"MULTI"});
const std::string kExec = Command({"EXEC"});

std::string Block(uint64_t offset, const std::string& payload) {
  return AofBlockLine::For(payload, offset, 0).Format(offset) + payload;
}

class Target : public AofLoadTarget {
 public:
  absl::StatusOr<uint64_t> LoadBase(ByteSource&) override { return absl::DataLossError("damaged"); }
  absl::Status Apply(std::span<const std::string_view> words) override {
    if (words[0] == "BAD") return absl::InvalidArgumentError("unknown command 'BAD'");
    applied.emplace_back(words[1]);
    return absl::OkStatus();
  }
  void Progress(uint64_t, uint64_t) override {}
  std::vector<std::string> applied;
};

struct AofRepairTest : ::testing::Test {
  AofRepairTest() { disk.dirs.insert("./appendonlydir"); }

  void Logs(const std::vector<std::string>& files) {
    manifest = {};
    for (const std::string& bytes : files) disk.Put(names.Path(manifest.AddIncr("log")), bytes);
    disk.Put(names.ManifestPath(), manifest.Format());
  }
  std::vector<AofFault> Survey() {
    disk.calls.clear();
    std::vector<AofFault> faults;
    Target target;
    const auto loaded = LoadAof(disk, names, {.faults = &faults}, target);
    EXPECT_TRUE(loaded.ok()) << loaded.status();
    EXPECT_TRUE(disk.calls.empty()) << "a survey changes nothing";
    return faults;
  }
  // The keys of a load after the repair.
  std::vector<std::string> Repaired() {
    kept.clear();
    const absl::Status status =
        RepairAof(disk, names, &manifest, Survey(),
                  {.on_kept = [this](const std::string& path) { kept.push_back(disk.Get(path)); }});
    EXPECT_TRUE(status.ok()) << status;
    EXPECT_TRUE(Survey().empty());
    Target target;
    const auto loaded = LoadAof(disk, names, {}, target);
    EXPECT_TRUE(loaded.ok()) << loaded.status();
    EXPECT_EQ(loaded.ok() ? loaded->cut_bytes : 1, 0u);
    return target.applied;
  }

  MemoryDisk disk;
  AofNames names;
  AofManifest manifest;
  std::vector<std::string> kept;
};

TEST_F(AofRepairTest, ABlockThatChangedIsReadAsItIs) {
  const std::string first = Block(0, kA + kB);
  std::string changed = first;
  changed[changed.rfind('2')] = '7';
  Logs({changed + Block(first.size(), kC)});
  const std::vector<AofFault> faults = Survey();
  ASSERT_EQ(faults.size(), 1u);
  EXPECT_EQ(faults[0].kind, AofFault::Kind::kChanged);
  EXPECT_EQ(faults[0].end, first.size());
  EXPECT_THAT(Repaired(), ElementsAre("a", "b", "c"));
  EXPECT_THAT(kept, ElementsAre());
}

TEST_F(AofRepairTest, WhatCannotBeReadGoesWithAllBehindIt) {
  Logs({kA + "?" + kB, kC, ""});
  EXPECT_THAT(Repaired(), ElementsAre("a"));
  EXPECT_THAT(kept, ElementsAre(kC, "?" + kB));
  EXPECT_EQ(manifest.incrs.size(), 2u);
}

TEST_F(AofRepairTest, ATransactionIsCutAsAWhole) {
  Logs({Block(0, kA + kMulti + kB)});
  EXPECT_THAT(Repaired(), ElementsAre("a"));
  EXPECT_THAT(kept, ElementsAre(kMulti + kB));
}

TEST_F(AofRepairTest, OnlyCommandsThatCannotRunAreTakenOut) {
  const std::string first = Block(0, kA + kBad + kMulti + kBad + kB + kExec);
  Logs({first + Block(first.size(), kC) + kMulti + kA});
  const std::vector<AofFault> faults = Survey();
  ASSERT_EQ(faults.size(), 3u);
  EXPECT_THAT(faults[0].reason, HasSubstr("unknown command 'BAD'"));
  EXPECT_THAT(Repaired(), ElementsAre("a", "b", "c"));
  EXPECT_THAT(kept, ElementsAre(kMulti + kA, kBad + kBad));
}

TEST_F(AofRepairTest, AMissingFileEndsTheLog) {
  Logs({kA, kB, kC});
  ASSERT_TRUE(disk.Remove(names.Path(manifest.incrs[1].name)).ok());
  EXPECT_THAT(Repaired(), ElementsAre("a"));
  EXPECT_THAT(kept, ElementsAre(kC));
}

TEST_F(AofRepairTest, ADamagedSnapshotIsForOthers) {
  disk.Put(names.Path("b"), "REDIS0011");
  disk.Put(names.Path("i"), kA);
  disk.Put(names.ManifestPath(), "file b seq 1 type b\nfile i seq 1 type i\n");
  const std::vector<AofFault> faults = Survey();
  ASSERT_FALSE(faults.empty());
  EXPECT_EQ(faults[0].kind, AofFault::Kind::kSnapshot);
}

}  // namespace
}  // namespace norn::persist
