#include "scenarios/testbed/workloads/concurrent/initial_data.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include <functional>
#include <string_view>
#include "scenarios/testbed/operations/steps/true_state.h"
#include "scenarios/testbed/workloads/concurrent/drawn_keys.h"
#include "scenarios/testbed/workloads/concurrent/earlier_writes.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"

namespace norn::scenarios::workloads {
namespace {

// A move key by key then takes several batches.
constexpr size_t kInitialKeysOfTag = 8;
constexpr std::string_view kInitialLibrary =
    "#!lua name=initial\nredis.register_function('initial', function() return 1 end)";
// net/migration/slot_moves.md: after a move key by key, a save may be deferred for a second.
constexpr Duration kSavesEndWithin = Duration::Millis(1500);

// A restore needs an empty cluster.
bool HasInitialData(const Site& site) {
  return site.is_cluster() && HasWatcher(site, "initial") && !HasWatcher(site, "restore");
}

std::string InitialKey(const Stage& stage, size_t tag, size_t number) {
  return fmt::format("{}initial{}", stage.tags[tag], number);
}

// The last is long enough to move in parts where knobs lower that threshold.
std::string InitialValue(size_t number) {
  constexpr size_t kLongBytes = 600;
  return fmt::format("{:0{}}", number, number + 1 == kInitialKeysOfTag ? kLongBytes : 1);
}

std::vector<size_t> SlotOwners(const Site& site) {
  std::vector<size_t> owners = site.PresentNodes();
  std::erase_if(owners, [&site](size_t node) {
    const NodeView* const view = RunningView(site, node);
    return view == nullptr || !view->self().owns_slots();
  });
  return owners;
}

std::vector<Costs> UnplannedCosts(const Stage& stage) {
  std::vector<Costs> all;
  for (const Disruption& disruption : stage.disruptions) {
    if (disruption.Has(~cost::kHandOver)) all.push_back(disruption.costs);
  }
  return all;
}

// The tag's shard has had at most one disruption, which has left it a copy.
bool MustKeep(const Stage& stage, size_t tag) {
  constexpr Costs kDeleting = cost::kKeys | cost::kMending | cost::kRuin | cost::kOverrules;
  constexpr Costs kLossy = cost::kCopy | cost::kOlderCopy | cost::kAway;
  size_t count = 0;
  for (const Disruption& disruption : stage.disruptions) {
    const auto node = static_cast<NodeNumber>(disruption.node);
    if (!disruption.Has(~cost::kHandOver) ||
        !stage.writes.members().Was(node, SlotId{stage.SlotOf(tag)}, Instant{0}))
      continue;
    if (++count > 1 || disruption.Has(kDeleting) || stage.struck_only_copy) return false;
    if (disruption.Has(kLossy) && !disruption.Has(cost::kFault)) return false;
  }
  return true;
}

void ReadInitialKeys(Stage& stage, std::string_view label,
                     const std::function<bool(size_t tag)>& is_due) {
  Site& site = stage.site;
  TagClient tag_client(site, kOrderTimeout);
  for (size_t tag = 0; tag < kScriptTags; ++tag) {
    if (!is_due(tag)) continue;
    // Only a primary runs the transaction.
    Commands commands = {{"MULTI"}, {"DEL", stage.tags[tag] + "none"}, {"MGET"}, {"EXEC"}};
    for (size_t i = 0; i < kInitialKeysOfTag; ++i) commands[2].push_back(InitialKey(stage, tag, i));
    Answer answer;
    site.Await(CheckId::kOptionsHold, kRecoveredWithin, [&] {
      answer = tag_client.Try(tag, commands);
      if (answer.ok() && answer.replies.back().elements.size() == 2) return std::string();
      return fmt::format("unread: node{} replies \"{}\" for the initial keys of tag {}",
                         answer.node, answer.error(), tag);
    });
    const std::vector<Reply>& values = answer.replies.back().elements[1].elements;
    for (size_t i = 0; i < kInitialKeysOfTag; ++i) {
      const bool kept = i < values.size() && values[i].text == InitialValue(i);
      site.Judge(CheckId::kRepliesTrue,
                 kept ? ""
                      : fmt::format("{}: node{} lacks {}, which all copies had at the start", label,
                                    answer.node, InitialKey(stage, tag, i)));
    }
    if (stage.drawn_keys != nullptr) stage.drawn_keys->CheckInitial(tag, label);
  }
}

void ReadInitialLibrary(Stage& stage) {
  Site& site = stage.site;
  // No replica takes over from a wiped primary without slots, and a move key by key copies no library.
  const bool may_lack = site.script_counts().steps.contains("move") &&
                        stage.allowances.ForAnyShard(cost::kCopy | cost::kOlderCopy, Instant{0});
  if (MayFlushLibraries(site) || may_lack) return;
  Caller caller(site, kOrderTimeout);
  for (const size_t node : SlotOwners(site)) {
    const Answer answer = caller.Ask(node, "FUNCTION LIST LIBRARYNAME initial");
    site.Judge(CheckId::kRepliesTrue,
               answer.ok() && answer.replies[0].elements.empty()
                   ? fmt::format("library: node{} has slots, and lacks one that all had", node)
                   : "");
  }
}

}  // namespace

bool WriteInitialData(Stage& stage) {
  Site& site = stage.site;
  if (!HasInitialData(site)) return false;
  const auto refusal = [](const Answer& answer) {
    return answer.ok() ? ""
                       : fmt::format("initial: node{} replies \"{}\"", answer.node, answer.text());
  };
  TagClient tag_client(site, kOrderTimeout);
  for (size_t tag = 0; tag < kScriptTags; ++tag) {
    Words write = {"MSET"};
    for (size_t i = 0; i < kInitialKeysOfTag; ++i) {
      write.insert(write.end(), {InitialKey(stage, tag, i), InitialValue(i)});
    }
    site.Await(CheckId::kOptionsHold, kRecoveredWithin,
               [&] { return refusal(tag_client.Try(tag, {write})); });
  }
  if (stage.drawn_keys != nullptr) stage.drawn_keys->WriteInitial();
  Caller caller(site, kOrderTimeout);
  const Commands load = {{"FUNCTION", "LOAD", "REPLACE", std::string(kInitialLibrary)}};
  for (const size_t node : SlotOwners(site)) {
    site.Await(CheckId::kOptionsHold, kRecoveredWithin,
               [&] { return refusal(caller.Ask(node, load)); });
  }
  return true;
}

void SaveInitialData(Stage& stage) {
  Site& site = stage.site;
  if (site.Option("save", "").empty()) return;
  Caller caller(site, kOrderTimeout);
  for (const size_t node : site.PresentNodes()) {
    if (site.is_proxy(node)) continue;
    // It is refused while a save point is being saved.
    site.Await(CheckId::kOptionsHold, kRecoveredWithin, [&] {
      return caller.Ask(node, "SAVE").ok() ? ""
                                           : fmt::format("initial: node{} does not save", node);
    });
  }
}

void CheckInitialData(Stage& stage) {
  if (!HasInitialData(stage.site)) return;
  bool all = true;
  for (size_t tag = 0; tag < kScriptTags; ++tag) all &= MustKeep(stage, tag);
  const auto& later_writes = stage.writes.history().writes;
  const Instant written =
      later_writes.empty() ? stage.site.Now() : Instant{later_writes[0].invoke_ns};
  ReadInitialKeys(stage, "initial", [&](size_t tag) {
    return MustKeep(stage, tag) ||
           MustShowEarlierWrite(stage, tag, {.sent = written, .acknowledged = written},
                                stage.site.Now());
  });
  if (all && UnplannedCosts(stage).size() <= 1) ReadInitialLibrary(stage);
}

bool CheckInitialDataAfterCrash(Stage& stage) {
  Site& site = stage.site;
  const bool has_files = !site.Option("save", "").empty() || site.Option("appendonly", "") == "yes";
  // With synchronous replication a shard whose members have all lost their data ids waits for an operator.
  if (!HasInitialData(site) || !has_files || stage.promised || !UnplannedCosts(stage).empty())
    return false;
  site.Sleep(kSavesEndWithin);
  stage.Tell("all nodes are killed, and start again");
  const std::vector<size_t> nodes = site.PresentNodes();
  for (const size_t node : nodes) {
    stage.Begin(node, cost::kOutage | cost::kAway | cost::kDeath | cost::kOlderCopy);
    site.Kill(node);
  }
  site.Together(nodes.size(), [&](size_t i) { site.Start(nodes[i]); });
  ReadInitialKeys(stage, "unsaved", [](size_t) { return true; });
  ReadInitialLibrary(stage);
  return true;
}

}  // namespace norn::scenarios::workloads
