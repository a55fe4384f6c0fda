#pragma once
// SealedStore: an ObjectStore whose objects are compressed, and verified when they are read. With a key they are encrypted too.
//
//   "NORN" | format 1 | 0 |                   zstd frame  | CRC-64 of the name and all before
//   "NORN" | format 1 | 1 | key id | salt | E(zstd frame) | GCM tag, which also covers the name and the bytes before the frame
//
// Each object has its own AES key: the HMAC-SHA256 of its random salt under the key from the file.
//
//   S1  With a key file, an object that is not encrypted is refused, unless the file has the line "none".
//
// The work is done in pieces of less than a millisecond, between which other fibers run.

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/work_pace.h"
#include "engine/config/options.h"
#include "engine/env/env.h"
#include "engine/persist/byte_source.h"
#include "net/store/object_store.h"

namespace norn::net::archive {

struct KeyRing {
  // Without a path there are no keys. InvalidArgument: the file is malformed. Parks.
  static absl::StatusOr<KeyRing> Read(env::Disk& disk, const std::string& path);

  std::vector<std::string> keys = {};  // the first encrypts
  bool reads_plain = true;
};

// Returns a pace that yields to other fibers.
WorkPace YieldingPace(env::Executor& executor);

class SealedStore final : public store::ObjectStore {
 public:
  // The key file is read for each object, so it may change.
  SealedStore(env::Env& env, std::unique_ptr<store::ObjectStore> inner, std::string key_file)
      : env_(env), inner_(std::move(inner)), key_file_(std::move(key_file)) {}

  // Requires store::CheckLocation.
  static std::unique_ptr<SealedStore> Open(env::Env& env, const std::string& url,
                                           const config::Options& options, Duration patience);

  absl::Status Put(const std::string& name, std::string_view bytes) override;
  // DataLoss: it is damaged. Unauthenticated: its key is missing, or S1. Unimplemented: it is of a later format.
  absl::StatusOr<std::string> Get(const std::string& name) override;
  absl::Status List(const std::string& directory, std::string_view after, Visit visit) override {
    return inner_->List(directory, after, visit);
  }
  absl::Status Remove(const std::string& name) override { return inner_->Remove(name); }

 private:
  env::Env& env_;
  const std::unique_ptr<store::ObjectStore> inner_;
  const std::string key_file_;
};

// Get for an object that others refer to: if it is missing, that is DataLoss.
absl::StatusOr<std::string> GetNeeded(store::ObjectStore& store, const std::string& name);
// Returns the error for an object that cannot be decoded.
absl::Status DamagedObject(std::string_view name);

// Reads a file that is stored as parts (PartPath).
class PartSource final : public persist::ByteSource {
 public:
  PartSource(store::ObjectStore& store, std::string prefix, uint64_t parts)
      : store_(store), prefix_(std::move(prefix)), parts_(parts) {}

  absl::StatusOr<size_t> Read(std::span<char> buf) override;

 private:
  store::ObjectStore& store_;
  const std::string prefix_;
  const uint64_t parts_;
  uint64_t next_ = 0;
  std::string part_;
  size_t read_bytes_ = 0;  // of part_
};

}  // namespace norn::net::archive
