#pragma once
// Decides whether a client's command may run here and now. It resolves the name, applies the checks of gates.h, access_gate.h and
// redirect.h in Valkey's order, and waits while something holds the command back: memory, a pause, its slot or its tokens.
//
// A decision holds only until the fiber parks (W3 of dispatcher.h).

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/shard/command_ref.h"
#include "engine/shard/command_service.h"
#include "engine/shard/copy_reader.h"
#include "engine/shard/refusal.h"
#include "engine/shard/runner.h"
#include "engine/shard/state/executor_state.h"
#include "engine/shard/state/name_cache.h"
#include "engine/shard/state/token_set.h"

namespace norn {

struct PreparedCommand {
  CommandRef ref;
  Refusal refusal;  // with `refused`
  bool refused = false;
  bool redirected = false;  // `refusal` sends the client elsewhere
  bool single_shard = false;
};

// Tells whether the command may run in steps: SCAN, or SRANDMEMBER and its kin with a count that lets elements repeat.
bool MayGoOn(const CommandRef& command);

class CommandGate {
 public:
  // All three outlive it, and belong to the current executor.
  CommandGate(ExecutorState& state, Runner& runner, const CopyReader& copies)
      : state_(state), runner_(runner), copies_(copies) {}

  // While it is set, a node of a cluster also marks as refused whatever is not a plain command on keys that it serves.
  void set_own_keys_only(bool only) { own_keys_only_ = only; }
  bool own_keys_only() const { return own_keys_only_; }

  // Resolves and checks one command against the session as it is now.
  void Prepare(const RawCommand& raw, const Session& session, PreparedCommand* out);
  // Tells whether the command must wait for the handover of its slot, for the lease or for the node's role.
  bool IsHeld(const CommandRef& command, const Session& session) const;
  // Replies the refusal, and fails the open transaction. Requires no token.
  void Refuse(PreparedCommand& prepared, Session& session, ReplyWriter& reply);

  // ---- these park, and require no token ----
  // Waits while memory is too short for the command. Returns false if the client was closed meanwhile.
  bool AwaitMemory(const CommandRef& command, size_t commands_behind, const Session& session,
                   const ReplySink& sink);
  // Waits while CLIENT PAUSE, a failover or the node's end holds the command back. Returns false
  // if the client has left meanwhile: the command must not run.
  bool AwaitPause(const CommandRef& command, Session& session);
  // Waits while IsHeld, and checks the command again, which may mark it as refused. Returns as AwaitPause does.
  bool AwaitSlot(PreparedCommand& prepared, Session& session);
  // Parks until they are held and nothing else holds the command back. False: it is refused, and the error is written.
  bool TakeTokens(CommandRef& command, const std::vector<uint32_t>& shards, TokenSet& tokens,
                  Session& session, ReplyWriter& reply);

 private:
  // Looks up a name that the cache lacks. Returns null, with the refusal in `out`, if there is no such command.
  const CommandSpec* Resolve(std::span<const std::string_view> words, const Session& session,
                             PreparedCommand* out);
  // Routes a command on one key in a slot that this primary serves, if no other gate has a question. Else returns false.
  bool RouteInStableSlot(const Session& session, CommandRef& command) const;
  // The gates, into out->refusal.
  void Ask(const Session& session, PreparedCommand* out);
  void AskClosely(const Session& session, PreparedCommand* out);
  // Returns the fence's error before the command runs, so that the reply is known to depend on no data.
  std::string EarlyFenceText(const CommandRef& command, const Session& session) const;
  // What a pause of writes asks for.
  uint64_t FlagsOf(const CommandRef& command, const Session& session) const;

  ExecutorState& state_;
  Runner& runner_;
  const CopyReader& copies_;
  bool own_keys_only_ = false;
  NameCache names_;
};

}  // namespace norn
