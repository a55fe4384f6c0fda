// Which replication position a load finds at the end of a log.

#include "engine/persist/aof/position_finder.h"

#include <gtest/gtest.h>

#include <string>

#include "engine/persist/aof/aof_loader.h"
#include "engine/persist/disk_testing.h"

namespace norn::persist {
namespace {

const std::string kWrite = "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n";

AofPosition At(int64_t offset) {
  return {.replication_id = std::string(40, 'c'), .offset = offset, .db = 2, .term = 7};
}
std::string LongLine(int64_t offset) { return At(offset).Format(std::nullopt); }
std::string ShortLine(int64_t offset) { return At(offset).Format(At(0)); }

class PositionFinderTest : public ::testing::Test, private AofLoadTarget {
 protected:
  PositionFinderTest() {
    Block("");
    Block(kWrite + LongLine(100));
  }
  // Returns the offset of the block's line.
  size_t Block(const std::string& payload) {
    const size_t at = file_.size();
    file_ += AofBlockLine::For(payload, at, at).Format(at) + payload;
    return at;
  }
  AofEnd Load() { return LoadAll().end; }
  AofLoadResult LoadAll() {
    MemoryDisk disk;
    const AofNames names;
    disk.dirs.insert("./appendonlydir");
    disk.Put(names.ManifestPath(), "file i1 seq 1 type i\n");
    disk.Put(names.Path("i1"), file_);
    return LoadAof(disk, names, {}, *this).value();
  }

  std::string file_;

 private:
  absl::StatusOr<uint64_t> LoadBase(ByteSource&) override { return absl::InternalError("no base"); }
  absl::Status Apply(std::span<const std::string_view>) override { return absl::OkStatus(); }
  void Progress(uint64_t, uint64_t) override {}
};

TEST_F(PositionFinderTest, TheLastPositionCountsAndOutlastsAnIdleProcess) {
  EXPECT_EQ(ShortLine(150), "#S:150:2\r\n");
  Block(kWrite + ShortLine(150));
  Block("");
  EXPECT_EQ(Load().position, At(150));
  EXPECT_TRUE(Load().exact);
}

TEST_F(PositionFinderTest, ALogThatIsCutAnywhereNeverClaimsWhatItLost) {
  const size_t begin = Block(kWrite + kWrite + ShortLine(200));
  const std::string whole = file_;
  for (size_t size = begin; size < whole.size(); ++size) {
    file_ = whole.substr(0, size);
    const AofEnd end = Load();
    EXPECT_EQ(end.position, At(100)) << size;
    EXPECT_EQ(end.exact, size < begin + AofBlockLine::kBytes + kWrite.size()) << size;
  }
}

TEST_F(PositionFinderTest, APositionBehindARemovedCommandDoesNotCount) {
  const size_t begin = Block(kWrite + ShortLine(150));
  file_.erase(begin + AofBlockLine::kBytes, kWrite.size());
  EXPECT_EQ(Load().position, At(100));
}

TEST_F(PositionFinderTest, WritesOfAnEarlierReleaseEndThePosition) {
  Block("");
  Block(kWrite);
  EXPECT_EQ(Load().position, std::nullopt);
}

TEST_F(PositionFinderTest, WritesOfAnotherServerEndItUntilTheNextProcessWritesOne) {
  file_ += kWrite;
  EXPECT_EQ(Load().position, std::nullopt);
  Block("");
  Block(kWrite + LongLine(30));
  EXPECT_EQ(Load().position, At(30));
}

TEST_F(PositionFinderTest, NoPositionOfItsProcessCountsBehindARepairedBlock) {
  const size_t begin = Block(kWrite + ShortLine(150));
  Block(kWrite + LongLine(200));
  file_[begin + 1] = 'b';
  EXPECT_EQ(Load().position, std::nullopt);
}

TEST_F(PositionFinderTest, HalfATransactionIsCutOffAndLeavesThePositionExact) {
  Block("*1\r\n$5\r\nMULTI\r\n" + kWrite);
  EXPECT_EQ(Load().position, At(100));
  EXPECT_TRUE(Load().exact);
}

TEST_F(PositionFinderTest, APositionIsIntactOnlyBehindWhatItsProcessLoaded) {
  EXPECT_FALSE(Load().intact);
  AofPosition position = At(150);
  position.check = LoadAll().content.Check();
  const size_t first_process = file_.size();
  Block("");
  Block(position.Format(std::nullopt) + kWrite + ShortLine(200));
  EXPECT_TRUE(Load().intact);

  // Another value of the same length, with a checksum that fits.
  const std::string second_process = file_.substr(first_process);
  std::string other_write = kWrite;
  other_write[other_write.rfind('1')] = '2';
  file_.clear();
  Block("");
  Block(other_write + LongLine(100));
  file_ += second_process;
  EXPECT_EQ(Load().position, At(200));
  EXPECT_TRUE(Load().exact);
  EXPECT_FALSE(Load().intact);
}

}  // namespace
}  // namespace norn::persist
