#pragma once
// What the workloads of the archive share: its store, and norn-server --restore into a reference server.

#include <memory>
#include <string>

#include "engine/node/node.h"
#include "net/backup/tool/stored/archive_restore.h"
#include "scenarios/testbed/workloads/archive/simulated_s3.h"
#include "scenarios/testbed/workloads/concurrent/dataset.h"
#include "scenarios/testbed/workloads/reference/reference_server.h"

namespace norn::scenarios::workloads {

// Starts it on a new machine.
std::shared_ptr<SimulatedS3> StartSimulatedS3(Site& site);
// Returns the bucket as it is at this instant, read-only. `key_file` is on the site's machine.
net::archive::SealedStore CopyOfBucket(Site& site, const SimulatedS3& s3,
                                       std::string key_file = "");

class ArchiveRestorer {
 public:
  explicit ArchiveRestorer(Site& site);

  ReferenceServer& target() { return target_; }

  absl::Status Try(net::archive::SealedStore& store, const net::backup::ArchiveMoment& moment);
  // An error fails the run.
  void Restore(net::archive::SealedStore& store, const net::backup::ArchiveMoment& moment);

 private:
  Site& site_;
  ReferenceServer target_;
  const std::unique_ptr<Node> tool_;
};

}  // namespace norn::scenarios::workloads
