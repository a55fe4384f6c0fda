#pragma once
// AioQueue: the reads that one event loop has under way in Linux AIO. Containers commonly block
// io_uring, but allow this older interface. An eventfd tells the loop of completions.
//
// All calls belong to the loop's thread.

#include <linux/aio_abi.h>

#include <cstddef>
#include <memory>
#include <span>

#include "engine/env/block_file.h"
#include "server/env/event_loop.h"

namespace norn::server {

class AioQueue : private env::Task {
 public:
  // Returns null if the kernel refuses AIO. The queue must outlive the loop's tasks.
  static std::unique_ptr<AioQueue> Create(EventLoop& loop);
  ~AioQueue();
  AioQueue(const AioQueue&) = delete;
  AioQueue& operator=(const AioQueue&) = delete;

  // Reads the extents from `fd`, which was opened with O_DIRECT. Returns 0, or the errno of a
  // failure. Parks. A fiber that is killed meanwhile first waits until the kernel has returned its
  // buffers.
  int Read(int fd, std::span<const env::BlockFile::Extent> extents);

 private:
  struct Batch;

  AioQueue(EventLoop& loop, aio_context_t context, int event_fd);

  // Takes the completions that are there, after waiting for `count_min` of them.
  void Reap(int count_min);
  // Has the loop call Reap when the next read completes.
  void Arm();

  EventLoop& loop_;
  const aio_context_t context_;
  FdWatch watch_;
  bool is_armed_ = false;
  size_t in_flight_ = 0;
};

}  // namespace norn::server
