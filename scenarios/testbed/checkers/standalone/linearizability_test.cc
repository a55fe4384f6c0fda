#include "scenarios/testbed/checkers/standalone/linearizability.h"

#include <gtest/gtest.h>

#include "engine/base/prng.h"
#include "scenarios/testbed/checkers/history/testing_history.h"

namespace norn::scenarios {
namespace {

constexpr const char* kOk = "+OK\r\n";
constexpr const char* kNil = "$-1\r\n";

LinearizabilityReport Check(const HistoryBuilder& builder, uint64_t steps_max = 100'000) {
  LinearizabilityOptions options;
  options.universe = {2, 2, 3};
  options.steps_max = steps_max;
  return CheckLinearizability(const_cast<HistoryBuilder&>(builder).history(), options);
}
Verdict VerdictOf(const HistoryBuilder& builder) { return Check(builder).verdict; }

TEST(Linearizability, SequentialHistoryPassesAndIsCounted) {
  HistoryBuilder h;
  h.Add(1, 0, 1, {"SET g0k0 a"}, kOk);
  h.Add(2, 2, 3, {"GET g0k0"}, "$1\r\na\r\n");
  h.Add(1, 4, 5, {"GET g1k0"}, kNil);
  const LinearizabilityReport report = Check(h);
  EXPECT_EQ(report.verdict, Verdict::kLinearizable);
  EXPECT_EQ(report.examined, 3u);
  EXPECT_EQ(report.partitions, 2u);
}

TEST(Linearizability, OverlappingOperationsMayTakeEitherOrder) {
  for (const char* seen : {"$1\r\na\r\n", "$1\r\nb\r\n"}) {
    HistoryBuilder h;
    h.Add(1, 0, 10, {"SET g0k0 a"}, kOk);
    h.Add(2, 0, 10, {"SET g0k0 b"}, kOk);
    h.Add(3, 11, 12, {"GET g0k0"}, seen);
    EXPECT_EQ(VerdictOf(h), Verdict::kLinearizable);
  }
}

TEST(Linearizability, FindsAStaleRead) {
  HistoryBuilder h;
  h.Add(1, 0, 1, {"SET g0k0 a"}, kOk);
  h.Add(1, 2, 3, {"SET g0k0 b"}, kOk);
  h.Add(2, 4, 5, {"GET g0k0"}, "$1\r\na\r\n");
  const LinearizabilityReport report = Check(h);
  EXPECT_EQ(report.verdict, Verdict::kViolation);
  EXPECT_NE(report.message.find("GET g0k0"), std::string::npos) << report.message;
  EXPECT_NE(report.message.find("g0k0=b"), std::string::npos) << report.message;
}

TEST(Linearizability, FindsAReadThatGoesBack) {
  HistoryBuilder h;
  h.Add(1, 0, 100, {"SET g0k0 a"}, kOk);
  h.Add(2, 10, 20, {"GET g0k0"}, "$1\r\na\r\n");
  h.Add(3, 30, 40, {"GET g0k0"}, kNil);
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
}

TEST(Linearizability, FindsALostUpdate) {
  HistoryBuilder h;
  h.Add(1, 0, 10, {"INCR g0k0"}, ":1\r\n");
  h.Add(2, 0, 10, {"INCR g0k0"}, ":1\r\n");
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
}

TEST(Linearizability, FindsAnMsetSeenHalf) {
  HistoryBuilder h;
  h.Add(1, 0, 1, {"MSET g0k0 a g0k1 a"}, kOk);
  h.Add(1, 10, 20, {"MSET g0k0 b g0k1 b"}, kOk);
  h.Add(2, 10, 20, {"MGET g0k0 g0k1"}, "*2\r\n$1\r\nb\r\n$1\r\na\r\n");
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
  h.history().operations.back().reply = "*2\r\n$1\r\nb\r\n$1\r\nb\r\n";
  EXPECT_EQ(VerdictOf(h), Verdict::kLinearizable);
}

TEST(Linearizability, FindsATransactionSeenHalf) {
  HistoryBuilder h;
  h.Add(1, 0, 100, {"MULTI", "SET g0k0 a", "SET g0k1 a", "EXEC"},
        "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n");
  h.Add(2, 10, 20, {"GET g0k0"}, "$1\r\na\r\n");
  h.Add(2, 30, 40, {"GET g0k1"}, kNil);
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
}

TEST(Linearizability, FindsACommandReorderedOnItsConnection) {
  HistoryBuilder h;  // pipelined: both overlap, but one connection's order on a key holds
  h.Add(1, 0, 10, {"SET g0k0 a"}, kOk);
  h.Add(1, 0, 10, {"GET g0k0"}, kNil);
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
  HistoryBuilder other;  // on different keys it need not
  other.Add(1, 0, 10, {"SET g0k0 a"}, kOk);
  other.Add(1, 0, 10, {"SET g0k1 a"}, kOk);
  other.Add(2, 0, 10, {"GET g0k1"}, "$1\r\na\r\n");
  other.Add(2, 0, 10, {"GET g0k0"}, kNil);
  EXPECT_EQ(VerdictOf(other), Verdict::kLinearizable);
}

TEST(Linearizability, AnUnknownWriteMayHappenLateOrNever) {
  for (const char* seen : {"$1\r\na\r\n", "$1\r\nb\r\n"}) {
    HistoryBuilder h;
    h.Add(1, 0, 1, {"SET g0k0 a"}, kOk);
    h.Unknown(2, 2, "SET g0k0 b");
    h.Add(1, 500, 501, {"GET g0k0"}, seen);
    EXPECT_EQ(VerdictOf(h), Verdict::kLinearizable);
  }
  HistoryBuilder h;
  h.Unknown(2, 2, "SET g0k0 b");
  h.Add(1, 500, 501, {"GET g0k0"}, "$1\r\nb\r\n");
  h.Add(1, 502, 503, {"GET g0k0"}, kNil);
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
}

TEST(Linearizability, UnknownWritesOfOneConnectionKeepTheirOrder) {
  HistoryBuilder h;
  h.Unknown(2, 0, "SET g0k0 a");
  h.Unknown(2, 0, "APPEND g0k0 b");
  h.Add(1, 10, 11, {"GET g0k0"}, "$1\r\nb\r\n");
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
  h.history().operations.back().reply = "$2\r\nab\r\n";
  EXPECT_EQ(VerdictOf(h), Verdict::kLinearizable);
}

TEST(Linearizability, ManyUnknownWritesDoNotDrownAViolation) {
  HistoryBuilder h;
  for (uint32_t i = 0; i < 12; ++i) h.Unknown(10 + i, 0, "SET g0k0 u" + std::to_string(i));
  for (int i = 0; i < 40; ++i) {
    h.Add(1, 10 * i + 1, 10 * i + 2, {"SET g0k0 v" + std::to_string(i)}, kOk);
  }
  h.Add(2, 1000, 1001, {"GET g0k0"}, "$2\r\nv3\r\n");
  EXPECT_NE(VerdictOf(h), Verdict::kLinearizable);
  h.history().operations.back().reply = "$2\r\nu3\r\n";
  EXPECT_EQ(VerdictOf(h), Verdict::kLinearizable);
}

TEST(Linearizability, ACrashEmptiesTheKeysAndEndsWhatWasPending) {
  HistoryBuilder h;
  h.Add(1, 0, 1, {"SET g0k0 a"}, kOk);
  h.Unknown(2, 2, "SET g0k0 b");
  h.CrashAt(50);
  h.Add(3, 60, 61, {"GET g0k0"}, kNil);
  EXPECT_EQ(VerdictOf(h), Verdict::kLinearizable);
  h.history().operations.back().reply = "$1\r\nb\r\n";
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
}

TEST(Linearizability, ADeadNodeDoesNotAnswer) {
  HistoryBuilder h;
  h.Add(1, 60, 61, {"GET g0k0"}, kNil);
  h.CrashAt(50);  // the operation above belongs to the life before
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
}

TEST(Linearizability, ExpiryIsAWindow) {
  const auto verdict = [](int64_t read_ms, const char* seen) {
    HistoryBuilder h;
    h.Add(1, 0, 10, {"SET g0k0 a PX 100"}, kOk);
    h.Add(2, read_ms, read_ms + 1, {"GET g0k0"}, seen);
    return VerdictOf(h);
  };
  EXPECT_EQ(verdict(50, "$1\r\na\r\n"), Verdict::kLinearizable);
  EXPECT_EQ(verdict(50, kNil), Verdict::kViolation);
  EXPECT_EQ(verdict(105, "$1\r\na\r\n"), Verdict::kLinearizable);
  EXPECT_EQ(verdict(105, kNil), Verdict::kLinearizable);
  EXPECT_EQ(verdict(200, kNil), Verdict::kLinearizable);
  EXPECT_EQ(verdict(200, "$1\r\na\r\n"), Verdict::kViolation);
}

TEST(Linearizability, ATimeToLiveIsARange) {
  HistoryBuilder h;
  h.Add(1, 0, 1, {"SET g0k0 x PX 1000"}, kOk);
  h.Add(1, 500, 501, {"PTTL g0k0"}, ":500\r\n");
  h.Add(1, 500, 501, {"TTL g0k0"}, ":1\r\n");
  EXPECT_EQ(VerdictOf(h), Verdict::kLinearizable);
  h.history().operations.back().reply = ":3\r\n";
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
}

TEST(Linearizability, FindsAWrongByteInAnError) {
  HistoryBuilder h;
  h.Add(1, 0, 1, {"SET g0k0 x"}, kOk);
  h.Add(1, 1, 2, {"INCR g0k0"}, "-ERR value is not an integer or out of range\r\n");
  EXPECT_EQ(VerdictOf(h), Verdict::kLinearizable);
  h.history().operations.back().reply = "-ERR value is not an integer\r\n";
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
}

TEST(Linearizability, WhatExpiredStaysGone) {
  HistoryBuilder h;
  h.Add(1, 0, 10, {"SET g0k0 a PX 100"}, kOk);
  h.Add(2, 104, 105, {"GET g0k0"}, kNil);
  h.Add(2, 106, 107, {"GET g0k0"}, "$1\r\na\r\n");
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
}

TEST(Linearizability, WatchedTransactionNeedsTheWatchedValue) {
  const auto verdict = [](const char* exec_reply, bool other_writes) {
    HistoryBuilder h;
    h.Add(1, 0, 1, {"WATCH g0k0", "GET g0k0"}, "+OK\r\n$-1\r\n");
    if (other_writes) h.Add(2, 2, 3, {"SET g0k0 x"}, kOk);
    Operation& exec = h.Add(1, 4, 5, {"MULTI", "SET g0k0 y", "EXEC"},
                            std::string("+OK\r\n+QUEUED\r\n") + exec_reply);
    exec.watched_key = "g0k0";
    exec.watched_reply = kNil;
    h.history().lone_client = !other_writes;
    return VerdictOf(h);
  };
  EXPECT_EQ(verdict("*1\r\n+OK\r\n", false), Verdict::kLinearizable);
  EXPECT_EQ(verdict("*-1\r\n", true), Verdict::kLinearizable);
  EXPECT_EQ(verdict("*1\r\n+OK\r\n", true), Verdict::kViolation);
  EXPECT_EQ(verdict("*-1\r\n", false), Verdict::kViolation);
}

TEST(Linearizability, OwnWriteAfterWatchMustAbort) {
  HistoryBuilder h;
  h.Add(1, 0, 1, {"WATCH g0k0", "GET g0k0"}, "+OK\r\n$-1\r\n");
  Operation& exec =
      h.Add(1, 4, 5, {"MULTI", "SET g0k0 y", "EXEC"}, "+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n");
  exec.watched_key = "g0k0";
  exec.watched_reply = kNil;
  exec.must_abort = true;
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
  h.history().operations.back().reply = "+OK\r\n+QUEUED\r\n*-1\r\n";
  EXPECT_EQ(VerdictOf(h), Verdict::kLinearizable);
}

TEST(Linearizability, KeysIsOneInstantOfAGroup) {
  HistoryBuilder h;
  h.Add(1, 0, 1, {"MSET g0k0 a g0k1 a"}, kOk);
  h.Add(2, 2, 20, {"MSET g0k1 b g0k2 b"}, kOk);
  h.Add(1, 3, 4, {"KEYS *"}, "*2\r\n$4\r\ng0k0\r\n$4\r\ng0k2\r\n");
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
  h.history().operations.back().reply = "*2\r\n$4\r\ng0k1\r\n$4\r\ng0k0\r\n";
  EXPECT_EQ(VerdictOf(h), Verdict::kLinearizable);
}

TEST(Linearizability, ScanReturnsEveryKeyThatWasThereThroughout) {
  HistoryBuilder h;
  h.Add(1, 0, 1, {"MSET g0k0 a g0k1 a"}, kOk);
  h.Add(1, 2, 3, {"SCAN 0"}, "*2\r\n$1\r\n7\r\n*1\r\n$4\r\ng0k0\r\n");
  h.Add(1, 4, 5, {"SCAN 7"}, "*2\r\n$1\r\n0\r\n*0\r\n");
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
  HistoryBuilder away;  // k1 was away for a moment, so it may be missed
  away.Add(1, 0, 1, {"MSET g0k0 a g0k1 a"}, kOk);
  away.Add(1, 2, 3, {"SCAN 0"}, "*2\r\n$1\r\n7\r\n*1\r\n$4\r\ng0k0\r\n");
  away.Add(2, 3, 4, {"DEL g0k1"}, ":1\r\n");
  away.Add(2, 4, 5, {"SET g0k1 b"}, kOk);
  away.Add(1, 5, 6, {"SCAN 7"}, "*2\r\n$1\r\n0\r\n*0\r\n");
  EXPECT_EQ(VerdictOf(away), Verdict::kLinearizable);
}

TEST(Linearizability, FindsAKeyThatNobodyWrote) {
  HistoryBuilder h;
  h.Add(1, 0, 1, {"RANDOMKEY"}, "$4\r\nevil\r\n");
  EXPECT_EQ(VerdictOf(h), Verdict::kViolation);
}

TEST(Linearizability, TooCostlyIsUnknownNotPassed) {
  HistoryBuilder h;
  for (uint32_t i = 0; i < 20; ++i) {
    h.Add(i, 0, 100, {"APPEND g0k0 " + std::to_string(i)},
          ":" + std::to_string(i < 19 ? 40 : 41) + "\r\n");
  }
  const LinearizabilityReport report = Check(h, 10);
  EXPECT_EQ(report.verdict, Verdict::kUnknown);
  EXPECT_EQ(report.partitions_unknown, 1u);
}

// Histories made by running the model at one instant inside each interval are linearizable by construction; one reply
// changed afterwards to a value never written is not.
class RandomHistory {
 public:
  RandomHistory(uint64_t seed, uint64_t one_unknown_in)
      : prng_(seed), one_unknown_in_(one_unknown_in) {}

