#include "server/env/real_disk.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "engine/base/hash.h"
#include "server/env/data_modes.h"
#include "server/env/errno_status.h"

namespace norn::server {
namespace {

constexpr mode_t kBitsWithoutOthers = ALLPERMS & ~S_IRWXO;
constexpr size_t kQuickBytesMax = 64 * 1024;
constexpr size_t kQuickReadBytesMax = 4096;
constexpr Duration kSlowWrite = Duration::Millis(2);
constexpr Duration kPoolAfterSlowWrite = Duration::Millis(200);

// Runs `call()` on the pool and gives its result.
template <typename Call>
auto OnPool(IoPool& pool, Call call) {
  decltype(call()) result;
  pool.Run([&] { result = call(); });
  return result;
}

// The result of a call that gives 0 or -1 and errno.
absl::Status StatusOf(int result, std::string_view path, std::string_view what) {
  if (result == 0) return absl::OkStatus();
  return ErrnoStatus(errno, std::string(path) + ": " + std::string(what));
}

class RealFile : public env::File {
 public:
  RealFile(IoPool& pool, QuickWrites& quick_writes, int fd, std::string path)
      : pool_(pool), quick_writes_(quick_writes), fd_(fd), path_(std::move(path)) {}
  RealFile(const RealFile&) = delete;
  RealFile& operator=(const RealFile&) = delete;
  ~RealFile() override { close(fd_); }

  absl::StatusOr<size_t> Read(uint64_t offset, std::span<char> buf) override {
    if (buf.size() <= kQuickReadBytesMax && ReadCached(offset, buf)) return buf.size();
    return OnPool(pool_, [&] { return ReadNow(offset, buf); });
  }
  absl::Status Write(uint64_t offset, std::span<const char> data) override {
    RealClock& clock = EventLoop::Current()->clock();
    const Instant began = clock.Now();
    // A file's first write shows nothing yet about its file system, which may be a remote one that hangs.
    if (offset == 0 || !quick_writes_.Allows(data.size(), began)) {
      return OnPool(pool_, [&] { return WriteNow(offset, data); });
    }
    absl::Status status = WriteNow(offset, data);
    quick_writes_.Note(began, clock.Now());
    return status;
  }
  absl::Status Sync() override {
    return OnPool(pool_, [&] { return SyncNow(); });
  }
  absl::Status Truncate(uint64_t size) override {
    return OnPool(pool_, [&] {
      return StatusOf(ftruncate(fd_, static_cast<off_t>(size)), path_, "ftruncate");
    });
  }
  absl::StatusOr<uint64_t> Size() override {
    return OnPool(pool_, [&]() -> absl::StatusOr<uint64_t> {
      struct stat info;
      if (fstat(fd_, &info) != 0) return ErrnoStatus(errno, path_ + ": fstat");
      return static_cast<uint64_t>(info.st_size);
    });
  }

  // On a thread that may block.
  absl::Status WriteNow(uint64_t offset, std::span<const char> data) {
    size_t done = 0;
    while (done < data.size()) {
      const ssize_t n =
          pwrite(fd_, data.data() + done, data.size() - done, static_cast<off_t>(offset + done));
      if (n < 0 && errno == EINTR) continue;
      if (n < 0) return Failed("write", offset + done);
      done += static_cast<size_t>(n);
    }
    return absl::OkStatus();
  }
  absl::Status SyncNow() { return StatusOf(fdatasync(fd_), path_, "fdatasync"); }
  const std::string& path() const { return path_; }

 private:
  absl::Status Failed(const char* what, uint64_t offset) const {
    return ErrnoStatus(errno, path_ + ": " + what + " at " + std::to_string(offset));
  }

  // Returns whether the page cache had all the bytes. Does not wait for the device.
  bool ReadCached(uint64_t offset, std::span<char> buf) const {
    const iovec part{buf.data(), buf.size()};
    return preadv2(fd_, &part, 1, static_cast<off_t>(offset), RWF_NOWAIT) == std::ssize(buf);
  }

  absl::StatusOr<size_t> ReadNow(uint64_t offset, std::span<char> buf) {
    size_t done = 0;
    while (done < buf.size()) {
      const ssize_t n =
          pread(fd_, buf.data() + done, buf.size() - done, static_cast<off_t>(offset + done));
      if (n < 0 && errno == EINTR) continue;
      if (n < 0) return Failed("read", offset + done);
      if (n == 0) break;
      done += static_cast<size_t>(n);
    }
    return done;
  }

