#include "engine/node/apply/apply_plan.h"

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/exec/admit/gates.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/run/long_payload.h"
#include "engine/session/redis_source.h"

namespace norn {

bool ApplyPlan::IsPlainWrite(const CommandSpec& spec,
                             std::span<const std::string_view> args) const {
  constexpr uint64_t kMayPark = kBlocking | kInSteps | kTakesTokens | kAsksCluster | kMigratesKeys;
  return spec.Has(kWrite) && spec.placement == Placement::kKeys && spec.place == nullptr &&
         (spec.flags & kMayPark) == 0 && !MayFollowLinks(spec, state_.key_map) &&
         !HasLongPayload(spec, args);
}

size_t ApplyPlan::Read(std::span<const StreamCommand> commands, const Session& session) {
  CHECK(!session.transaction.open);
  struct Extent {
    size_t commands = 0;
    size_t steps = 0;
    size_t markers = 0;
    size_t bytes = 0;
    DbIndex db;
  };
  Extent read{.db = session.db};
  Extent whole = read;  // without an open transaction
  bool in_transaction = false;
  steps_.clear();
  markers_.clear();
  for (const auto& [args, bytes, redis, spec, only_key, only_slot] : commands) {
    const auto count = static_cast<uint32_t>(args.size());
    if (spec == nullptr || !PassesGates(*spec, count, session)) break;
    if (redis != nullptr && IsModuleCommand(args[0])) break;  // its handler changes `redis`
    if (IsPlainWrite(*spec, args)) {
      Step& step = steps_.emplace_back();
      step.command = {
          .spec = spec, .words = args.data(), .word_count = count, .request_bytes = bytes};
      step.db = read.db;
      if (only_key) {
        step.command.RouteByKey(*only_key, state_.key_map);
      } else {
        step.has_one_shard = RouteToOnePartition(step.command, state_.view());
      }
    } else if (spec->Has(in_transaction ? kRunsMulti : kOpensMulti) && count == 1) {
      in_transaction = !in_transaction;
      markers_.push_back(spec);
    } else {
      const int64_t db =
          spec->Has(kSelectsDb) && count == 2 ? ParseInt64(args[1]).value_or(-1) : -1;
      if (db < 0 || db >= state_.options().databases) break;
      read.db = DbIndex{static_cast<uint32_t>(db)};
      markers_.push_back(spec);
    }
    read = {read.commands + 1, steps_.size(), markers_.size(), read.bytes + bytes, read.db};
    if (!in_transaction) whole = read;
  }
  steps_.resize(whole.steps);
  markers_.resize(whole.markers);
  bytes_ = whole.bytes;
  last_db_ = whole.db;
  return whole.commands;
}

size_t ApplyPlan::SkipUnit(std::span<const StreamCommand> commands, bool in_transaction) {
  size_t count = 0;
  do {
    const CommandSpec* const spec = commands[count++].spec;
    if (spec != nullptr && (spec->flags & (kOpensMulti | kRunsMulti | kDropsMulti)) != 0)
      in_transaction = spec->Has(kOpensMulti);
  } while (in_transaction && count < commands.size());
  return count;
}

std::vector<ApplyPlan::Part> ApplyPlan::Split(size_t count, std::vector<uint32_t>* shards) const {
  // Union-find over the shards.
  std::vector<uint32_t> parents = EveryPartition(state_.shard_count);
  const auto root_of = [&parents](uint32_t shard) {
    while (parents[shard] != shard) shard = parents[shard] = parents[parents[shard]];
    return shard;
  };
  PartitionSet touched(state_.shard_count);
  for (const Step& step : steps_) {
    touched.Add(step.command.partition);
    if (step.has_one_shard) continue;
    for (const uint32_t shard : PartitionsOf(step.command, state_.view())) {
      touched.Add(shard);
      parents[root_of(shard)] = root_of(step.command.partition);
    }
  }
  *shards = touched.Ascending();
  std::vector<Part> parts(count);
  std::vector<Part*> part_of(state_.shard_count);
  // A shard keeps its part from run to run, and so mostly its thread.
  for (const uint32_t shard : *shards) part_of[shard] = &parts[root_of(shard) % count];
  for (Part& part : parts) part.reserve(2 * steps_.size() / count);
  for (uint32_t i = 0; i < steps_.size(); ++i) part_of[steps_[i].command.partition]->push_back(i);
  return parts;
}

}  // namespace norn
