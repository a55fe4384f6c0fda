// What each fault of a simulated disk does to a block file.

#include "sim/sim_block_file.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <functional>
#include <memory>

#include "sim/room_testing.h"

namespace norn::sim {
namespace {

class SimBlockFileTest : public RoomTest {
 protected:
  static constexpr size_t kBytes = env::BlockFile::kSectorBytes;

  // Runs `work` to its end on a node that has a block file of one sector.
  void WithFile(const std::function<void()>& work) {
    bool done = false;
    world_.Start(a_, [&](env::Env& env) {
      file_ = *disk().OpenBlockFile("/", kBytes);
      work();
      file_.reset();
      done = true;
      env.executor().Park(Instant::Never());
    });
    ASSERT_TRUE(world_.RunUntil([&] { return done; }, world_.now() + Duration::Seconds(100)));
  }

  absl::Status Fill(char byte) {
    sector_.fill(byte);
    return file_->Write(0, sector_);
  }
  absl::Status Read() {
    sector_.fill('?');
    const env::BlockFile::Extent extent{.offset = 0, .bytes = sector_};
    return file_->Read({&extent, 1});
  }
  // The one flipped bit of a file lies near the start of a sector.
  char LastByte() const { return sector_.back(); }
  bool IsUniform() const { return std::ranges::count(sector_, LastByte()) == kBytes; }

  SimDisk& disk() { return a_->sim_disk(); }

 private:
  alignas(kBytes) std::array<char, kBytes> sector_{};
  std::unique_ptr<env::BlockFile> file_;
};

TEST_F(SimBlockFileTest, ALostWriteSucceedsAndLeavesTheEarlierBytes) {
  WithFile([this] {
    EXPECT_TRUE(Fill('a').ok());
    disk().LoseNextBlockWrites(1);
    EXPECT_TRUE(Fill('b').ok());
    EXPECT_TRUE(Read().ok());
    EXPECT_EQ(LastByte(), 'a');
    EXPECT_TRUE(Fill('c').ok());
    EXPECT_TRUE(Read().ok());
    EXPECT_EQ(LastByte(), 'c');
  });
}

TEST_F(SimBlockFileTest, ReadsAndWritesFailAndAreDelayedWithTheDisk) {
  WithFile([this] {
    disk().FailNext(2);
    EXPECT_TRUE(absl::IsDataLoss(Fill('a')));
    EXPECT_TRUE(absl::IsDataLoss(Read()));
    disk().SlowDown(Duration::Seconds(1));
    const Instant before = world_.now();
    EXPECT_TRUE(Read().ok());
    EXPECT_GE(world_.now() - before, Duration::Seconds(1));
    EXPECT_EQ(LastByte(), '\0');
  });
}

TEST_F(SimBlockFileTest, ExactlyOneOfManyReadsIsDamaged) {
  WithFile([this] {
    EXPECT_TRUE(Fill('a').ok());
    int damaged = 0;
    for (int read = 0; read < 400; ++read) damaged += Read().ok() && !IsUniform() ? 1 : 0;
    EXPECT_EQ(damaged, 1);
  });
}

}  // namespace
}  // namespace norn::sim
