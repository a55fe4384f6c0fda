#pragma once
// Files of the operating system, through the I/O pool.

#include <atomic>
#include <cstddef>
#include <string>

#include "engine/env/disk.h"
#include "engine/env/file_modes.h"
#include "engine/env/page_cache.h"
#include "engine/env/scratch_disk.h"
#include "server/env/io_pool.h"
#include "server/env/real_block_file.h"

namespace norn::server {

// Small writes that need no thread of the pool. The kernel copies them into its cache within microseconds, which the way to another
// thread and back costs several times: too much for a log on which every reply waits. Beside other work of the disk, a sync above all,
// such a write may block for as long as that takes, and then it belongs on the pool. So does the next after one that was slow.
class QuickWrites {
 public:
  explicit QuickWrites(const IoPool& pool) : pool_(pool) {}

  bool Allows(size_t bytes, Instant now) const;
  void Note(Instant began, Instant ended);
  void SetEnabled(bool enabled) { enabled_.store(enabled, std::memory_order_relaxed); }

 private:
  const IoPool& pool_;
  std::atomic<bool> enabled_{true};
  std::atomic<int64_t> not_before_ns_{INT64_MIN};
};

// env::Disk::Lock on the calling thread, also before there is an Env. Locks belong to the process, whichever RealDisk took them.
absl::Status LockFile(const std::string& path);
// Releases all locks of this process. The kernel would release them only after it has freed the
// process's memory, which takes seconds for a large dataset.
void UnlockFiles();

class RealDisk : public env::Disk,
                 public env::FileModes,
                 public env::PageCache,
                 public env::ScratchDisk {
 public:
  explicit RealDisk(IoPool& pool) : pool_(pool), quick_writes_(pool) {}

  QuickWrites& quick_writes() { return quick_writes_; }

  absl::StatusOr<std::unique_ptr<env::File>> Open(std::string_view path,
                                                  env::OpenMode mode) override;
  absl::Status Rename(std::string_view from, std::string_view to) override;
  absl::Status Remove(std::string_view path) override;
  absl::Status MakeDir(std::string_view path) override;
  absl::Status SyncDir(std::string_view path) override;
  absl::StatusOr<std::vector<std::string>> List(std::string_view path) override;
  absl::Status Lock(std::string_view path) override;
  absl::Status Replace(std::string_view path, std::span<const char> data) override;
  absl::Status ReplacePrivately(std::string_view path, std::span<const char> data) override;
  absl::StatusOr<uint64_t> CacheId(std::string_view path) override;
  absl::StatusOr<Space> SpaceOf(std::string_view directory) override;
  absl::StatusOr<std::unique_ptr<env::File>> OpenScratch(std::string_view directory) override;
  absl::StatusOr<std::unique_ptr<env::BlockFile>> OpenBlockFile(std::string_view directory,
                                                                uint64_t size_bytes) override;

 private:
  IoPool& pool_;
  QuickWrites quick_writes_;
  AioQueues aio_queues_;
};

}  // namespace norn::server
