#include "server/env/turn_pace.h"

#include <gtest/gtest.h>

#include <vector>

namespace norn::server {
namespace {

class PacedTurns : public ::testing::Test {
 protected:
  // So many clients send in turn for 6 ms, one request in each `gap`.
  void Serve(size_t clients, Duration gap) {
    std::vector<uint32_t> seen_in(clients);
    for (int64_t i = 0; i < Duration::Millis(6).ns / gap.ns; ++i) {
      now_ = now_ + gap;
      pace_.NoteArrival(&seen_in[static_cast<size_t>(i) % clients]);
      pace_.BeginTurn(now_);
    }
  }
  int64_t TurnMicros() {
    pace_.FavorBatches();
    return (pace_.next_turn() - now_).micros();
  }

  Instant now_{};
  TurnPace pace_;
};

TEST_F(PacedTurns, ATurnLastsUntilAQuarterOfTheClientsHaveSent) {
  Serve(40, Duration::Micros(10));
  EXPECT_EQ(TurnMicros(), 100);
}

TEST_F(PacedTurns, ATurnHasALimit) {
  Serve(1000, Duration::Micros(10));
  EXPECT_EQ(TurnMicros(), 250);
}

TEST_F(PacedTurns, FewClientsNeverWait) {
  Serve(15, Duration::Micros(10));
  EXPECT_EQ(TurnMicros(), 0);
}

TEST_F(PacedTurns, ManyClientsThatSeldomSendNeverWait) {
  Serve(1000, Duration::Micros(200));
  EXPECT_EQ(TurnMicros(), 0);
}

TEST_F(PacedTurns, OnlyATurnThatAsksIsLengthened) {
  Serve(40, Duration::Micros(10));
  pace_.FavorBatches();
  pace_.BeginTurn(now_);
  EXPECT_EQ(pace_.next_turn(), Instant::Past());
}

TEST_F(PacedTurns, ASilenceEndsThePauses) {
  Serve(40, Duration::Micros(10));
  std::vector<uint32_t> seen_in(40);
  for (uint32_t& socket : seen_in) pace_.NoteArrival(&socket);
  now_ = now_ + Duration::Seconds(1);
  pace_.BeginTurn(now_);
  EXPECT_EQ(TurnMicros(), 0);
}

}  // namespace
}  // namespace norn::server