  HistoryBuilder Make(size_t operations) {
    ModelDb db;
    HistoryBuilder h;
    for (size_t i = 0; i < operations; ++i) {
      const int64_t at_ms = static_cast<int64_t>(i) * 10;
      const int64_t early = prng_.Between(0, 40), late = prng_.Between(0, 40);
      const std::string line = RandomLine(i);
      const Window exact{at_ms * 1'000'000, at_ms * 1'000'000};
      const std::string reply = ApplyCommand(db, Split(line), 2, exact, ClockError{0, 0}).bytes;
      const uint32_t connection = static_cast<uint32_t>(i);  // no order but the intervals
      if (one_unknown_in_ > 0 && prng_.OneIn(one_unknown_in_)) {
        h.Unknown(connection, at_ms - early, line);
      } else {
        h.Add(connection, at_ms - early, at_ms + late, {line}, reply);
      }
    }
    return h;
  }

 private:
  std::string RandomLine(size_t i) {
    const std::string key = KeyUniverse::Name(0, static_cast<uint32_t>(prng_.Below(3)));
    const std::string other = KeyUniverse::Name(0, static_cast<uint32_t>(prng_.Below(3)));
    const std::string value = "v" + std::to_string(i);
    switch (prng_.Below(8)) {
      case 0:
        return "SET " + key + " " + value;
      case 1:
        return "DEL " + key + " " + other;
      case 2:
        return "APPEND " + key + " x";
      case 3:
        return "RENAME " + key + " " + other;
      case 4:
        return "MSET " + key + " " + value + " " + other + " w" + value;
      case 5:
        return "MGET " + key + " " + other;
      default:
        return "GET " + key;
    }
  }

  Prng prng_;
  const uint64_t one_unknown_in_;
};

TEST(Linearizability, NeverBlamesAnHonestHistory) {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    HistoryBuilder h = RandomHistory(seed, 30).Make(300);
    const LinearizabilityReport report = Check(h, 1'000'000);
    ASSERT_EQ(report.verdict, Verdict::kLinearizable) << seed << "\n" << report.message;
  }
}

TEST(Linearizability, FindsOneForgedReplyAmongHundreds) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    HistoryBuilder h = RandomHistory(seed, 0).Make(300);
    for (Operation& operation : h.history().operations) {
      if (operation.sequence < 150 || operation.commands[0][0] != "GET") continue;
      if (!operation.known()) continue;
      operation.reply = "$6\r\nforged\r\n";
      break;
    }
    ASSERT_EQ(VerdictOf(h), Verdict::kViolation) << seed;
  }
}

}  // namespace
}  // namespace norn::scenarios
