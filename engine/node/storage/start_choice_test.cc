#include "engine/node/storage/start_choice.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "engine/config/durability.h"

namespace norn {
namespace {

using persist::SnapshotMark;

constexpr SnapshotMark kNone{.path_hash = 1, .fingerprint = 0};
constexpr SnapshotMark kOwn{.path_hash = 1, .fingerprint = 10};
constexpr SnapshotMark kNext{.path_hash = 1, .fingerprint = 11};
constexpr SnapshotMark kRestored{.path_hash = 1, .fingerprint = 12};

constexpr StartChoice kLog{.loads_log = true};
constexpr StartChoice kSnapshot{};
constexpr StartChoice kLogAndSnapshotAside{.loads_log = true, .sets_other_aside = true};
constexpr StartChoice kSnapshotAndLogAside{.sets_other_aside = true};

config::Options ByDefault() {
  config::Options options;
  config::DecideDurability(options);
  return options;
}

config::Options WithAppendOnly(bool value) {
  config::Options options;
  options.appendonly = value;
  options.appendonly_derived = {config::DerivedValue::kSet};
  return options;
}

FoundFiles LogBeside(SnapshotMark snapshot, std::vector<SnapshotMark> named) {
  FoundFiles files{.snapshot = snapshot, .log_has_writes = true, .log_is_from_norn = true};
  files.manifest.incrs.emplace_back();
  files.manifest.snapshots = std::move(named);
  return files;
}

TEST(StartChoice, TheLogIsNewerThanASnapshotThatItNames) {
  for (const config::Options& options :
       {ByDefault(), WithAppendOnly(true), WithAppendOnly(false)}) {
    EXPECT_EQ(ChooseFileToLoad(LogBeside(kOwn, {kOwn}), options), kLog);
    EXPECT_EQ(ChooseFileToLoad(LogBeside(kNone, {kNone}), options), kLog);
    EXPECT_EQ(ChooseFileToLoad(LogBeside(kNone, {kOwn}), options), kLog);
    // A crash during a save leaves either snapshot.
    EXPECT_EQ(ChooseFileToLoad(LogBeside(kOwn, {kOwn, kNext}), options), kLog);
    EXPECT_EQ(ChooseFileToLoad(LogBeside(kNext, {kOwn, kNext}), options), kLog);
  }
}

TEST(StartChoice, ARestoredSnapshotIsLoadedUnlessTheLogIsAskedFor) {
  FoundFiles files = LogBeside(kRestored, {kOwn});
  EXPECT_EQ(ChooseFileToLoad(files, ByDefault()), kSnapshotAndLogAside);
  EXPECT_EQ(ChooseFileToLoad(files, WithAppendOnly(true)), kLogAndSnapshotAside);
  EXPECT_EQ(ChooseFileToLoad(files, WithAppendOnly(false)), kSnapshot);

  files.log_has_writes = false;
  EXPECT_EQ(ChooseFileToLoad(files, WithAppendOnly(true)), kSnapshot);
}

TEST(StartChoice, WithoutSavePointsARestoredSnapshotIsSetAsideThoughNoneIsNamed) {
  config::Options options = WithAppendOnly(true);
  options.save.clear();
  FoundFiles files = LogBeside(kRestored, {});
  EXPECT_EQ(ChooseFileToLoad(files, options), kLogAndSnapshotAside);

  files.log_is_from_norn = false;
  EXPECT_EQ(ChooseFileToLoad(files, options), kLog);
}

TEST(StartChoice, ASnapshotThatWasSavedWithoutTheLogReplacesIt) {
  FoundFiles files = LogBeside(kNext, {kOwn});
  files.manifest.ended = true;
  EXPECT_EQ(ChooseFileToLoad(files, WithAppendOnly(true)), kSnapshotAndLogAside);

  files.manifest.is_superseded = true;
  EXPECT_EQ(ChooseFileToLoad(files, WithAppendOnly(true)), kSnapshot);
  EXPECT_EQ(ChooseFileToLoad(files, ByDefault()), kSnapshot);
}

TEST(StartChoice, ALogOfValkeyMayBeOfAnyAge) {
  FoundFiles files = LogBeside(kOwn, {});
  EXPECT_EQ(ChooseFileToLoad(files, ByDefault()), kLogAndSnapshotAside);

  files.log_is_from_norn = false;
  EXPECT_EQ(ChooseFileToLoad(files, ByDefault()), kSnapshotAndLogAside);
  EXPECT_EQ(ChooseFileToLoad(files, WithAppendOnly(true)), kLog);
}

TEST(StartChoice, AServerWithoutFilesLoadsNoLog) {
  config::Options options = WithAppendOnly(false);
  options.save.clear();
  EXPECT_EQ(ChooseFileToLoad(LogBeside(kOwn, {kOwn}), options), kSnapshot);
}

TEST(StartChoice, AServerDoesNotLoadTheLogOfItsNeighbour) {
  constexpr SnapshotMark kOtherName{.path_hash = 2, .fingerprint = 0};
  EXPECT_EQ(ChooseFileToLoad(LogBeside(kOtherName, {kNone}), WithAppendOnly(false)), kSnapshot);
}

}  // namespace
}  // namespace norn
