#pragma once
// A primary's side of a backup: the command SNAPSHOT, by which one client fetches a snapshot and chooses its point in time (the cut).
//
//   SOURCES  which node owns which slots, as this node sees it
//   PREPARE  takes this node's turn to write a snapshot, so that CUT will not wait for another
//   HOLD     holds back writes, and answers when those that had begun are over
//   CUT      cuts the snapshot and lets writes go on; answers with the slots that the node owned, imported and migrated at the cut
//   READ     the next bytes, perhaps none; null after the last
//   DROP     ends the offer
//   PERSIST  for a restore: makes the node's data durable; 1 when it is, 0 to be asked again
//   SETTINGS the shared users and options (engine/shared_config/settings_script.h)
//
//   O1  The data does not change from HOLD's reply to the cut. The client sends no CUT before all nodes have answered HOLD, so there
//       is a moment at which every node had the data of its cut.
//   O2  Writes are held for at most kHoldMax; then the offer fails. It fails too when its client is silent, or the node shuts down.
//   O3  CUT succeeds only if no other node could be this shard's primary at the cut, and what it shows is committed.
//
// Errors that begin with TRYAGAIN or BUSY end the offer, and another attempt may succeed.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "engine/command/backup_control.h"
#include "engine/node/node.h"
#include "net/peer/directory.h"
#include "net/replication/replication.h"
#include "net/services/service.h"

namespace norn::net::backup {

class SnapshotOffer final : public Service, public BackupControl {
 public:
  static constexpr Duration kHoldMax = Duration::Millis(500);

  explicit SnapshotOffer(const ServiceContext& service)
      : node_(service.node),
        replication_(service.replication),
        peers_(service.cluster == nullptr ? nullptr : &service.cluster->peers()) {
    node_.parts().backup = this;
  }

  void Run(std::string_view verb, const Session& session, ReplyWriter& reply) override;

 private:
  class Offer;
  struct Answer;

  void ListSources(const Session& session, ReplyWriter& reply);
  // Executor 0.
  Answer Step(std::string_view verb, ClientId client);
  Answer MakeOffer(ClientId client);
  Answer Persist(ClientId client);
  Answer Settings();

  Node& node_;
  Replication& replication_;
  PeerDirectory* const peers_;
  std::shared_ptr<Offer> offer_;  // the last one
};

}  // namespace norn::net::backup
