#pragma once
// The data id of this node (S6 of engine/cluster/vote/sync_keeper.h), and the file beside nodes.conf that lets it outlive the process.
//
// A start keeps the id only if the file vouches for the data that was loaded. It says one of:
//
//   log <id>                         the append-only log holds all that the node acknowledged: with appendfsync always, or after a
//                                    clean shutdown
//   snapshot <id> <history> <end>    after a clean shutdown: the last write ended at that offset, which a snapshot must reach
//
//   D1  While the file may vouch, the node acknowledges and commits only what its log has synced.
//   D2  The file is written only after the log is synced, and is empty before a node with a new id does anything.
//
// It cannot notice a log that was cut by hand or restored from a backup: whoever does that deletes the file.
//
// Executor 0.

#include "absl/status/status.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "engine/replication/primary.h"

#include <cstdint>
#include <string>

namespace norn::net {

class DataId {
 public:
  DataId(Node& node, const PrimaryStream& stream);

  // Takes the id of the file if that vouches for the data just loaded, and a new one otherwise. An error: the file cannot be read or
  // emptied. Parks.
  absl::Status Load(bool at_start);
  // From now on keeps the file as the options want it.
  void Maintain();

  // 0: none.
  uint64_t value() const { return id_; }
  // D1
  bool needs_sync() const { return vouches_; }
  // Parks until all that ran so far is as safe as D1 requires. False: it cannot be now.
  bool AwaitSafe();

  // The data no longer holds what was acknowledged. Never parks.
  void Renew();
  // The same before the data is replaced: leaves no id until Renew. Parks until the file is empty.
  void Discard();
  // At the end of the process, when nothing more is acknowledged. `end`: of the last write. Parks.
  void Seal(StreamOffset end);

 private:
  uint64_t IdVouchedBy(const std::string& text) const;
  std::string Wanted() const;
  std::string LogText() const;
  absl::Status Write(const std::string& text);
  void Run();
  const config::Options& options() const { return node_.state(0).options(); }
  std::string Path() const { return options().cluster_config_file + ".data-id"; }

  Node& node_;
  const PrimaryStream& stream_;
  uint64_t id_ = 0;
  std::string written_;
  bool vouches_ = false;  // the file may be other than empty
  bool maintained_ = false;
  bool writing_ = false;
  bool sealed_ = false;
  WaitQueue changed_;
};

}  // namespace norn::net
