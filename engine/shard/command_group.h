#pragma once
// Commands that run one after another under tokens that are already held, so that nothing comes between them, and that are
// propagated as one transaction. EXEC is one, a script another.
//
//   collect tokens, Begin, Run ..., End, release them

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "engine/shard/command_ref.h"
#include "engine/shard/runner.h"
#include "engine/shard/state/executor_state.h"
#include "engine/shard/state/token_set.h"

namespace norn {

class CommandGroup {
 public:
  // `shards` are those whose tokens `tokens` holds between Begin and End, ascending. Grow adds to them.
  // `client`: whose commands they are. All else outlives it.
  CommandGroup(ExecutorState& state, Runner& runner, TokenSet& tokens,
               std::vector<uint32_t>& shards, ClientId client)
      : state_(state), runner_(runner), tokens_(tokens), shards_(shards), client_(client) {}

  void Begin();

  // For scripts: evicts if the node is over maxmemory, and returns whether the data may grow. Only the first call under a token does so,
  // and later ones repeat its answer: no key may vanish between two commands. So call it before a key is read; that may be before Begin.
  bool MakeRoom(bool for_any_shard = false);

  // Valid until the next Grow.
  std::span<const uint32_t> shards() const { return shards_; }
  TokenSet& tokens() { return tokens_; }
  // Takes the tokens of `wanted` (ascending) that are not held yet, as TokenSet::Grow does. Parks. Requires tokens().may_grow().
  [[nodiscard]] BusyWith Grow(std::span<const uint32_t> wanted, bool refusable,
                              absl::FunctionRef<void()> while_waiting);

  // Writes exactly one reply. Parks only for a command that takes tokens itself (kTakesTokens): the group's are given back
  // meanwhile, and what it has done so far is propagated.
  // Valkey: no client gets in between; here others may, once, where a transaction changes the role of its own server.
  void Run(CommandRef command, Session& session, ReplyWriter& reply);

  // Gives the tokens back while `wait` runs, which may park: others get in between. What was done so far is propagated.
  template <typename Wait>
  void Aside(Wait wait) {
    const bool to_log = to_log_;
    const bool to_replicas = to_replicas_;
    End();
    tokens_.Release();
    wait();
    CollectAgain();
    runner_.RestartClock();
    Begin();
    SetPropagation(to_log, to_replicas);
  }

  // Whether what follows goes to the append-only log and to the replicas; at first both.
  void SetPropagation(bool to_log, bool to_replicas);

  // Serves those who waited for what the group made ready, and tells those who cached what it changed. Parks for ever where the
  // node's end was forced.
  void End();
  // Whether anything of it is to be propagated. After End.
  bool wrote() const { return wrote_; }

 private:
  void RunScript(const CommandRef& command, Session& session, ReplyWriter& reply);
  ExecutorState& state_;
  Runner& runner_;
  TokenSet& tokens_;
  std::vector<uint32_t>& shards_;
  const ClientId client_;
  // Ends what SetPropagation began.
  void TakeAside();
  // Not while writes are held back: FAILOVER and its kin wait for what runs, and this does not run now.
  void CollectAgain();

  EffectLog effects_;
  EffectLog aside_;  // what goes not to all
  std::optional<bool> has_room_;
  bool wrote_ = false;
  bool to_log_ = true;
  bool to_replicas_ = true;
};

}  // namespace norn
