#pragma once
// ArchiveView: an archive as a tool has listed it. Nodes may write to it meanwhile. Calls that return a status park.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "net/backup/archive/restore_plan.h"
#include "net/backup/archive/sealed_store.h"
#include "net/backup/tool/shard_file.h"

namespace norn::net::backup {

class ArchiveView {
 public:
  // The arguments must outlive this object.
  ArchiveView(env::Env& env, archive::SealedStore& store, const Tell& tell)
      : env_(env), store_(store), tell_(tell) {}

  enum class Logs : uint8_t { kNone, kTails, kAll };
  // Required by all that follows. It invalidates what was returned before.
  absl::Status Load(Logs logs, int64_t of_interest_unix_ms = archive::kEndOfTimeMs);

  env::Env& env() const { return env_; }
  archive::SealedStore& store() const { return store_; }
  const Tell& tell() const { return tell_; }
  archive::Catalog& catalog() { return catalog_; }
  const archive::Owners& owners() const { return *owners_; }
  // The catalog has all that they refer to.
  const std::vector<archive::MarkName>& marks() const { return marks_; }

  // Returns all owners if `name` is empty. NotFound: there is no such owner.
  absl::StatusOr<std::vector<const archive::Owner*>> OwnersNamed(const std::string& name) const;
  archive::PlanScope ScopeOf(const archive::Owner& owner) {
    return {store_, catalog_, *owners_, owner.histories};
  }
  // Returns "FLUSHALL", or "FLUSHDB" with its database if the log shortly before tells that. Parks.
  std::string DescribeFlush(const archive::FlushEvent& flush);
  // Returns "wrote from ... to ..., and began empty (port 6379, dir /data)". Parks.
  std::string DescribeOwner(const archive::Owner& owner) const;
  // Says why, and parks.
  void AwaitHeartbeat(int64_t span_ms) const;

 private:
  env::Env& env_;
  archive::SealedStore& store_;
  const Tell& tell_;
  std::vector<archive::MarkName> marks_;
  archive::Catalog catalog_;
  std::unique_ptr<archive::Owners> owners_;
};

std::string DescribeLatest(const archive::RestorePlan& plan);

// --forget: removes an owner that has stopped, or lets the end of a history expire whose shard came back empty. Parks.
absl::Status ForgetInArchive(ArchiveView& view, const std::string& name, bool dry_run);

}  // namespace norn::net::backup
