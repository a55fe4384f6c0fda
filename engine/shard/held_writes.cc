#include "engine/shard/held_writes.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <vector>

#include "engine/command/access.h"

namespace norn {
namespace {

// While another client encodes the value.
constexpr Duration kHeldValuePoll = Duration::Millis(2);

struct AwaitedValue {
  std::shared_ptr<HeldValue> value;
  uint32_t shard = 0;
};

AwaitedValue FindHeldValue(const CommandSpec& spec, std::span<const std::string_view> args,
                           DbIndex db, std::span<const uint32_t> shards, ExecutorState& state) {
  if (!spec.Has(kWrite) && spec.placement != Placement::kScript) return {};
  for (const KeyPosition& position : FindKeysForAccess(spec, args)) {
    // What is only read, deleted or overwritten does not change in place.
    if ((position.flags & kKeyRw) == 0) continue;
    const Key key = state.view().MakeKey(args[position.word]);
    const uint32_t shard = state.view().ShardOf(key);
    if (std::ranges::find(shards, shard) == shards.end()) continue;
    Db* const found = state.keyspaces[shard]->FindDb(db);
    if (found == nullptr) continue;
    if (std::shared_ptr<HeldValue> value = found->HoldBeforeWrite(key)) return {value, shard};
  }
  return {};
}

AwaitedValue FindHeldValueOfQueue(const Session& session, std::span<const uint32_t> shards,
                                  ExecutorState& state) {
  for (const QueuedCommand& queued : session.transaction.queue) {
    const std::vector<std::string_view> args(queued.words.begin(), queued.words.end());
    AwaitedValue awaited = FindHeldValue(*queued.spec, args, session.db, shards, state);
    if (awaited.value != nullptr) return awaited;
  }
  return {};
}

}  // namespace

bool ChangesHeldValue(const CommandRef& command, DbIndex db, std::span<const uint32_t> shards,
                      ExecutorState& state) {
  return FindHeldValue(*command.spec, command.Words(), db, shards, state).value != nullptr;
}

bool AwaitHeldValue(const CommandRef& command, const Session& session,
                    std::span<const uint32_t> shards, TokenSet& tokens, ExecutorState& state) {
  const auto may_hold = [&](uint32_t shard) { return state.keyspaces[shard]->MayHoldValues(); };
  if (std::ranges::none_of(shards, may_hold)) return false;
  const AwaitedValue awaited =
      command.spec->Has(kRunsMulti)
          ? FindHeldValueOfQueue(session, shards, state)
          : FindHeldValue(*command.spec, command.Words(), session.db, shards, state);
  if (awaited.value == nullptr) return false;
  env::Executor& executor = state.env.executor();
  const bool read = awaited.value->ReadForWriter([&] {
    tokens.Release();
    executor.Yield();
    tokens.Collect({awaited.shard});
  });
  tokens.Release();
  if (!read) executor.Park(state.env.clock().Now() + kHeldValuePoll);
  return true;
}

}  // namespace norn
