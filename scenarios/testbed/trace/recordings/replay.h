#pragma once
// Runs the recordings of a real or simulated node again: the same state machines are told the same, and must decide the same, bit for
// bit. On the way a listener sees what the node saw: its view of the cluster, what came, what it did.
//
// A release that decides differently is told apart from a mistake by the sources that each file names.
//
// Pure: files come as bytes.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/flight/inputs.h"
#include "engine/cluster/member/member.h"

namespace norn::scenarios {

struct RecordedFile {
  std::string path;  // for messages
  std::string bytes;
};

class ReplayListener {
 public:
  virtual ~ReplayListener() = default;
  // `member` after `input`, and what it asked for then. `wall`: on that node's clock.
  virtual void Heard(const cluster::Member& member, const cluster::MemberInput& input,
                     std::span<const cluster::MemberAction> actions, WallTime wall) = 0;
  // Its process was started, or a part of the recording is missing, from `wall` on.
  virtual void Began(const cluster::Member& member, bool new_life, WallTime wall) = 0;
};

struct ReplayDifference {
  WallTime wall;
  std::string path;
  std::string input;  // on which it was decided
  std::string then;
  std::string now;
};

struct NodeReplay {
  cluster::NodeId node;  // its last name
  uint64_t inputs = 0;
  uint64_t lives = 0;  // seen to begin
  Duration recorded = {};
  WallTime from = {};
  WallTime to = {};
  std::optional<ReplayDifference> difference = {};  // the first
  // Releases that recorded, where they do not decide by the same sources as this one.
  std::vector<std::string> other_builds = {};
  // Files or parts of them that could not be run, each with its reason; and what is only worth knowing.
  std::vector<std::string> unreadable = {};
  std::vector<std::string> notes = {};
};

// All files of one node, in the order of their names. `listener`: null, or it is told of everything.
NodeReplay Replay(const std::vector<RecordedFile>& files, ReplayListener* listener);

}  // namespace norn::scenarios
