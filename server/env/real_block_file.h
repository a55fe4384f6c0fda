#pragma once
// The env::BlockFile of a real machine. Reads use Linux AIO with O_DIRECT. Without either, they use
// threads of the file's own, so that a slow disk leaves the I/O pool to the AOF. Writes use that pool,
// one at a time.

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "absl/status/statusor.h"
#include "engine/env/block_file.h"
#include "server/env/aio_queue.h"
#include "server/env/io_pool.h"

namespace norn::server {

// One AioQueue for each event loop that reads.
class AioQueues {
 public:
  // Returns the calling loop's queue, or null if the kernel refuses AIO.
  AioQueue* OfThisLoop();

 private:
  std::mutex mutex_;
  std::map<const EventLoop*, std::unique_ptr<AioQueue>> queues_;
};

// Locks `directory`, and reserves `size_bytes` in the empty file `fd`, which lies there. Takes `fd`
// in any case. `pool` and `queues` outlive the file. Parks.
absl::StatusOr<std::unique_ptr<env::BlockFile>> MakeBlockFile(int fd, const std::string& directory,
                                                              uint64_t size_bytes, IoPool& pool,
                                                              AioQueues& queues);

}  // namespace norn::server
