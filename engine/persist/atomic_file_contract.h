#pragma once
// Claims about AtomicFile that must hold on the simulated disk and on the real one, as a parameterised gtest suite. Each world
// instantiates AtomicFileContract in one test file. What a crash leaves is in atomic_file_test.cc.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "engine/env/disk.h"
#include "engine/persist/atomic_file.h"
#include "engine/persist/file_source.h"

namespace norn::persist {

// A disk whose working directory is empty; made afresh for every test.
class DiskWorld {
 public:
  virtual ~DiskWorld() = default;

  // Runs `claim` on a fiber. Called once.
  virtual void Run(std::function<void(env::Disk&)> claim) = 0;
  // Returns the absolute path of the working directory, without a slash at its end.
  virtual std::string WorkingDirectory() = 0;
  // Lets a new file take that many bytes and no more; nullopt: any number.
  virtual void SetRoom(std::optional<uint64_t> bytes) = 0;
};

class AtomicFileContract : public ::testing::TestWithParam<std::unique_ptr<DiskWorld> (*)()> {
 protected:
  static absl::Status Save(env::Disk& disk, const std::string& path, const std::string& bytes) {
    auto file = AtomicFile::Create(disk, {.path = path, .temporary_name = "temporary"});
    if (!file.ok()) return file.status();
    (*file)->Write(bytes).IgnoreError();  // its error is Commit's too
    return (*file)->Commit();
  }

  const std::unique_ptr<DiskWorld> world_ = GetParam()();
};

TEST_P(AtomicFileContract, AFileIsSavedAtAnyKindOfPath) {
  world_->Run([&](env::Disk& disk) {
    ASSERT_TRUE(disk.MakeDir("a").ok());
    ASSERT_TRUE(disk.MakeDir("a/b").ok());
    const std::string root = world_->WorkingDirectory() + "/";
    for (const std::string& start : {std::string(), std::string("./"), root}) {
      for (const std::string name : {"file", "a/file", "a/b/file", "a/b/../file"}) {
        const std::string path = start + name;
        EXPECT_EQ(Save(disk, path, path), absl::OkStatus());
        EXPECT_EQ(ReadWhole(disk, root + name).value_or("unreadable"), path);
      }
    }
    EXPECT_THAT(*disk.List("."), ::testing::ElementsAre("a", "file"));
    EXPECT_THAT(*disk.List("a"), ::testing::ElementsAre("b", "file"));
    EXPECT_THAT(*disk.List("a/b"), ::testing::ElementsAre("file"));
  });
}

TEST_P(AtomicFileContract, TheTemporaryFileLiesBesideTheFile) {
  world_->Run([&](env::Disk& disk) {
    ASSERT_TRUE(disk.MakeDir("a").ok());
    auto file = AtomicFile::Create(disk, {.path = "a/file", .temporary_name = "temporary"});
    ASSERT_TRUE(file.ok()) << file.status();
    EXPECT_THAT(*disk.List("a"), ::testing::ElementsAre("temporary"));
    (*file)->Abandon();
    EXPECT_THAT(*disk.List("a"), ::testing::IsEmpty());
  });
}

TEST_P(AtomicFileContract, AMissingDirectoryIsNotMade) {
  world_->Run([&](env::Disk& disk) {
    EXPECT_TRUE(absl::IsNotFound(Save(disk, "missing/file", "bytes")));
    EXPECT_TRUE(absl::IsNotFound(Save(disk, "missing/../file", "bytes")));
    EXPECT_TRUE(
        absl::IsNotFound(Save(disk, world_->WorkingDirectory() + "/missing/file", "bytes")));
    EXPECT_THAT(*disk.List("."), ::testing::IsEmpty());
  });
}

TEST_P(AtomicFileContract, AFullDiskKeepsTheOldFile) {
  world_->Run([&](env::Disk& disk) {
    ASSERT_EQ(Save(disk, "file", "old"), absl::OkStatus());
    const std::string longer(10'000, 'x');
    for (const uint64_t room_bytes : {0, 4096}) {
      world_->SetRoom(room_bytes);
      const absl::Status saved = Save(disk, "file", longer);
      world_->SetRoom(std::nullopt);
      EXPECT_TRUE(absl::IsResourceExhausted(saved)) << saved;
      EXPECT_EQ(ReadWhole(disk, "file").value_or("unreadable"), "old");
      EXPECT_THAT(*disk.List("."), ::testing::ElementsAre("file"));
    }
    EXPECT_EQ(Save(disk, "file", longer), absl::OkStatus());
  });
}

}  // namespace norn::persist
