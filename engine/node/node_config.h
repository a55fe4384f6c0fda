#pragma once
// Changes of a running node's configuration: CONFIG SET and CONFIG REWRITE. Each executor has a copy of the configuration; changes
// run one after another on executor 0, and so do rewrites.

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "engine/config/config.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/access_control.h"
#include "engine/node/storage/persistence.h"

namespace norn {

class NodeConfig {
 public:
  // Both run on executor 0, and may park.
  struct Hooks {
    // Applies an effect outside the engine. After an error all is as it was before.
    std::function<absl::Status(config::Effect, const config::Config& after)> apply_effect;
    // Gives the new configuration to every executor and shard.
    std::function<void(const config::Config& after)> adopt;
  };

  // `states` by executor. All outlive it.
  NodeConfig(std::vector<ExecutorState*> states, Persistence& persistence, NodeAccess& access,
             Hooks hooks);

  // As NodeControl::SetConfig and RewriteConfig.
  absl::Status Set(const std::vector<std::pair<std::string, std::string>>& pairs,
                   bool by_local_client);
  absl::Status Rewrite();
  // As Node::NoteReplicaOf.
  void NoteReplicaOf(const config::ReplicaOf& primary);
  // As Node::SetUsableMemory.
  void SetUsableMemory(uint64_t bytes);
  // As Node::SetSyncDefault.
  void SetSyncDefault(bool on);

 private:
  absl::Status SetAtZero(const std::vector<std::string_view>& pairs, bool by_local_client);
  absl::Status RewriteAtZero();
  void TellUnused(const std::vector<std::string_view>& pairs, const config::Options& before,
                  const config::Options& after);
  void TellMaxmemory(const config::Options& before, const config::Options& after);
  absl::Status ApplyEffects(const config::Change& change, const config::Config& before);
  absl::Status ApplyEffect(config::Effect effect, const config::Config& after);

  const std::vector<ExecutorState*> states_;
  env::Env& env_;
  Persistence& persistence_;
  NodeAccess& access_;
  const Hooks hooks_;

  // ---- executor 0's own ----
  bool changing_ = false;
  WaitQueue change_turn_;
  bool rewriting_ = false;
  WaitQueue rewrite_turn_;
};

}  // namespace norn
