#include "server/local/folder.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/config/cluster_secrets.h"
#include "engine/config/table.h"
#include "engine/shared_config/codec.h"
#include "net/services/elastic/provider/provider.h"
#include "server/env/errno_status.h"
#include "server/local/node_configs.h"

namespace norn::server::local {
namespace {

constexpr mode_t kPrivateFile = 0600;
constexpr mode_t kPrivateFolder = 0700;
constexpr std::string_view kFoundedFile = "founded";
constexpr std::string_view kReleasedPrefix = "released-";

bool IsThere(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

// Empty if it is missing.
std::string BytesOfFile(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
}

absl::Status SyncFolder(const std::string& path) {
  const Descriptor folder(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (folder.is_open() && ::fsync(folder.fd()) == 0) return absl::OkStatus();
  return ErrnoStatus(errno, path);
}

// Atomic and durable.
absl::Status WritePrivateFile(const std::string& path, std::string_view bytes) {
  const std::string draft = path + ".new";
  ::unlink(draft.c_str());
  const Descriptor file(
      ::open(draft.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, kPrivateFile));
  if (!file.is_open()) return ErrnoStatus(errno, draft);
  if (absl::Status written = WriteWhole(file, bytes, draft); !written.ok()) return written;
  if (::fsync(file.fd()) != 0 || ::rename(draft.c_str(), path.c_str()) != 0) {
    return ErrnoStatus(errno, path);
  }
  return SyncFolder(std::filesystem::path(path).parent_path());
}

std::vector<std::string> NamesIn(const std::string& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error)) {
    names.push_back(at->path().filename());
  }
  return names;
}

// Returns nullopt unless NodeName gives that name.
std::optional<uint32_t> NumberOfNode(std::string_view name) {
  const uint64_t number = ParseUint64(name.substr(name.rfind('-') + 1)).value_or(UINT64_MAX);
  if (number >= net::elastic::kFleetSizeMax) return std::nullopt;
  const auto small = static_cast<uint32_t>(number);
  return name == NodeName(small) ? std::optional(small) : std::nullopt;
}

}  // namespace

absl::StatusOr<Folder> Folder::Open(const config::Options& options,
                                    const std::function<void()>& on_wait) {
  Folder folder;
  folder.dir_ = options.dir;
  std::error_code error;
  if (std::filesystem::create_directories(options.dir, error)) {
    ::chmod(options.dir.c_str(), kPrivateFolder);
  }
  if (error)
    return ErrnoStatus(error.value(), fmt::format("cannot make '{}' (option dir)", options.dir));
  if (absl::Status locked = folder.Lock(on_wait); !locked.ok()) return locked;
  if (absl::Status fits = folder.CheckContents(options); !fits.ok()) return fits;
  if (absl::Status secret = folder.ReadSecret(); !secret.ok()) return secret;
  return folder;
}

std::string Folder::PathOf(std::string_view name) const { return fmt::format("{}/{}", dir_, name); }

absl::Status Folder::Lock(const std::function<void()>& on_wait) {
  const auto open = [this](std::string_view name) {
    return Descriptor(::open(PathOf(name).c_str(), O_RDWR | O_CREAT | O_CLOEXEC, kPrivateFile));
  };
  parent_lock_ = open("parent.lock");
  if (!parent_lock_.is_open() || ::flock(parent_lock_.fd(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return ErrnoStatus(errno, PathOf("parent.lock"));
    return absl::FailedPreconditionError(
        fmt::format("another norn-server already runs the cluster in '{}' (option dir)", dir_));
  }
  children_lock_ = open("children.lock");
  if (!children_lock_.is_open()) return ErrnoStatus(errno, PathOf("children.lock"));
  if (::flock(children_lock_.fd(), LOCK_EX | LOCK_NB) == 0) return absl::OkStatus();
  on_wait();
  if (::flock(children_lock_.fd(), LOCK_EX) == 0) return absl::OkStatus();
  return ErrnoStatus(errno, PathOf("children.lock"));
}

absl::Status Folder::CheckContents(const config::Options& options) const {
  if (IsFounded() && CountNodes() == 0) {
    return absl::FailedPreconditionError(fmt::format(
        "the folders of the nodes are missing in '{}': put them back, or use an empty dir", dir_));
  }
  if (IsThere(PathOf(kSecretFile)) || CountNodes() > 0) return absl::OkStatus();
  for (const std::string& name :
       {options.dbfilename, options.appenddirname, options.cluster_config_file}) {
    if (!IsThere(PathOf(name))) continue;
    return absl::FailedPreconditionError(fmt::format(
        "'{}' holds the data of another server ({}), which the cluster would not serve: "
        "use an empty dir, and move the data with --backup and --restore",
        dir_, name));
  }
  return absl::OkStatus();
}

absl::Status Folder::ReadSecret() {
  config::Options options = config::Defaults();
  const std::string& path = options.cluster_secret_file = PathOf(kSecretFile);
  if (!IsThere(path)) {
    std::array<uint8_t, 32> random;
    if (::getentropy(random.data(), random.size()) != 0) return ErrnoStatus(errno, "getentropy");
    const std::string text = fmt::format("{:02x}\n", fmt::join(random, ""));
    if (absl::Status written = WritePrivateFile(path, text); !written.ok()) return written;
  }
  if (::chmod(path.c_str(), kPrivateFile) != 0) return ErrnoStatus(errno, path);
  const auto secrets = config::ClusterSecrets(options, BytesOfFile(path));
  if (!secrets.ok()) {
    return absl::FailedPreconditionError(
        fmt::format("{}. Delete {} to get a new secret", MessageOf(secrets.status()), path));
  }
  secret_ = secrets->at(0);
  return absl::OkStatus();
}

bool Folder::IsFounded() const { return IsThere(PathOf(kFoundedFile)); }

absl::Status Folder::MarkFounded() const { return WritePrivateFile(PathOf(kFoundedFile), ""); }

uint32_t Folder::CountNodes() const {
  uint32_t count = 0;
  for (const std::string& name : NamesIn(dir_)) {
    if (const std::optional<uint32_t> number = NumberOfNode(name))
      count = std::max(count, *number + 1);
  }
  return count;
}

absl::Status Folder::PrepareNode(uint32_t number) const {
  const std::string folder = NodeFolder(dir_, number);
  if (::mkdir(folder.c_str(), kPrivateFolder) == 0) {
    if (absl::Status synced = SyncFolder(dir_); !synced.ok()) return synced;
  } else if (errno != EEXIST) {
    return ErrnoStatus(errno, folder);
  }
  const std::string name = config::Defaults().cluster_config_file + ".shared";
  const std::string path = fmt::format("{}/{}", folder, name);
  const absl::StatusOr<shared_config::Stored> known =
      shared_config::DecodeFile(BytesOfFile(PathOf(name)));
  absl::StatusOr<shared_config::Stored> own = shared_config::DecodeFile(BytesOfFile(path));
  // A node with a damaged file does not start, and says so.
  if (!known.ok() || !own.ok() || !own->state.Merge(known->state)) return absl::OkStatus();
  return WritePrivateFile(
      path, shared_config::EncodeFile(own->node, std::max(own->clock, known->clock), own->state));
}

absl::Status Folder::ReleaseNode(uint32_t number) const {
  const std::string folder = NodeFolder(dir_, number);
  const std::string released = PathOf(fmt::format("{}{}", kReleasedPrefix, NodeName(number)));
  if (::rename(folder.c_str(), released.c_str()) != 0 && errno != ENOENT)
    return ErrnoStatus(errno, folder);
  return SyncFolder(dir_);
}

absl::Status Folder::DeleteReleased() const {
  for (const std::string_view name : NamesIn(dir_)) {
    if (!name.starts_with(kReleasedPrefix) || !NumberOfNode(name.substr(kReleasedPrefix.size())))
      continue;
    std::error_code error;
    std::filesystem::remove_all(PathOf(name), error);
    if (error) return ErrnoStatus(error.value(), PathOf(name));
  }
  return absl::OkStatus();
}

}  // namespace norn::server::local
