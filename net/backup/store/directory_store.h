#pragma once
// DirectoryStore: objects as files that only their owner may read. Several processes may share the directory.
//
// A file is written under a name that begins with a dot, which listings skip, and then renamed.

#include <string>
#include <utility>

#include "engine/env/env.h"
#include "net/backup/store/object_store.h"

namespace norn::net::store {

class DirectoryStore final : public ObjectStore {
 public:
  // The first Put creates `root`.
  DirectoryStore(env::Env& env, std::string root) : env_(env), root_(std::move(root)) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override;
  absl::StatusOr<std::string> Get(const std::string& name) override;
  absl::Status List(const std::string& directory, std::string_view after, Visit visit) override;
  absl::Status Remove(const std::string& name) override;
  absl::StatusOr<std::string> Peek(const std::string& name, size_t bytes) override;

 private:
  absl::Status WriteSynced(const std::string& path, std::string_view bytes);

  env::Env& env_;
  const std::string root_;
};

// Creates the directory and those above it, durably. Parks.
absl::Status MakeDirectories(env::Disk& disk, const std::string& path);

}  // namespace norn::net::store
