#pragma once
// For tests: recordings of a small cluster, made in memory. Three primaries, and a replica of each: node 4 follows node 1.

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "engine/cluster/flight/flight_log.h"
#include "engine/cluster/member/member_testing.h"
#include "scenarios/testbed/trace/recordings/replay.h"

namespace norn::scenarios::recordings {

using cluster::MemberAction;
using cluster::MemberInput;
using cluster::testing::MemberRoom;

inline constexpr int kNodes = 6;

// As net/cluster/flight_recorder does it, with small files.
class Tape {
 public:
  static constexpr size_t kFileBytes = 8000;

  // From here on, in the middle of a life.
  void Begin(const cluster::Member& member, cluster::flight::Clocks clocks) {
    log_.Stop();
    clocks_ = clocks;
    NextFile(member);
  }
  // Of a new life, which the log hears of first.
  void Note(const cluster::Member& member, const MemberInput& input,
            const std::vector<MemberAction>& actions) {
    const auto* begin = std::get_if<cluster::input::Begin>(&input);
    if (begin != nullptr) log_ = {};
    log_.Note(input, actions);
    if (begin != nullptr) NextFile(member);
    files_.back().bytes += log_.TakeFrame();
    if (files_.back().bytes.size() > kFileBytes) NextFile(member);
  }
  std::vector<RecordedFile>& files() { return files_; }

 private:
  void NextFile(const cluster::Member& member) {
    files_.push_back({.path = "flight/" + std::to_string(files_.size() + 1) + ".rec",
                      .bytes = log_.BeginFile(member, {.boot = 1, .clocks = clocks_})});
  }

  cluster::flight::FlightLog log_;
  cluster::flight::Clocks clocks_;  // when it began
  std::vector<RecordedFile> files_;
};

class Recorded : public ::testing::Test {
 protected:
  Recorded() {
    room_.Form(3);
    for (int node = 1; node <= kNodes; ++node) {
      tapes_[node].Begin(room_.Of(node), {room_.now(), room_.wall()});
    }
    room_.on_input = [this](int node, const MemberInput& input, const auto& actions) {
      if (!forgets_ || !forgets_(input)) tapes_[node].Note(room_.Of(node), input, actions);
    };
  }

  // Node 1 dies, node 4 takes over, node 1 returns so much later.
  void FailOver(int away_ms = 0) {
    room_.Run(1000);
    room_.Stop(1);
    ASSERT_TRUE(room_.RunUntil(10000, [this] { return room_.CanWrite(4); }));
    room_.Run(away_ms);
    room_.StartAgain(1);
    room_.Run(2000);
  }
  NodeReplay Again(int node) { return Replay(tapes_[node].files(), nullptr); }

  MemberRoom room_{kNodes};
  std::map<int, Tape> tapes_;
  std::function<bool(const MemberInput&)> forgets_;
};

}  // namespace norn::scenarios::recordings
