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

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/work_pace.h"
#include "engine/config/options.h"
#include "engine/env/env.h"
#include "engine/persist/byte_source.h"
#include "net/backup/store/object_store.h"

namespace norn::net::archive {

// The id of the key of an object that is not encrypted.
inline constexpr char kNoKey[] = "none";

struct KeyRing {
  // Without a path there are no keys. InvalidArgument: the file is malformed. Parks.
  static absl::StatusOr<KeyRing> Read(env::Disk& disk, const std::string& path);

  // Returns the ids of the keys that it can read, the one that seals first. An id is hexadecimal, or kNoKey.
  std::vector<std::string> Ids() const;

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
  size_t parallelism() const override { return inner_->parallelism(); }
  absl::Status ForEach(size_t count, Work work) override { return inner_->ForEach(count, work); }
  void CloseSpareConnections() override { inner_->CloseSpareConnections(); }

  // For objects without contents.
  store::ObjectStore& unsealed() { return *inner_; }
  // KeyRing::Ids of the key file as it is now.
  absl::StatusOr<std::vector<std::string>> KeyIds();
  // Returns the id of the key that has sealed an object, from its first bytes. DataLoss: it is missing or damaged.
  absl::StatusOr<std::string> KeyOf(const std::string& name);
  // Finds those errors of GetNeeded that show in the first bytes.
  absl::Status Probe(const std::string& name);

 private:
  env::Env& env_;
  const std::unique_ptr<store::ObjectStore> inner_;
  const std::string key_file_;
};

// Get for an object that others refer to: if it is missing, that is DataLoss.
absl::StatusOr<std::string> GetNeeded(store::ObjectStore& store, const std::string& name);
// Tells whether the error of GetNeeded will last: the object is gone or damaged, or its key is.
bool IsUnreadable(const absl::Status& error);
// Returns the error for an object that cannot be decoded.
absl::Status DamagedObject(std::string_view name);

inline constexpr size_t kPartBytesMax = size_t{16} * 1024 * 1024;
// What a tool transfers at once.
inline constexpr size_t kBatchBytesMax = 8 * kPartBytesMax;

// Reads a file that is stored as parts (PartPath), several of them at once.
class PartSource final : public persist::ByteSource {
 public:
  PartSource(
      store::ObjectStore& store, std::string prefix, uint64_t parts,
      std::function<void()> on_part = [] {})
      : store_(store), prefix_(std::move(prefix)), parts_(parts), on_part_(std::move(on_part)) {}

  absl::StatusOr<size_t> Read(std::span<char> buf) override;

 private:
  absl::Status Fetch();

  store::ObjectStore& store_;
  const std::string prefix_;
  const uint64_t parts_;
  const std::function<void()> on_part_;
  uint64_t next_ = 0;
  size_t part_bytes_ = kPartBytesMax;
  std::deque<std::string> fetched_;
  size_t read_bytes_ = 0;  // of the first of them
};

}  // namespace norn::net::archive
