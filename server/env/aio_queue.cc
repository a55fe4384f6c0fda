#include "server/env/aio_queue.h"

#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <ctime>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "engine/base/check.h"

namespace norn::server {
namespace {

// All processes of a machine share fs.aio-max-nr, which is 65,536 by default.
constexpr size_t kAioDepth = 128;
static_assert(kAioDepth >= env::BlockFile::kExtentsMax);
constexpr Duration kFullQueuePause = Duration::Micros(100);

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
    self->Reap(0);
    if (self->in_flight_ > 0) self->Arm();
  };
}

AioQueue::~AioQueue() {
  syscall(SYS_io_destroy, context_);
  if (watch_.fd >= 0) close(watch_.fd);
}

void AioQueue::Arm() {
  if (std::exchange(is_armed_, true)) return;
  if (!loop_.PostWhenReadable(watch_, this)) loop_.PostLocal(this);
}

void AioQueue::Reap(int count_min) {
  std::array<io_event, kAioDepth> events;
  timespec no_wait = {};
  const int64_t count = syscall(SYS_io_getevents, context_, count_min, events.size(), events.data(),
                                count_min == 0 ? &no_wait : nullptr);
  CHECK(count >= 0 || errno == EINTR);
  for (int64_t index = 0; index < count; ++index) {
    const io_event& event = events[static_cast<size_t>(index)];
    auto* const batch = reinterpret_cast<Batch*>(event.data);
    const auto wanted_bytes = static_cast<int64_t>(reinterpret_cast<iocb*>(event.obj)->aio_nbytes);
    if (event.res != wanted_bytes)
      batch->error = event.res < 0 ? static_cast<int>(-event.res) : EIO;
    --in_flight_;
    if (--batch->pending == 0 && batch->waiter.fiber != nullptr) loop_.fibers().Wake(batch->waiter);
  }
}

int AioQueue::Read(int fd, std::span<const env::BlockFile::Extent> extents) {
  CHECK(extents.size() <= env::BlockFile::kExtentsMax);
  while (in_flight_ + extents.size() > kAioDepth)
    loop_.fibers().Park(loop_.clock().Now() + kFullQueuePause);
  Batch batch{.waiter = loop_.fibers().Self()};
  std::vector<iocb> requests(extents.size());
  std::vector<iocb*> pointers;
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
    pointers.push_back(&request);
  }
  const absl::Cleanup await_kernel = [&] {
    batch.waiter = {};
    while (batch.pending > 0) Reap(1);
  };
  for (size_t submitted = 0; submitted < pointers.size() && batch.error == 0;) {
    const int64_t count =
        syscall(SYS_io_submit, context_, pointers.size() - submitted, &pointers[submitted]);
    if (count <= 0) {
      batch.error = errno;
      break;
    }
    submitted += static_cast<size_t>(count);
    batch.pending += static_cast<size_t>(count);
    in_flight_ += static_cast<size_t>(count);
  }
  if (batch.pending > 0) Arm();
  while (batch.pending > 0) loop_.fibers().Park(Instant::Never());
  return batch.error;
}

}  // namespace norn::server
