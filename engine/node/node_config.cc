#include "engine/node/node_config.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/base/plain_text.h"
#include "engine/base/status.h"
#include "engine/command/shared_config_control.h"
#include "engine/config/durability.h"
#include "engine/config/rewrite.h"
#include "engine/config/secret_words.h"
#include "engine/env/allocator.h"
#include "engine/env/file_modes.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/memory/room.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/families/acl/configured_users.h"
#include "engine/fiber/gather.h"
#include "engine/node/config_files.h"
#include "engine/persist/file_source.h"

namespace norn {
namespace {

// Warns of caps that are probably mistakes.
void WarnOfCaps(ExecutorState& state) {
  constexpr uint64_t kDoubtfulCapBytes = 1 << 20;
  if (!state.has_caps) return;
  uint64_t room_bytes = state.tier == nullptr ? state.options().maxmemory : 0;
  bool has_limit = room_bytes != 0;
  ForEachIndex(state.groups->capped(), [&](uint32_t index) {
    const KeyGroups::Group& group = (*state.groups)[index];
    if (group.cap_bytes < kDoubtfulCapBytes) {
      state.log.Warning(
          "The cap of key group '{}' is only {} bytes. Does it lack a unit, such as mb?",
          group.name, group.cap_bytes);
    }
    if (group.cap_bytes > room_bytes && std::exchange(has_limit, false)) {
      state.log.Warning(
          "The caps of key-groups add up to more than maxmemory, so one group can take the room of "
          "another.");
    }
    room_bytes -= std::min(room_bytes, group.cap_bytes);
  });
}

// Logs a change of key-groups, or of the maxmemory that they must fit.
void TellKeyGroups(ExecutorState& state, const config::Options& before) {
  const config::Options& after = state.options();
  const bool has_changed = after.key_groups != before.key_groups;
  if (has_changed) {
    state.log.Notice("key-groups has changed from '{}' to '{}'.",
                     config::Format(*config::FindOption("key-groups"), before),
                     config::Format(*config::FindOption("key-groups"), after));
  }
  if (has_changed || after.maxmemory != before.maxmemory) WarnOfCaps(state);
  if (config::HasProtectedGroup(after) && !config::HasProtectedGroup(before) && !after.appendonly) {
    state.log.Warning(
        "key-groups now protects keys from eviction, but this node has no AOF. {} Set appendonly "
        "yes "
        "to keep them.",
        config::DescribeCrashLoss(before));
  }
}

}  // namespace

NodeConfig::NodeConfig(std::vector<ExecutorState*> states, Persistence& persistence,
                       NodeAccess& access, Hooks hooks)
    : states_(std::move(states)),
      env_(states_[0]->env),
      persistence_(persistence),
      access_(access),
      hooks_(std::move(hooks)),
      change_turn_(env_.executor()),
      rewrite_turn_(env_.executor()) {
  WarnOfCaps(*states_[0]);
}

absl::Status NodeConfig::Set(const std::vector<std::pair<std::string, std::string>>& pairs,
                             bool by_local_client) {
  std::vector<std::string_view> words;
  for (const auto& [name, value] : pairs) {
    words.push_back(name);
    words.push_back(value);
  }
  // Changes happen one after another, on a fiber of executor 0.
  absl::Status status;
  OnExecutorFiber(env_.executor(), 0, [&] { status = SetAtZero(words, by_local_client); });
  return status;
}

absl::Status NodeConfig::SetAtZero(const std::vector<std::string_view>& pairs,
                                   bool by_local_client) {
  while (changing_) change_turn_.Wait(Instant::Never());
  changing_ = true;
  const config::Config before = states_[0]->config;
  auto change = config::Set(before, pairs,
                            {.loading = persistence_.loading(), .local_client = by_local_client});
  absl::Status status = change.status();
  if (status.ok()) status = ApplyEffects(*change, before);
  if (status.ok()) {
    TellUnused(pairs, before.options, change->after.options);
    hooks_.adopt(change->after);
    TellMaxmemory(before.options, change->after.options);
    const config::Options& after = change->after.options;
    TellKeyGroups(*states_[0], before.options);
    if (after.requirepass != before.options.requirepass ||
        (!after.requirepass.empty() &&
         after.requirepass_previous != before.options.requirepass_previous)) {
      access_.OnRequirePass();
    }
  }
  changing_ = false;
  change_turn_.WakeOne();
  return status;
}

// Of the options that were just given a value.
void NodeConfig::TellUnused(const std::vector<std::string_view>& pairs,
                            const config::Options& before, const config::Options& after) {
  for (size_t at = 0; at < pairs.size(); at += 2) {
    const config::Row& row = *config::FindOption(pairs[at]);
    if (!config::IsUnusedButSet(row, after)) continue;
    if (config::Format(row, before) == config::Format(row, after)) continue;
    states_[0]->log.Notice("{}", config::UnusedLine(row.name));
  }
}

void NodeConfig::TellMaxmemory(const config::Options& before, const config::Options& after) {
  if (after.maxmemory == 0 || after.maxmemory == before.maxmemory) return;
  const uint64_t used = states_[0]->memory->NodeBytes(env_.executor());
  if (after.maxmemory >= used) return;
  states_[0]->log.Warning(
      "WARNING: the new maxmemory value set via CONFIG SET ({}) is smaller than the current memory "
      "usage ({}). This will result in key eviction and/or the inability to accept new write "
      "commands depending on the maxmemory-policy.",
      after.maxmemory, used);
}

// Those that can fail come first, so that taking them back leaves no trace: a backlog that shrank would not get its bytes back.
absl::Status NodeConfig::ApplyEffects(const config::Change& change, const config::Config& before) {
  using config::Effect;
  constexpr Effect kMayFail[] = {Effect::kDir,       Effect::kAppendOnly,   Effect::kMaxClients,
                                 Effect::kProcess,   Effect::kTls,          Effect::kMetrics,
                                 Effect::kListeners, Effect::kClusterSecret};
  std::vector<config::PendingEffect> effects = change.effects;
  std::ranges::stable_sort(effects, {}, [&](const config::PendingEffect& pending) {
    return std::ranges::find(kMayFail, pending.effect) - std::begin(kMayFail);
  });
  for (size_t i = 0; i < effects.size(); ++i) {
    const absl::Status applied = ApplyEffect(effects[i].effect, change.after);
    if (applied.ok()) continue;
    for (size_t done = i; done > 0; --done) {
      ApplyEffect(effects[done - 1].effect, before).IgnoreError();
    }
    return absl::InvalidArgumentError(config::SetFailed(effects[i].option, MessageOf(applied)));
  }
  return absl::OkStatus();
}

absl::Status NodeConfig::ApplyEffect(config::Effect effect, const config::Config& after) {
  if (effect == config::Effect::kDir) return env_.disk().List(after.options.dir).status();
  if (effect == config::Effect::kAppendOnly) return persistence_.MakeLogFolder(after.options);
  return hooks_.apply_effect(effect, after);
}

// One after another: each begins with what the one before has written.
absl::Status NodeConfig::Rewrite() {
  absl::Status status;
  OnExecutorFiber(env_.executor(), 0, [&] {
    while (rewriting_) rewrite_turn_.Wait(Instant::Never());
    rewriting_ = true;
    status = RewriteAtZero();
    rewriting_ = false;
    rewrite_turn_.WakeOne();
  });
  return status;
}

absl::Status NodeConfig::RewriteAtZero() {
  config::Config config = states_[0]->config;
  if (config.file.empty())
    return absl::FailedPreconditionError("The server is running without a config file");
  const absl::StatusOr<std::string> old_text = persist::ReadWhole(env_.disk(), config.file);
  if (!old_text.ok() && !absl::IsNotFound(old_text.status())) return old_text.status();
  const absl::StatusOr<std::string> plain = PlainText(old_text.value_or(""));
  if (!plain.ok()) return plain.status();
  const config::FileAccess files = ConfigFiles(env_.disk(), config.working_dir);
  config.users = config::UsersOfNextStart(*plain, config, files);
  const std::shared_ptr<const acl::Users> users = states_[0]->users;
  const std::shared_ptr<const acl::Roles> roles = states_[0]->roles;
  const auto user_lines = UserLinesToWrite(config, *users, *roles);
  if (!user_lines.ok()) return user_lines.status();
  const std::string text = config::Rewrite(*plain, config, *user_lines, &files);
  absl::Status written = config::HasSecret(text)
                             ? env::ReplacePrivately(env_.disk(), config.file, text)
                             : env_.disk().Replace(config.file, text);
  SharedConfigControl* const shared = states_[0]->node.shared_config();
  if (written.ok() && shared != nullptr) shared->OnFileWritten(&config.options, *users, *roles);
  return written;
}

void NodeConfig::SetUsableMemory(uint64_t bytes) {
  LockSet tokens(env_.executor(), states_[0]->partitions);  // first, as for CONFIG SET
  tokens.Collect(EveryPartition(states_[0]->shard_count));
  while (changing_) change_turn_.Wait(Instant::Never());
  changing_ = true;
  config::Config before = states_[0]->config;
  const uint64_t old_bytes = std::exchange(before.options.usable_memory_bytes, bytes);
  if (env::Allocator* const allocator = env::Allocator::Of(env_))
    before.options.has_kill_limit = allocator->ReadLimit().kill_bytes != 0;
  const auto change = config::Set(before, {}, {});
  if (change.ok() && ApplyEffects(*change, before).ok()) {
    hooks_.adopt(change->after);
    states_[0]->log.Notice("The usable memory has changed from {} to {} bytes; maxmemory is {}",
                           old_bytes, bytes, change->after.options.maxmemory);
  }
  changing_ = false;
  change_turn_.WakeOne();
}

void NodeConfig::SetSyncDefault(bool on) {
  LockSet tokens(env_.executor(), states_[0]->partitions);  // first, as for CONFIG SET
  tokens.Collect(EveryPartition(states_[0]->shard_count));
  while (changing_) change_turn_.Wait(Instant::Never());
  changing_ = true;
  config::Config after = states_[0]->config;
  const bool applies = config::FollowsSyncDefault(after.options);
  after.options.target_sync_replicas = on ? 1 : 0;
  after.options.target_sync_replicas_derived = {after.options.target_sync_replicas};
  if (applies && ApplyEffect(config::Effect::kCluster, after).ok()) hooks_.adopt(after);
  changing_ = false;
  change_turn_.WakeOne();
}

void NodeConfig::NoteReplicaOf(const config::ReplicaOf& primary) {
  if (states_[0]->options().replicaof == primary) return;
  while (changing_) change_turn_.Wait(Instant::Never());
  changing_ = true;
  OnEveryExecutor(env_.executor(), static_cast<uint32_t>(states_.size()),
                  [&](uint32_t i) { states_[i]->config.options.replicaof = primary; });
  changing_ = false;
  change_turn_.WakeOne();
}

}  // namespace norn
