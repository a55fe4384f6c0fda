#include "engine/persist/aof/aof_encoder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace norn::persist {
namespace {

class AofEncoding : public ::testing::Test {
 protected:
  // Returns what was encoded since the last call.
  std::string Take() {
    std::string bytes(buffer_.ChunkAt(buffer_.begin(), 0, 0).substr(AofBlockLine::kBytes));
    buffer_.DropBefore(buffer_.end());
    return bytes;
  }
  std::string Position() {
    encoder_.AddPosition({.replication_id = "abc", .offset = 7});
    return Take();
  }

  AofBuffer buffer_;
  AofEncoder encoder_{buffer_};
};

TEST_F(AofEncoding, EachFileStatesTheTimeAndTheDatabaseOnce) {
  for (int file = 0; file < 2; ++file) {
    encoder_.BeginFile();
    for (const char* commands : {"a", "b"}) {
      encoder_.AddTimestamp(5);
      encoder_.AddCommands(DbIndex{12}, commands);
    }
    EXPECT_EQ(Take(), "#TS:5\r\n*2\r\n$6\r\nSELECT\r\n$2\r\n12\r\nab");
  }
}

TEST_F(AofEncoding, APositionBehindANewBaseCoversTheCommandsSinceTheCut) {
  encoder_.AddCommands(DbIndex{0}, "before");
  encoder_.NoteCut();
  encoder_.AddCommands(DbIndex{0}, "after");
  Position();
  EXPECT_EQ(Position(), "#S:7:0\r\n");
  encoder_.NoteNewBase(99);
  const AofContent content{.base = 99, .command_bytes = 5};
  EXPECT_EQ(Position(), "#S:7:0:abc::" + std::to_string(content.Check()) + "\r\n");
}

TEST_F(AofEncoding, OnlyABaseThatIsCutLaterEndsADivergence) {
  encoder_.NoteCut();
  encoder_.MarkDiverged();
  encoder_.NoteNewBase(1);
  EXPECT_THAT(Position(), ::testing::StartsWith("#S:7:0:d:"));
  encoder_.NoteCut();
  encoder_.NoteNewBase(2);
  EXPECT_THAT(Position(), ::testing::StartsWith("#S:7:0:abc:"));
}

}  // namespace
}  // namespace norn::persist
