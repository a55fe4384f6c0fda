#pragma once
// What --restore, --check and --list share for an archive, and for a backup in S3.

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include "engine/node/node.h"
#include "net/backup/archive/object_names.h"
#include "net/backup/archive/sealed_store.h"
#include "net/backup/store/location.h"
#include "net/backup/tool/stored/bucket_backup.h"

namespace norn::server {

// A private directory in $TMPDIR or /tmp, which goes with this object.
class ScratchDirectory {
 public:
  static absl::StatusOr<ScratchDirectory> Make() {
    const char* const parent = std::getenv("TMPDIR");
    std::string path = fmt::format("{}/norn-XXXXXX", parent && *parent != '\0' ? parent : "/tmp");
    if (::mkdtemp(path.data()) != nullptr) return ScratchDirectory(std::move(path));
    return absl::FailedPreconditionError(
        fmt::format("cannot make {} (TMPDIR): {}", path, std::strerror(errno)));
  }

  ScratchDirectory(ScratchDirectory&& other) noexcept : path_(std::exchange(other.path_, {})) {}
  ScratchDirectory& operator=(ScratchDirectory&&) = delete;
  ~ScratchDirectory() {
    std::error_code ignored;
    if (!path_.empty()) std::filesystem::remove_all(path_, ignored);
  }

  const std::string& path() const { return path_; }

 private:
  explicit ScratchDirectory(std::string path) : path_(std::move(path)) {}

  std::string path_;
};

struct StoredSource {
  enum class Kind : uint8_t { kNothing, kArchive, kBackup };

  std::unique_ptr<net::archive::SealedStore> store;
  Kind kind = Kind::kNothing;
};

// Tells whether `path` is a URL, or a directory with an archive. Parks.
inline bool IsStoredSource(env::Env& env, const std::string& path) {
  return path.find("://") != std::string::npos ||
         env.disk().List(path + "/" + net::archive::kHistoryDirectory).ok();
}

// Finds out what lies at `url`. Parks.
inline absl::StatusOr<StoredSource> OpenStore(Node& node, const std::string& url) {
  constexpr Duration kPatience = Duration::Seconds(60);
  const config::Options& options = node.config().options;
  if (absl::Status s = net::store::CheckLocation(url, options); !s.ok()) return s;
  StoredSource source{net::archive::SealedStore::Open(node.env(), url, options, kPatience)};
  using Kind = StoredSource::Kind;
  for (const auto& [directory, kind] :
       {std::pair<std::string, Kind>(net::backup::kBucketBackupDirectory, Kind::kBackup),
        std::pair<std::string, Kind>(net::archive::kHistoryDirectory, Kind::kArchive),
        std::pair<std::string, Kind>(net::archive::kBaseDirectory, Kind::kArchive)}) {
    bool has_object = false;
    const absl::Status status = source.store->List(directory, "", [&](std::string_view) {
      has_object = true;
      return false;
    });
    if (!status.ok()) return status;
    if (has_object) source.kind = kind;
  }
  return source;
}

// The same; NotFound: there is nothing.
inline absl::StatusOr<StoredSource> OpenStoredSource(Node& node, const std::string& url) {
  absl::StatusOr<StoredSource> source = OpenStore(node, url);
  if (!source.ok() || source->kind != StoredSource::Kind::kNothing) return source;
  return absl::NotFoundError(fmt::format("{} has neither an archive nor a backup", url));
}

}  // namespace norn::server