  IoPool& pool_;
  QuickWrites& quick_writes_;
  const int fd_;
  const std::string path_;
};

int FlagsOf(env::OpenMode mode) {
  switch (mode) {
    case env::OpenMode::kRead:
      return O_RDONLY;
    case env::OpenMode::kReadWrite:
      return O_RDWR;
    case env::OpenMode::kCreate:
    case env::OpenMode::kCreatePrivate:
      return O_RDWR | O_CREAT;
    case env::OpenMode::kCreateNew:
      return O_RDWR | O_CREAT | O_EXCL;
    case env::OpenMode::kCreateOrTrim:
      return O_RDWR | O_CREAT | O_TRUNC;
  }
  return O_RDONLY;
}

// A file that is opened for writing gets new data, so other users lose the rights that an earlier release or a copy gave them. That
// fails for another owner's file, and on file systems without modes.
void DropRightsOfOthers(int fd) {
  struct stat info;
  if (fstat(fd, &info) != 0 || !S_ISREG(info.st_mode) || (info.st_mode & S_IRWXO) == 0) return;
  fchmod(fd, info.st_mode & kBitsWithoutOthers);
}

// A file that root puts in the place of another, as in a repair, must stay readable for the server's user. Only root can give it away.
absl::Status RenameNow(const std::string& from, const std::string& to) {
  struct stat old, directory;
  // In a directory that all can write to, any user could have left the old file.
  const bool is_foreign = lstat(to.c_str(), &old) == 0 && old.st_uid != geteuid() &&
                          stat((to.substr(0, to.rfind('/') + 1) + ".").c_str(), &directory) == 0 &&
                          (directory.st_mode & S_IWOTH) == 0;
  if (is_foreign && lchown(from.c_str(), old.st_uid, old.st_gid) != 0) errno = 0;
  return StatusOf(rename(from.c_str(), to.c_str()), from, "rename to " + to);
}

absl::Status SyncDirNow(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return ErrnoStatus(errno, path + ": open");
  // Some shared folders cannot sync a directory.
  const int result = fsync(fd);
  absl::Status status = StatusOf(result != 0 && errno == EINVAL ? 0 : result, path, "fsync");
  close(fd);
  return status;
}

absl::Status MakeDirNow(const std::string& path) {
  if (mkdir(path.c_str(), kDataDirMode) == 0) return absl::OkStatus();
  const int error = errno;
  struct stat info;
  const bool is_there = error == EEXIST && stat(path.c_str(), &info) == 0 && S_ISDIR(info.st_mode);
  return is_there ? absl::OkStatus() : ErrnoStatus(error, path + ": mkdir");
}

absl::StatusOr<std::vector<std::string>> ListNow(const std::string& path) {
  DIR* dir = opendir(path.c_str());
  if (dir == nullptr) return ErrnoStatus(errno, path + ": opendir");
  std::vector<std::string> names;
  errno = 0;
  while (const dirent* entry = readdir(dir)) {
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") names.emplace_back(name);
  }
  const int error = errno;
  closedir(dir);
  if (error != 0) return ErrnoStatus(error, path + ": readdir");
  std::sort(names.begin(), names.end());
  return names;
}

// The file that a path means; a link to nowhere is not made a file of its own.
absl::StatusOr<std::string> FollowLinks(const std::string& path) {
  const std::unique_ptr<char, decltype(&std::free)> real(realpath(path.c_str(), nullptr),
                                                         &std::free);
  if (real != nullptr) return std::string(real.get());
  const int error = errno;
  struct stat info;
  if (error == ENOENT && lstat(path.c_str(), &info) != 0) return path;
  return ErrnoStatus(error, path + ": realpath");
}

// A new file beside `path`, with the owner of the one there, and those bits of its mode that `kept_bits` has.
absl::StatusOr<std::unique_ptr<RealFile>> OpenSuccessor(IoPool& pool, QuickWrites& quick_writes,
                                                        const std::string& path, mode_t kept_bits) {
  struct stat old;
  const bool has_old = stat(path.c_str(), &old) == 0;
  // No other user reads the new file before it has the old one's mode.
  const mode_t mode = has_old ? S_IRUSR | S_IWUSR : kDataFileMode;
  constexpr int kNamesMax = 100;  // dead processes may have left some
  for (int i = 0; i < kNamesMax; ++i) {
    std::string name = path + ".new-" + std::to_string(getpid()) + "-" + std::to_string(i);
    const int fd = open(name.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (fd < 0 && errno == EEXIST) continue;
    if (fd < 0) return ErrnoStatus(errno, name + ": open");
    auto file = std::make_unique<RealFile>(pool, quick_writes, fd, name);
    if (!has_old) return file;
    // Only root gives files away; a member of the group may keep that.
    if (fchown(fd, old.st_uid, old.st_gid) != 0 && fchown(fd, -1, old.st_gid) != 0) errno = 0;
    if (fchmod(fd, old.st_mode & kept_bits) == 0) return file;
    const int error = errno;
    unlink(name.c_str());
    return ErrnoStatus(error, name + ": fchmod");
  }
  return absl::AlreadyExistsError(path + ": too many files of unfinished changes beside it");
}

absl::Status ReplaceNow(IoPool& pool, QuickWrites& quick_writes, const std::string& path,
                        std::span<const char> data, mode_t kept_bits) {
  const absl::StatusOr<std::string> target = FollowLinks(path);
  if (!target.ok()) return target.status();
  absl::StatusOr<std::unique_ptr<RealFile>> file =
      OpenSuccessor(pool, quick_writes, *target, kept_bits);
  if (!file.ok()) return file.status();
  const std::string& name = (*file)->path();
  absl::Status status = (*file)->WriteNow(0, data);
  if (status.ok()) status = (*file)->SyncNow();
  if (status.ok())
    status = StatusOf(rename(name.c_str(), target->c_str()), name, "rename to " + *target);
  if (!status.ok()) {
    unlink(name.c_str());
    return status;
  }
  const size_t name_begin = target->rfind('/') + 1;  // 0: no folder is named
  return SyncDirNow(name_begin == 0 ? "." : target->substr(0, name_begin));
}

// STATX_MNT_ID_UNIQUE of Linux 6.8. The plain mount id is reused, so it proves nothing.
constexpr unsigned kUniqueMountId = 0x4000;
constexpr uint32_t kZfsMagic = 0x2fc12fc1;
// The server of a network or FUSE file system may lose its cache while the mount stays.
constexpr uint32_t kLocalFileSystems[] = {EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC,
                                          F2FS_SUPER_MAGIC, TMPFS_MAGIC,     OVERLAYFS_SUPER_MAGIC,
                                          kZfsMagic};

// Returns a name that no other mount of the file's file system has in this boot, or "" if there is none.
//
// A container or a systemd unit gets new mount ids at each start, although the file system stays mounted. So the first choice is the
// directory that ext4 and XFS have in sysfs from their first mount to their last unmount: sysfs does not reuse inode numbers.
std::string MountName(const struct statx& file) {
  const absl::StatusOr<std::string> link =
      FollowLinks(fmt::format("/sys/dev/block/{}:{}", file.stx_dev_major, file.stx_dev_minor));
  for (const std::string_view type : {"ext4", "xfs"}) {
    if (!link.ok()) break;
    const std::string path = fmt::format("/sys/fs/{}{}", type, link->substr(link->rfind('/')));
    struct stat info;
    if (stat(path.c_str(), &info) == 0) return fmt::format("{}:{}", path, info.st_ino);
  }
  return (file.stx_mask & kUniqueMountId) != 0 ? std::to_string(file.stx_mnt_id) : "";
}

absl::StatusOr<uint64_t> CacheIdNow(const std::string& path) {
  struct statfs system;
  if (statfs(path.c_str(), &system) != 0) return ErrnoStatus(errno, path + ": statfs");
  if (std::ranges::count(kLocalFileSystems, static_cast<uint32_t>(system.f_type)) == 0) {
    return absl::UnimplementedError(path + ": not on a known local file system");
  }
  struct statx file = {};
  const bool found =
      statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME | kUniqueMountId, &file) == 0;
  const std::string mount = found ? MountName(file) : "";
  std::string boot;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> boot;
  if (mount.empty() || boot.empty()) {
    return absl::UnimplementedError(path + ": the kernel does not identify its boot and the mount");
  }
  // The time of creation tells a file from an earlier one with the same inode number.
  return HashBytes(fmt::format("{} {} {} {}.{}", boot, mount, file.stx_ino, file.stx_btime.tv_sec,
                               file.stx_btime.tv_nsec),
                   0);
}

absl::StatusOr<env::ScratchDisk::Space> SpaceNow(const std::string& directory) {
  struct statfs system = {};
  if (statfs(directory.c_str(), &system) != 0) return ErrnoStatus(errno, directory + ": statfs");
  const auto type = static_cast<uint32_t>(system.f_type);
  return env::ScratchDisk::Space{
      .free_bytes = system.f_bavail * static_cast<uint64_t>(system.f_bsize),
      .is_memory = type == TMPFS_MAGIC || type == RAMFS_MAGIC};
}

// Returns the descriptor of a new file without a name, or -1 and sets errno. On a file system that
// lacks O_TMPFILE, the file has a name for a moment, while it is still empty.
int OpenUnnamed(const std::string& directory) {
  int fd = open(directory.c_str(), O_TMPFILE | O_RDWR | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (fd >= 0 || (errno != EOPNOTSUPP && errno != EISDIR)) return fd;
  std::string name = directory + "/temp-scratch-XXXXXX";
  fd = mkostemp(name.data(), O_CLOEXEC);
  if (fd >= 0) unlink(name.c_str());
  return fd;
}

// The locks of this process, by device and inode: one file has many paths.
struct ProcessLocks {
  using FileId = std::pair<dev_t, ino_t>;

  static ProcessLocks& Get() {
    static auto* const locks = new ProcessLocks;  // threads of the pool may outlive main
    return *locks;
  }
  static std::optional<FileId> IdOf(const std::string& path) {
    struct stat info;
    if (stat(path.c_str(), &info) != 0) return std::nullopt;
    return FileId(info.st_dev, info.st_ino);
  }

  std::mutex mutex;
  std::map<FileId, int> descriptors;
};

// Unlinks before it unlocks, so that no process holds the lock of a file that is about to lose its name.
absl::Status RemoveNow(const std::string& path) {
  ProcessLocks& locks = ProcessLocks::Get();
  const std::optional<ProcessLocks::FileId> id = ProcessLocks::IdOf(path);
  std::unique_lock guard(locks.mutex);
  const auto held = id ? locks.descriptors.find(*id) : locks.descriptors.end();
  if (held == locks.descriptors.end()) guard.unlock();  // a large file takes long
  absl::Status status = StatusOf(std::remove(path.c_str()), path, "remove");
  if (guard.owns_lock()) {
    close(held->second);
    locks.descriptors.erase(held);
  }
  return status;
}

}  // namespace

absl::Status LockFile(const std::string& path) {
  ProcessLocks& locks = ProcessLocks::Get();
  const std::lock_guard guard(locks.mutex);
  for (;;) {
    const std::optional<ProcessLocks::FileId> known = ProcessLocks::IdOf(path);
    if (known && locks.descriptors.contains(*known)) return absl::OkStatus();
    int fd = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, kDataFileMode);
    // Another user's process may have left the file.
    if (fd < 0 && errno == EACCES && known) fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (fd < 0) return ErrnoStatus(errno, path + ": open");
    struct stat info;
    if (flock(fd, LOCK_EX | LOCK_NB) != 0 || fstat(fd, &info) != 0) {
      const int error = errno;
      close(fd);
      if (error != EWOULDBLOCK) return ErrnoStatus(error, path + ": flock");
      return absl::FailedPreconditionError(path + ": another process has the lock");
    }
    const ProcessLocks::FileId id(info.st_dev, info.st_ino);
    if (ProcessLocks::IdOf(path) == id) {
      locks.descriptors[id] = fd;
      return absl::OkStatus();
    }
    close(fd);  // its last holder has removed it since the open
  }
}

void UnlockFiles() {
  ProcessLocks& locks = ProcessLocks::Get();
  const std::lock_guard guard(locks.mutex);
  for (const auto& [id, descriptor] : locks.descriptors) close(descriptor);
  locks.descriptors.clear();
}

bool QuickWrites::Allows(size_t bytes, Instant now) const {
  return bytes <= kQuickBytesMax && enabled_.load(std::memory_order_relaxed) && pool_.idle() &&
         now.ns >= not_before_ns_.load(std::memory_order_relaxed);
}

void QuickWrites::Note(Instant began, Instant ended) {
  if (ended - began < kSlowWrite) return;
  not_before_ns_.store((ended + kPoolAfterSlowWrite).ns, std::memory_order_relaxed);
}

absl::StatusOr<std::unique_ptr<env::File>> RealDisk::Open(std::string_view path,
                                                          env::OpenMode mode) {
  std::string name(path);
  return OnPool(pool_, [&]() -> absl::StatusOr<std::unique_ptr<env::File>> {
    const mode_t rights = mode == env::OpenMode::kCreatePrivate ? S_IRUSR | S_IWUSR : kDataFileMode;
    const int fd = open(name.c_str(), FlagsOf(mode) | O_CLOEXEC, rights);
    if (fd < 0) return ErrnoStatus(errno, name + ": open");
    if (mode != env::OpenMode::kRead) DropRightsOfOthers(fd);
    return std::unique_ptr<env::File>(new RealFile(pool_, quick_writes_, fd, name));
  });
}

absl::Status RealDisk::Rename(std::string_view from, std::string_view to) {
  const std::string old_name(from);
  const std::string new_name(to);
  return OnPool(pool_, [&] { return RenameNow(old_name, new_name); });
}

absl::Status RealDisk::Remove(std::string_view path) {
  const std::string name(path);
  return OnPool(pool_, [&] { return RemoveNow(name); });
}

absl::Status RealDisk::MakeDir(std::string_view path) {
  const std::string name(path);
  return OnPool(pool_, [&] { return MakeDirNow(name); });
}

absl::Status RealDisk::SyncDir(std::string_view path) {
  const std::string name(path);
  return OnPool(pool_, [&] { return SyncDirNow(name); });
}

absl::StatusOr<std::vector<std::string>> RealDisk::List(std::string_view path) {
  const std::string name(path);
  return OnPool(pool_, [&] { return ListNow(name); });
}

absl::Status RealDisk::Lock(std::string_view path) {
  const std::string name(path);
  return OnPool(pool_, [&] { return LockFile(name); });
}

absl::Status RealDisk::Replace(std::string_view path, std::span<const char> data) {
  const std::string name(path);
  return OnPool(pool_, [&] { return ReplaceNow(pool_, quick_writes_, name, data, ALLPERMS); });
}

absl::Status RealDisk::ReplacePrivately(std::string_view path, std::span<const char> data) {
  const std::string name(path);
  return OnPool(pool_,
                [&] { return ReplaceNow(pool_, quick_writes_, name, data, kBitsWithoutOthers); });
}

absl::StatusOr<uint64_t> RealDisk::CacheId(std::string_view path) {
  const std::string name(path);
  return OnPool(pool_, [&] { return CacheIdNow(name); });
}

absl::StatusOr<env::ScratchDisk::Space> RealDisk::SpaceOf(std::string_view directory) {
  const std::string name(directory);
  return OnPool(pool_, [&] { return SpaceNow(name); });
}

absl::StatusOr<std::unique_ptr<env::File>> RealDisk::OpenScratch(std::string_view directory) {
  const std::string name(directory);
  return OnPool(pool_, [&]() -> absl::StatusOr<std::unique_ptr<env::File>> {
    const int fd = OpenUnnamed(name);
    if (fd < 0) return ErrnoStatus(errno, name + ": open a scratch file");
    return std::make_unique<RealFile>(pool_, quick_writes_, fd, "a scratch file in " + name);
  });
}

absl::StatusOr<std::unique_ptr<env::BlockFile>> RealDisk::OpenBlockFile(std::string_view directory,
                                                                        uint64_t size_bytes) {
  const std::string name(directory);
  const absl::StatusOr<int> fd = OnPool(pool_, [&]() -> absl::StatusOr<int> {
    const int opened = OpenUnnamed(name);
    if (opened < 0) return ErrnoStatus(errno, "a file cannot be created there");
    return opened;
  });
  if (!fd.ok()) return fd.status();
  return MakeBlockFile(*fd, name, size_bytes, pool_, aio_queues_);
}

}  // namespace norn::server
