#pragma once
// Outbox: what one side of a link has yet to send. Its fiber runs after those that are runnable, so all that streams add in one turn of
// the event loop leaves in one write.
//
//   B1  A stream's bytes keep their order.
//   B2  A long message waits in its stream's lane, and takes one frame of each write. So it delays other streams by a frame, not by its
//       length.
//
// Belongs to one executor. Only Run parks.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/byte_buffer.h"
#include "engine/env/env.h"
#include "engine/fiber/wait_queue.h"
#include "net/endpoint/frames.h"

namespace norn::net::endpoint {

// A stream's place in an outbox. Outbox::Close must come before its end.
struct Lane {
  uint32_t stream = 0;
  ByteBuffer backlog;
};

class Outbox {
 public:
  explicit Outbox(env::Executor& executor)
      : executor_(executor), work_(executor), room_(executor) {}

  // For a connection with one stream and no frames. Before anything is added.
  void set_plain() { plain_ = true; }

  void Add(Lane& lane, std::string_view bytes);
  void AddCommand(Lane& lane, std::span<const std::string_view> args);
  // Overtakes the stream's backlog. Requires a payload of at most kFramePayloadBytesMax.
  void AddFrame(FrameType type, uint32_t stream, std::string_view payload = {});
  // Drops the lane's backlog.
  void Close(Lane& lane);

  // Writes until Stop, or until the connection fails.
  void Run(env::Stream& connection);
  void Stop();
  // Once nothing else waits, writes this frame and ends the sending side of the connection. Only the first call counts.
  void Finish(FrameType type, uint32_t stream, std::string_view payload);

  // The most data in one frame.
  static size_t frame_bytes();
  // Writes that have begun.
  uint64_t turns() const { return turns_; }
  // Is woken when backlogs have shrunk.
  WaitQueue& room() { return room_; }

 private:
  // Tells whether so many bytes may pass the lane.
  bool Admits(const Lane& lane, size_t bytes) const;
  void Enlist(Lane& lane);
  void TakeFromLanes();
  void AddData(uint32_t stream, std::string_view bytes);
  // Between these two, at most `bytes_max` of the stream's data are appended to next_.
  void BeginData(uint32_t stream, size_t bytes_max);
  void EndData();

  static constexpr size_t kNoFrame = SIZE_MAX;

  env::Executor& executor_;
  ByteBuffer next_;
  size_t open_at_ = kNoFrame;  // of the last frame in next_, if it holds data
  uint32_t open_stream_ = 0;
  std::vector<Lane*> waiting_;  // those with a backlog
  std::string last_frame_;      // of Finish
  WaitQueue work_;
  WaitQueue room_;
  uint64_t turns_ = 0;
  bool plain_ = false;
  bool stopped_ = false;
};

}  // namespace norn::net::endpoint
