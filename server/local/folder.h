#pragma once
// Folder: the parent's `dir`.
//
//   parent.lock      held by the parent, so a second start is refused
//   children.lock    held by the parent and inherited by its nodes, so a new parent can wait for those of one that was killed
//   cluster.secret   mode 0600
//   founded          is there once the cluster has served
//   node-N/          a node's `dir`. The folders are the only record of how many nodes there are
//   released-*/      of a node that was released, until it is deleted
//
// All calls block.

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "engine/config/options.h"
#include "server/local/descriptor.h"

namespace norn::server::local {

class Folder {
 public:
  // Makes `dir`, which is absolute, if it is missing. `on_wait` is called if nodes of an earlier parent still run, which it waits for.
  // FailedPrecondition: another parent has it, or it holds other data.
  static absl::StatusOr<Folder> Open(const config::Options& options,
                                     const std::function<void()>& on_wait);

  const std::string& dir() const { return dir_; }
  const std::string& secret() const { return secret_; }
  int children_lock() const { return children_lock_.fd(); }

  bool IsFounded() const;
  absl::Status MarkFounded() const;

  // The highest number of a node, plus 1.
  uint32_t CountNodes() const;
  // Makes the folder of a node that is down, if it is missing, and gives it the users and options that were set at the endpoint.
  // Otherwise its own port would take an old password until it has caught up.
  absl::Status PrepareNode(uint32_t number) const;
  // From here on the node has no folder, even after a crash.
  absl::Status ReleaseNode(uint32_t number) const;
  absl::Status DeleteReleased() const;

 private:
  Folder() = default;
  std::string PathOf(std::string_view name) const;
  absl::Status Lock(const std::function<void()>& on_wait);
  absl::Status CheckContents(const config::Options& options) const;
  absl::Status ReadSecret();

  std::string dir_;
  std::string secret_;
  Descriptor parent_lock_;
  Descriptor children_lock_;
};

}  // namespace norn::server::local
