#include "net/endpoint/whole/whole_hook.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/check.h"
#include "engine/families/reach.h"
#include "net/endpoint/feed_relay.h"
#include "net/endpoint/hub.h"
#include "net/endpoint/whole/raw_replies.h"
#include "net/endpoint/whole/split.h"
#include "net/endpoint/whole/whole_commands.h"

namespace norn::net::endpoint {
namespace {

std::string RefusalOfRequest(Request& request) {
  return EndpointRefusal(request.spec(), request.hub().state().options(),
                         request.session().transaction.open);
}

// Prefers the node's own shard. Other clients are spread over the shards.
Target AnyPrimaryFor(Request& request) {
  const ClusterMap& map = request.hub().map();
  if (map.shards().empty()) return Target::PrimaryOf(SlotId{0});
  const MapNode* shard = map.Find(map.self());
  if (shard != nullptr && !shard->primary.empty()) shard = map.Find(shard->primary);
  const auto serves = [](const MapNode* node) {
    return node != nullptr && !node->slots.empty() && node->health == cluster::Health::kUp;
  };
  for (size_t i = 0; i < map.shards().size() && !serves(shard); ++i) {
    shard = map.shards()[(request.session().id.value + i) % map.shards().size()];
  }
  return Target::PrimaryOf(shard->slots.front().first);
}

void AnswerFromSlots(Request& request) {
  const std::string_view name = request.spec().name;
  if (name == "info") return AnswerInfo(request);
  if (name == "dbsize") return AnswerDbSize(request);
  if (name == "keys") return AnswerKeys(request);
  if (name == "randomkey") return AnswerRandomKey(request);
  if (name == "scan") return AnswerScan(request);
  CHECK(request.spec().Has(kWholeDbs));
  AnswerFlush(request);
}

constexpr std::string_view kMsetAcrossSlots =
    "CROSSSLOT Keys in request don't hash to the same slot, so MSET would not be atomic: give them "
    "one hash tag, or set endpoint-split-commands yes";

// Returns why a command of Reach::kSplit is not split; empty if it is. Only MSET promises all or nothing: the others reply for each key.
std::string RefusalOfSplit(Request& request) {
  const CommandSpec& spec = request.spec();
  if (!HasWholeItems(spec, request.args())) {
    return "ERR wrong number of arguments for '" + Lower(spec.name) + "' command";
  }
  const config::SplitCommands splits = request.hub().state().options().endpoint_split_commands;
  return std::string(spec.name == "mset" && splits != config::SplitCommands::kYes ? kMsetAcrossSlots
                                                                                  : "");
}

bool IsScriptExists(const CommandSpec& spec) { return spec.full_name == "script|exists"; }

// EVALSHA may run at any primary, so a script exists if all have it. One that does not answer is left out.
void AnswerScriptExists(Request& request) {
  constexpr Duration kPrimariesPatience = Duration::Seconds(1);
  const ClusterMap& map = request.hub().map();
  const std::vector<std::string_view> args(request.args().begin(), request.args().end());
  std::vector<Call> calls = {{.to = Target::Node(map.self()), .args = args}};
  for (const MapNode* shard : map.shards()) {
    if (shard->id == map.self() || shard->health != cluster::Health::kUp) continue;
    calls.push_back({.to = Target::Node(shard->id), .args = args, .repeatable = true});
  }
  request.Ask(calls, request.hub().state().env.clock().Now() + kPrimariesPatience);
  std::optional<std::vector<std::string_view>> flags = ElementsOfReply(calls.front().reply);
  if (!flags) return request.reply().Raw(calls.front().reply);
  for (const Call& call : calls) {
    const auto others = ElementsOfReply(call.reply);
    for (size_t i = 0; others && i < std::min(flags->size(), others->size()); ++i) {
      if (IntegerOfReply((*others)[i]) == 0) (*flags)[i] = (*others)[i];
    }
  }
  request.reply().Array(flags->size());
  for (const std::string_view flag : *flags) request.reply().Raw(flag);
}

}  // namespace

Claim WholeHook::Claims(Request& request) {
  if (!RefusalOfRequest(request).empty()) return Claim::kAlone;
  if (request.session().transaction.open) return Claim::kNone;
  if (IsScriptExists(request.spec())) return Claim::kAlone;
  const config::Options& options = request.hub().state().options();
  switch (ReachOf(request.spec())) {
    case Reach::kSplit:
      if (options.endpoint_split_commands == config::SplitCommands::kNo) return Claim::kNone;
      if (!config::HasSlotRules(options)) return Claim::kNone;
      return RefusalOfSplit(request).empty() ? Claim::kSplit : Claim::kAlone;
    case Reach::kPrimary:
      return Claim::kAtPrimary;
    case Reach::kSlots:
      return config::HasSlotRules(options) || request.spec().name == "info" ? Claim::kAlone
                                                                            : Claim::kAtPrimary;
    case Reach::kNodes:
    case Reach::kVirtual:
    case Reach::kOneShard:
      return Claim::kAlone;
    default:
      return Claim::kNone;
  }
}

SlotId WholeHook::SlotOfPrimary(Request& request) { return AnyPrimaryFor(request).slot; }

void WholeHook::Split(Request& request, std::vector<Call>* calls) {
  SplitBySlot(request.spec(), request.args(), calls);
}

void WholeHook::Merge(Request& request, std::span<Call> calls) {
  MergeSplit(request.spec(), request.args(), calls, request.reply());
}

void WholeHook::Run(Request& request) {
  if (const std::string refusal = RefusalOfRequest(request); !refusal.empty()) {
    return request.Refuse(refusal);
  }
  if (IsScriptExists(request.spec())) return AnswerScriptExists(request);
  if (PreparesRelay(request.spec(), request.args())) return request.RunHere();
  switch (ReachOf(request.spec())) {
    case Reach::kSplit:
      return request.Refuse(RefusalOfSplit(request));
    case Reach::kSlots:
      return AnswerFromSlots(request);
    case Reach::kNodes:
      return AnswerFromNodes(request);
    case Reach::kVirtual:
      return AnswerAsVirtualNode(request);
    default:
      return request.Forward(AnyPrimaryFor(request));
  }
}

}  // namespace norn::net::endpoint
