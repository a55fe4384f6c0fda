#pragma once
// The flight recorder: writes what the cluster's member is told and decides to a ring of files, flight/000001.rec and on, in the node's
// folder. Formats: engine/cluster/flight/. `norn-sim replay` runs them again.
//
// No write and no vote waits for it. Nothing is synced: a process that is killed leaves all but its last moment, a machine that fails
// what its kernel had written. Where the disk refuses it, it says so once, and tries again with a new file later.
//
//   R1  Each file begins with a life or with the member's state, so that the oldest one can go at any time.
//   R2  All files together have at most flight-recorder-size bytes, and one frame.
//
// Executor 0.

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include <string_view>
#include "absl/status/status.h"
#include "engine/cluster/flight/flight_log.h"
#include "engine/cluster/flight/recorded_member.h"
#include "engine/env/disk.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"

namespace norn::net {

class FlightRecorder {
 public:
  static constexpr std::string_view kFolder = "flight";
  // Tells whether a recording may have that name. Such a name is no path.
  static bool IsFileName(std::string_view name);

  explicit FlightRecorder(Node& node);

  // Where the member notes what it is told, from its first moment on.
  cluster::flight::FlightLog& log() { return log_; }
  // Writes until Stop. `boot`: of this life. Requires: a fiber. Parks.
  void Run(const cluster::RecordedMember& member, uint64_t boot);
  // flight-recorder changed.
  void OnOptions() { turn_.WakeAll(); }
  // What was noted so far is written, if the disk takes it soon. Before the planned end of the process. Parks.
  void Settle();
  void Stop();

  // The lines of INFO.
  std::string Info() const;

 private:
  struct Old {
    uint64_t number = 0;
    uint64_t bytes = 0;
  };
  enum class State : uint8_t { kOff, kOn, kFailed };

  static std::string PathOf(uint64_t number);
  uint64_t FileBytesMax() const;
  absl::Status WriteSome(const cluster::Member& member, uint64_t boot);
  absl::Status BeginFile(const std::string& head);
  absl::Status FindOld();
  void DropOldest(uint64_t bytes_max);
  absl::Status Append(const std::string& bytes);
  void TurnOff(State state);
  const config::Options& options() const { return node_.state(0).options(); }
  Instant Now() const { return node_.env().clock().Now(); }

  Node& node_;
  cluster::flight::FlightLog log_;
  State state_ = State::kOff;
  bool ended_ = false;
  std::unique_ptr<env::File> file_;
  uint64_t end_ = 0;      // of it
  std::deque<Old> old_;   // the files before it, the oldest first
  uint64_t number_ = 0;   // its name; 0: the folder was not looked at yet
  uint64_t written_ = 0;  // bytes, in this life
  uint64_t settled_ = 0;  // FlightLog::noted() as of the last write
  WaitQueue turn_;
  WaitQueue wrote_;
};

}  // namespace norn::net
