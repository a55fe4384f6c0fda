#include "server/env/real_block_file.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <utility>

#include "server/env/errno_status.h"

namespace norn::server {
namespace {

constexpr size_t kLoopsMax = 256;
constexpr size_t kReadThreads = 4;

// Makes the empty file `fd` overwrite its blocks in place, so that fallocate covers all later writes.
// Returns false if its file system still writes each block to a new place.
bool DisableCopyOnWrite(int fd) {
  constexpr uint32_t kBtrfs = 0x9123683e;
  constexpr uint32_t kBcachefs = 0xca451a4e;
  constexpr uint32_t kZfs = 0x2fc12fc1;
  struct statfs system = {};
  if (fstatfs(fd, &system) != 0) return true;
  const auto type = static_cast<uint32_t>(system.f_type);
  if (type != kBtrfs) return type != kBcachefs && type != kZfs;
  int flags = 0;
  if (ioctl(fd, FS_IOC_GETFLAGS, &flags) != 0) return false;
  // btrfs refuses the flag while the file has a compression flag, which its directory may pass on.
  flags &= ~(FS_COMPR_FL | FS_NOCOMP_FL);
  if (ioctl(fd, FS_IOC_SETFLAGS, &flags) != 0) return false;
  flags |= FS_NOCOW_FL;
  return ioctl(fd, FS_IOC_SETFLAGS, &flags) == 0;
}

class RealBlockFile final : public env::BlockFile {
 public:
  RealBlockFile(int fd, std::string directory, IoPool& pool, AioQueues& queues)
      : fd_(fd), directory_(std::move(directory)), pool_(pool), queues_(queues) {}
  ~RealBlockFile() override {
    close(fd_);
    if (directory_fd_ >= 0) close(directory_fd_);
  }
  RealBlockFile(const RealBlockFile&) = delete;
  RealBlockFile& operator=(const RealBlockFile&) = delete;

  // Runs on a thread that may block.
  absl::Status Prepare(uint64_t size_bytes) {
    directory_fd_ = open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory_fd_ < 0) return StatusOf(errno, "open");
    if (flock(directory_fd_, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
      return absl::FailedPreconditionError("another process uses it");
    // A reservation that fails would fill the file system for a moment.
    struct statvfs system = {};
    if (fstatvfs(fd_, &system) == 0 && system.f_blocks != 0 &&
        system.f_bavail * system.f_frsize < size_bytes) {
      return StatusOf(ENOSPC, "fallocate");
    }
    const auto size = static_cast<off_t>(size_bytes);
    is_reserved_ = DisableCopyOnWrite(fd_);
    if (fallocate(fd_, 0, 0, size) != 0) {
      if (errno != EOPNOTSUPP || ftruncate(fd_, size) != 0) return StatusOf(errno, "fallocate");
      is_reserved_ = false;
    }
    is_direct_ = fcntl(fd_, F_SETFL, O_DIRECT) == 0;
    if (!is_direct_) posix_fadvise(fd_, 0, 0, POSIX_FADV_RANDOM);
    return absl::OkStatus();
  }

  absl::Status Read(std::span<const Extent> extents) override {
    if (AioQueue* const queue = Queue()) return StatusOf(queue->Read(fd_, extents), "read");
    absl::Status status;
    read_pool_.Run([&] { status = ReadBlocking(extents); });
    return status;
  }

  absl::Status ReadBlocking(std::span<const Extent> extents) override {
    for (const Extent& extent : extents) {
      const int error = Transfer(extent.bytes.size(), [&](size_t done) {
        return pread(fd_, &extent.bytes[done], extent.bytes.size() - done,
                     static_cast<off_t>(extent.offset + done));
      });
      if (error != 0) return StatusOf(error, "read");
    }
    return absl::OkStatus();
  }

  absl::Status Write(uint64_t offset, std::span<const char> bytes) override {
    int error = 0;
    pool_.Run([&] {
      error = Transfer(bytes.size(), [&](size_t done) {
        return pwrite(fd_, &bytes[done], bytes.size() - done, static_cast<off_t>(offset + done));
      });
    });
    return StatusOf(error, "write");
  }

  std::string Drawback() const override {
    const std::string of_reads = DrawbackOfReads();
    if (is_reserved_) return of_reads;
    return "The file system of tier-dir cannot reserve tier-size, so writes fail if other files "
           "fill "
           "it. Give the tier a volume of its own." +
           (of_reads.empty() ? "" : " " + of_reads);
  }

 private:
  std::string DrawbackOfReads() const {
    if (!is_direct_) {
      return "The file system of tier-dir lacks O_DIRECT. Cold values pass through the kernel's "
             "page cache, and a few threads read them.";
    }
    if (queues_.OfThisLoop() != nullptr) return {};
    return "The kernel refuses AIO (io_setup), so a few threads read cold values. Check "
           "fs.aio-max-nr and the seccomp profile.";
  }

  // Repeats call(bytes done) until `size_bytes` are done. Returns 0, or an errno.
  template <typename Call>
  static int Transfer(size_t size_bytes, Call call) {
    for (size_t done = 0; done < size_bytes;) {
      const ssize_t count = call(done);
      if (count < 0 && errno == EINTR) continue;
      if (count <= 0) return count == 0 ? EIO : errno;
      done += static_cast<size_t>(count);
    }
    return 0;
  }

  absl::Status StatusOf(int error, std::string_view call) const {
    if (error == 0) return absl::OkStatus();
    return ErrnoStatus(error, "the file in " + directory_ + ": " + std::string(call));
  }

  // Returns null if reads must use the pool.
  AioQueue* Queue() {
    if (!is_direct_) return nullptr;
    AioQueue*& queue = queue_by_loop_.at(EventLoop::Current()->index());
    if (queue == nullptr) queue = queues_.OfThisLoop();
    return queue;
  }

  const int fd_;
  const std::string directory_;
  IoPool& pool_;
  AioQueues& queues_;
  int directory_fd_ = -1;  // holds the lock
  bool is_direct_ = false;
  bool is_reserved_ = false;
  IoPool read_pool_{kReadThreads};  // starts its threads only if it is used
  std::array<AioQueue*, kLoopsMax> queue_by_loop_ = {};
};

}  // namespace

AioQueue* AioQueues::OfThisLoop() {
  EventLoop* const loop = EventLoop::Current();
  const std::lock_guard lock(mutex_);
  const auto [at, is_new] = queues_.try_emplace(loop);
  if (is_new) at->second = AioQueue::Create(*loop);
  return at->second.get();
}

absl::StatusOr<std::unique_ptr<env::BlockFile>> MakeBlockFile(int fd, const std::string& directory,
                                                              uint64_t size_bytes, IoPool& pool,
                                                              AioQueues& queues) {
  auto file = std::make_unique<RealBlockFile>(fd, directory, pool, queues);
  absl::Status status;
  pool.Run([&] { status = file->Prepare(size_bytes); });
  if (!status.ok()) return status;
  return file;
}

}  // namespace norn::server
