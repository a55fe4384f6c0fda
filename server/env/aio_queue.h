#pragma once
// AioQueue: the reads that one event loop has under way in Linux AIO. Containers commonly block
// io_uring, but allow this older interface. An eventfd tells the loop of completions.
//
// A thread of the queue calls io_submit, because that call sleeps while the device's queue is full.
// RWF_NOWAIT prevents that on Linux 7.3. But kernels of 2025 accept the flag on ext4 and XFS without
// passing it on to the block layer (fs/iomap/direct-io.c), and a process cannot tell the two apart.
//
// All calls belong to the loop's thread.

#include <linux/aio_abi.h>

#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <span>
#include <thread>
#include <vector>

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

  // The submitting thread's loop.
  void SubmitAll();
  // Takes the completions that are there. `waits`: first waits a moment for one.
  void Reap(bool waits);
  void Complete(const io_event& event);
  // Has the loop call Reap when the next read completes.
  void Arm();

  EventLoop& loop_;
  const aio_context_t context_;
  FdWatch watch_;
  bool is_armed_ = false;
  size_t in_flight_ = 0;  // includes the requests that are not submitted yet

  std::mutex mutex_;  // guards the three members behind has_work_
  std::condition_variable has_work_;
  std::vector<iocb*> unsubmitted_;
  std::vector<io_event> refused_;  // the requests that io_submit has failed
  bool is_ending_ = false;
  std::thread submitter_;  // started by the first read
};

}  // namespace norn::server
