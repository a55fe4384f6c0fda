#pragma once
// The target's side of slot migrations: it runs the commands that the source sends, hides the keys until it owns their slots, and
// takes the slots over. It also handles the commands that replicas of both sides receive.
//
// Executor 0.

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/cluster/commands/cluster_commands.h"
#include "engine/exec/dispatcher.h"
#include "net/migration/migration_context.h"
#include "net/migration/move_durability.h"

namespace norn::net {

class SlotImports : private ReplySink {
 public:
  struct Import {
    explicit Import(cluster::SlotImport machine) : machine(std::move(machine)) {}
    cluster::SlotImport machine;
    Instant heard;
    Instant report_at;
    Session session;
    std::string parts;   // the beginning of the next DATA
    bool hidden = true;  // its slots and their received keys are hidden
    bool cleaning = false;
    std::optional<uint64_t> saved_bytes;  // of the stream, when a save was last asked for
  };

  SlotImports(MigrationContext& context, TlsEndpoint& tls)
      : context_(context), durability_(context, tls), dispatcher_(context.node.state(0)) {}

  // SYNCSLOTS: exactly one reply. Parks.
  void OnSync(const cluster::ClusterCall& call);
  // Ends the imports whose source has gone silent, or all imports if this node is no longer a primary. Never parks.
  void Tick(Duration silence);
  // Returns the slots that have keys here but are not yet owned by this node.
  cluster::SlotSet importing() const;
  // Call when slot ownership in the node's view has changed, or the resulting actions have finished. Never parks.
  void OnRoutes();
  // Hides or shows the local keys according to slot ownership. Requires: no token is held. Parks.
  void HideKeys();
  // The same for slots that have just been added to MigrationContext::leaving, without waiting for other partitions than theirs.
  void HideKeysOf(const cluster::SlotSet& slots);

  MoveDurability& durability() { return durability_; }

  // The latest first.
  std::list<std::shared_ptr<Import>>& all() { return imports_; }
  const std::list<std::shared_ptr<Import>>& all() const { return imports_; }

 private:
  void OnEstablish(const cluster::ClusterCall& call);
  std::shared_ptr<Import> FindActive(const cluster::ClusterCall& call);
  void OnPart(const cluster::ClusterCall& call);
  void OnData(const cluster::ClusterCall& call);
  void OnPersist(const cluster::ClusterCall& call);
  void OnReady(const cluster::ClusterCall& call);
  void OnTake(const cluster::ClusterCall& call);
  void OnDrop(const cluster::ClusterCall& call);
  void OnOrder(const cluster::ClusterCall& call);
  std::string RunCommands(Import& job, std::string_view bytes);
  void JudgeReplies();
  std::string_view TakeOver(Import& job, uint64_t end, uint64_t epoch_max);
  void CleanUp(Import& job);
  void CleanUpAll();
  void OutbidGrant();
  cluster::SlotSet HiddenSlots();
  std::shared_ptr<Import> FindImport(std::string_view name);
  void Report(Import& job);
  bool Drain() override {
    JudgeReplies();
    return true;
  }
  bool Gone() const override { return !context_.Leads(); }

  MigrationContext& context_;
  MoveDurability durability_;
  std::list<std::shared_ptr<Import>> imports_;
  cluster::SlotSet hidden_;     // as the shards were told
  bool hides_foreign_ = false;  // what a replica must not show
  bool hide_due_ = false;       // a fiber will tell the shards
  Dispatcher dispatcher_;
  ByteBuffer replies_;
  std::string refusal_;  // the first error that ends a migration
  bool running_ = false;
  uint64_t claimed_after_ =
      0;  // the greatest epoch of a grant whose CLAIM ran here; 0: none is left
};

}  // namespace norn::net
