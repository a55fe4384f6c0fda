#include "scenarios/testbed/nodes/data_delays.h"

#include <gtest/gtest.h>
#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include "sim/room_testing.h"

namespace norn::scenarios {
namespace {

class DataDelaysTest : public sim::RoomTest {
 protected:
  DataDelaysTest() : delays_(world_, *a_) {
    const auto seconds = [](int64_t count) {
      return faults::Range{Duration::Seconds(count).ns, Duration::Seconds(count).ns};
    };
    delays_.SetTimes({.load_ns = seconds(2), .save_ns = seconds(3), .full_sync_ns = seconds(5)});
  }

  // Runs `body` as a process of the node, and returns the whole seconds that it has taken.
  int64_t SecondsOf(const std::function<void(env::Env&)>& body) {
    const Instant began = world_.now();
    bool done = false;
    world_.Start(a_, [&](env::Env& env) {
      body(env);
      done = true;
    });
    EXPECT_TRUE(world_.RunUntil([&done] { return done; }, began + Duration::Seconds(60)));
    world_.Stop(a_);
    return (world_.now() - began).millis() / 1000;
  }

  int64_t SecondsToWrite(const std::string& path) {
    return SecondsOf([&path](env::Env& env) {
      const auto file = env.disk().Open(path, env::OpenMode::kCreate).value();
      for (const uint64_t offset : {0U, 4U})
        EXPECT_TRUE(file->Write(offset, std::string_view("data")).ok());
    });
  }

  int64_t SecondsToRead(const std::string& path) {
    return SecondsOf([&path](env::Env& env) {
      const auto file = env.disk().Open(path, env::OpenMode::kRead).value();
      std::array<char, 4> part = {};
      for (const uint64_t offset : {0U, 4U}) EXPECT_TRUE(file->Read(offset, part).ok());
    });
  }

  // A primary sends `bytes`, and closes the connection after `open_for`. The replica reads until it has "END" or the connection ends.
  int64_t SecondsToSync(const std::string& bytes, Duration open_for) {
    world_.Start(b_, [bytes, open_for](env::Env& env) {
      const auto listener = env.network().Listen("*:6379", {}).value();
      const auto stream = listener->Accept().value();
      sim::Put(*stream, bytes);
      sim::SleepFor(env, open_for);
    });
    world_.RunFor(Duration::Millis(1));
    return SecondsOf([this](env::Env& env) {
      const auto stream = env.network().Connect("10.0.0.2:6379", Instant::Never()).value();
      std::array<char, 64> part = {};
      for (env::IoResult read; read.ok() && !received_.ends_with("END");) {
        read = stream->Read(part, Instant::Never());
        received_.append(part.data(), read.bytes);
      }
      std::erase(received_, '\n');
    });
  }

  DataDelays delays_;
};

TEST_F(DataDelaysTest, OnlyANewSnapshotOrAofBaseIsSlowToWrite) {
  EXPECT_EQ(SecondsToWrite("temp-1.rdb"), 0) << "before Enable";
  delays_.Enable();
  EXPECT_EQ(SecondsToWrite("temp-1.rdb"), 3);
  EXPECT_EQ(SecondsToWrite("./temp-rewriteaof-bg-1.aof"), 3);
  EXPECT_EQ(SecondsToWrite("appendonly.aof.1.incr.aof"), 0);
  EXPECT_EQ(SecondsToWrite("temp-appendonly.aof.manifest"), 0);
}

TEST_F(DataDelaysTest, OnlyTheFirstReadOfAStartIsSlow) {
  delays_.Enable();
  SecondsToWrite("dump.rdb");
  delays_.SetStarting(true);
  EXPECT_EQ(SecondsToRead("dump.rdb"), 2);
  EXPECT_EQ(SecondsToRead("dump.rdb"), 0);
  delays_.SetStarting(true);
  delays_.SetNextLoadTime(Duration::Seconds(7));
  EXPECT_EQ(SecondsToRead("dump.rdb"), 7);
}

TEST_F(DataDelaysTest, AFileThatTheStartHasWrittenIsNotLoaded) {
  delays_.Enable();
  delays_.SetStarting(true);
  SecondsToWrite("appendonly.aof.1.incr.aof");
  EXPECT_EQ(SecondsToRead("appendonly.aof.1.incr.aof"), 0);
}

TEST_F(DataDelaysTest, AFullSyncTakesItsTimeAndLosesNoByte) {
  delays_.Enable();
  EXPECT_EQ(SecondsToSync("+PONG\r\n+FULLRESYNC id 0\r\n\n$20\r\nREDIS0011 keys.. END",
                          Duration::Seconds(30)),
            5);
  EXPECT_EQ(received_, "+PONG\r+FULLRESYNC id 0\r$20\rREDIS0011 keys.. END");
}

TEST_F(DataDelaysTest, APartialSyncIsNotDelayed) {
  delays_.Enable();
  EXPECT_EQ(SecondsToSync("+CONTINUE id\r\n$3\r\nEND", Duration::Seconds(30)), 0);
}

TEST_F(DataDelaysTest, TheEndOfTheConnectionBreaksAFullSyncOff) {
  delays_.Enable();
  EXPECT_EQ(SecondsToSync("+FULLRESYNC id 0\r\n$20\r\nREDIS0011 keys.. END", Duration::Seconds(3)),
            3);
  EXPECT_FALSE(received_.ends_with("END"));
}

TEST_F(DataDelaysTest, ADualChannelMayCloseBehindItsSnapshot) {
  delays_.Enable();
  EXPECT_EQ(SecondsToSync("$ENDOFF:0 id 0 7\r\n$20\r\nREDIS0011 keys.. END", Duration()), 5);
  EXPECT_TRUE(received_.ends_with("REDIS0011 keys.. END"));
}

}  // namespace
}  // namespace norn::scenarios
