#include "server/env/aio_queue.h"

#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <ctime>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "engine/base/check.h"
#include "server/env/crash_report.h"

namespace norn::server {
namespace {

// All processes of a machine share fs.aio-max-nr, which is 65,536 by default.
constexpr size_t kAioDepth = 128;
static_assert(kAioDepth >= env::BlockFile::kExtentsMax);
constexpr Duration kFullQueuePause = Duration::Micros(100);
constexpr Duration kFullQueuePauseMax = Duration::Millis(10);

}  // namespace

// The reads of one call, on its fiber's stack.
struct AioQueue::Batch {
  env::FiberId waiter;  // none while the fiber is being killed
  size_t pending = 0;
  int error = 0;
};

std::unique_ptr<AioQueue> AioQueue::Create(EventLoop& loop) {
  aio_context_t context = 0;
  if (syscall(SYS_io_setup, kAioDepth, &context) != 0) return nullptr;
  std::unique_ptr<AioQueue> queue(
      new AioQueue(loop, context, eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)));
  if (queue->watch_.fd < 0 || !loop.Watch(&queue->watch_).ok()) return nullptr;
  return queue;
}

AioQueue::AioQueue(EventLoop& loop, aio_context_t context, int event_fd)
    : loop_(loop), context_(context) {
  watch_.fd = event_fd;
  run = [](env::Task* task) {
    auto* const self = static_cast<AioQueue*>(task);
    self->is_armed_ = false;
    // The watch is edge-triggered, so each later completion is reported without a read of the
    // eventfd.
    self->watch_.readable = FdWatch::Readable::kNo;
    self->Reap(/*waits=*/false);
    if (self->in_flight_ > 0) self->Arm();
  };
}

AioQueue::~AioQueue() {
  {
    const std::lock_guard lock(mutex_);
    is_ending_ = true;
  }
  has_work_.notify_one();
  if (submitter_.joinable()) submitter_.join();
  syscall(SYS_io_destroy, context_);
  if (watch_.fd >= 0) close(watch_.fd);
}

void AioQueue::Arm() {
  if (std::exchange(is_armed_, true)) return;
  if (!loop_.PostWhenReadable(watch_, this)) loop_.PostLocal(this);
}

void AioQueue::SubmitAll() {
  const CrashStack crash_stack;
  pthread_setname_np(pthread_self(), "norn/aio");
  for (std::vector<iocb*> requests;; requests.clear()) {
    {
      std::unique_lock lock(mutex_);
      has_work_.wait(lock, [this] { return is_ending_ || !unsubmitted_.empty(); });
      if (unsubmitted_.empty()) return;
      requests.swap(unsubmitted_);
    }
    for (size_t at = 0; at < requests.size();) {
      const int64_t count = syscall(SYS_io_submit, context_, requests.size() - at, &requests[at]);
      if (count > 0) {
        at += static_cast<size_t>(count);
        continue;
      }
      const io_event event{.data = requests[at]->aio_data,
                           .obj = reinterpret_cast<uint64_t>(requests[at]),
                           .res = -errno,
                           .res2 = 0};
      ++at;
      const std::lock_guard lock(mutex_);
      refused_.push_back(event);
      eventfd_write(watch_.fd, 1);
    }
  }
}

void AioQueue::Reap(bool waits) {
  std::array<io_event, kAioDepth> events;
  timespec wait = {.tv_sec = 0, .tv_nsec = waits ? kFullQueuePause.ns : 0};
  const int64_t count =
      syscall(SYS_io_getevents, context_, waits ? 1 : 0, events.size(), events.data(), &wait);
  CHECK(count >= 0 || errno == EINTR);
  for (int64_t index = 0; index < count; ++index) Complete(events[static_cast<size_t>(index)]);
  std::unique_lock lock(mutex_);
  const std::vector<io_event> refused = std::exchange(refused_, {});
  lock.unlock();
  for (const io_event& event : refused) Complete(event);
}

void AioQueue::Complete(const io_event& event) {
  auto* const batch = reinterpret_cast<Batch*>(event.data);
  const auto wanted_bytes = static_cast<int64_t>(reinterpret_cast<iocb*>(event.obj)->aio_nbytes);
  if (event.res != wanted_bytes) batch->error = event.res < 0 ? static_cast<int>(-event.res) : EIO;
  --in_flight_;
  if (--batch->pending == 0 && batch->waiter.fiber != nullptr) loop_.fibers().Wake(batch->waiter);
}

int AioQueue::Read(int fd, std::span<const env::BlockFile::Extent> extents) {
  CHECK(extents.size() <= env::BlockFile::kExtentsMax);
  // The pause grows, or many readers of a stalled disk would keep the loop busy.
  for (Duration pause = kFullQueuePause; in_flight_ + extents.size() > kAioDepth;
       pause = std::min(pause + pause / 8, kFullQueuePauseMax)) {
    loop_.fibers().Park(loop_.clock().Now() + pause);
  }
  Batch batch{.waiter = loop_.fibers().Self()};
  std::vector<iocb> requests(extents.size());
  for (size_t index = 0; index < extents.size(); ++index) {
    iocb& request = requests[index];
    request.aio_data = reinterpret_cast<uint64_t>(&batch);
    request.aio_lio_opcode = IOCB_CMD_PREAD;
    request.aio_fildes = static_cast<uint32_t>(fd);
    request.aio_buf = reinterpret_cast<uint64_t>(extents[index].bytes.data());
    request.aio_nbytes = extents[index].bytes.size();
    request.aio_offset = static_cast<int64_t>(extents[index].offset);
    request.aio_flags = IOCB_FLAG_RESFD;
    request.aio_resfd = static_cast<uint32_t>(watch_.fd);
  }
  if (!submitter_.joinable()) submitter_ = std::thread([this] { SubmitAll(); });
  {
    const std::lock_guard lock(mutex_);
    unsubmitted_.reserve(kAioDepth);
    for (iocb& request : requests) unsubmitted_.push_back(&request);
  }
  has_work_.notify_one();
  batch.pending = requests.size();
  in_flight_ += requests.size();
  const absl::Cleanup await_kernel = [&] {
    batch.waiter = {};
    while (batch.pending > 0) Reap(/*waits=*/true);
  };
  if (batch.pending > 0) Arm();
  while (batch.pending > 0) loop_.fibers().Park(Instant::Never());
  return batch.error;
}

}  // namespace norn::server
