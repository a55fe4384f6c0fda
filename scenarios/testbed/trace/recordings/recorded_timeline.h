#pragma once
// A timeline (scenarios/testbed/checkers/history/timeline.h) of recorded nodes: a lane each, with its roles, whether it served its slots, what it logged, and
// what it said and heard of elections and failures. Times are unix nanoseconds on each node's own clock.
//
//   Timeline timeline;
//   RecordedTimeline listener(timeline);
//   for (node) {
//     listener.BeginNode(name);
//     Replay(files, &listener);
//   }
//
// Events are in the order of their node; sort them by time to have all nodes' together.

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "scenarios/testbed/checkers/history/timeline.h"
#include "scenarios/testbed/trace/recordings/replay.h"

namespace norn::scenarios {

class RecordedTimeline final : public ReplayListener {
 public:
  explicit RecordedTimeline(Timeline& timeline) : timeline_(timeline) {}

  // What is heard next is of another node.
  void BeginNode(std::string name);

  void Heard(const cluster::Member& member, const cluster::MemberInput& input,
             std::span<const cluster::MemberAction> actions, WallTime wall) override;
  void Began(const cluster::Member& member, bool new_life, WallTime wall) override;

 private:
  void LookAt(const cluster::Member& member);
  void Say(const cluster::Member& member, cluster::LinkId link, std::string_view bytes, bool heard);
  void Add(std::string_view kind, std::string words);

  Timeline& timeline_;
  Timeline::Lane lane_ = 0;
  int64_t at_ns_ = 0;
  uint64_t routes_version_ = UINT64_MAX;
  std::string last_said_;  // requests are repeated until they are answered
  std::map<cluster::ClusterShardId, int64_t> shards_;
  cluster::BusMessage scratch_;
};

}  // namespace norn::scenarios
