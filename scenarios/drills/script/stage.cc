#include "scenarios/drills/script/stage.h"

#include <algorithm>

#include "engine/base/key_slot.h"
#include "engine/base/number.h"
#include "scenarios/drills/script/orders.h"
#include "scenarios/drills/script/true_state.h"
#include "scenarios/drills/script/watchers.h"

namespace norn::scenarios::drills {
namespace {

WriteBook::Settings BookSettings(const Site& site, bool promised, Duration recovery) {
  // A sync a second, and one that is under way; else the kernel's own pace.
  const bool each_second = site.Option("appendfsync", "everysec") == "everysec";
  return {.nodes = site.nodes(),
          .tags = kScriptTags,
          .promised = promised,
          .recovery = recovery,
          .unsynced = each_second ? Duration::Millis(2500) : Duration::Seconds(3600)};
}

OutageBook::Settings OutageSettings(const Site& site, bool promised, Duration recovery) {
  const bool has_spare = site.is_cluster() && site.settings().layout.replicas > 0 &&
                         site.Option("min-sync-replicas", "0") == "0";
  return {.cluster = site.is_cluster(),
          .promised = promised,
          .survives_one = has_spare && site.settings().layout.nodes() >= 3,
          .recovery = recovery};
}

std::string TagOfShard(const Site& site, size_t shard, const std::vector<std::string>& taken) {
  for (int i = 0;; ++i) {
    std::string tag = fmt::format("{{t{}}}", i);
    if (std::ranges::find(taken, tag) != taken.end()) continue;
    if (!site.is_cluster()) return tag;
    const cluster::SlotRange slots = site.settings().layout.SlotsOf(shard);
    const uint16_t slot = KeySlot(tag).value;
    if (slot >= slots.first.value && slot <= slots.last.value) return tag;
  }
}

}  // namespace

Stage::Stage(Site& on)
    : site(on),
      promised(on.is_cluster() && on.Option("target-sync-replicas", "0") != "0" &&
               on.Option("durability-max-lag", "0") == "0"),
      // A start (2 s), a lease that must run out, an election, and a full copy.
      recovery(on.settings().node_timeout * 2 + Duration::Seconds(4)),
      ids(on.nodes()),
      was_replica(on.nodes()),
      served_at(kScriptTags, on.Now()),
      secret(on.Option("cluster-secret", "")),
      book(BookSettings(on, promised, recovery), deeds),
      outages(OutageSettings(on, promised, recovery), deeds) {
  const ClusterLayout& layout = site.settings().layout;
  for (size_t tag = 0; tag < kScriptTags; ++tag) {
    const size_t shard = site.is_cluster() ? tag % layout.shards : 0;
    tags.push_back(TagOfShard(site, shard, tags));
    for (size_t node = 0; node < site.nodes(); ++node) {
      const bool member =
          !site.is_cluster() ||
          (node < layout.nodes() && layout.ShardOf(static_cast<NodeNumber>(node)) == shard);
      book.SetMember(tag, node, member, site.Now());
    }
  }
  tags.push_back(TagOfShard(site, 0, tags));
}

Deed& Stage::Begin(size_t node, Costs costs) {
  // The others need no proxy, for anything.
  if (site.is_proxy(node) && (costs & cost::kFault) != 0) costs = cost::kAway;
  if (site.is_cluster() && (costs & cost::kFault) != 0) NoteReplicatedWrites(*this);
  const NodeView* const view = site.host(node).view();
  const bool led = site.is_cluster() ? view == nullptr || view->self().owns_slots()
                                     : node == 0 || Happened(cost::kRoles);
  return deeds.emplace_back(Deed{.node = node, .costs = costs, .began = site.Now(), .led = led});
}

bool Stage::HappenedAt(size_t node, Costs costs, Instant since) const {
  return std::ranges::any_of(deeds, [&](const Deed& deed) {
    return deed.node == node && (deed.costs & costs) != 0 && deed.ended >= since;
  });
}

bool Stage::Happened(Costs costs) const {
  return std::ranges::any_of(deeds,
                             [costs](const Deed& deed) { return (deed.costs & costs) != 0; });
}

uint16_t Stage::SlotOf(size_t tag) const { return KeySlot(tags[tag]).value; }

Words Stage::Expand(Words words) const {
  for (std::string& word : words) {
    std::ranges::replace(word, '~', ' ');
    const size_t open = word.find('(');
    const size_t close = word.find(')');
    if (!word.starts_with('$') || open == std::string::npos || close == std::string::npos) continue;
    const std::optional<uint64_t> number = ParseUint64(word.substr(open + 1, close - open - 1));
    if (!number) continue;
    const std::string name = word.substr(1, open - 1);
    const std::string rest = word.substr(close + 1);
    if (name == "id") word = ids[*number % ids.size()] + rest;
    if (name == "ip") word = site.host(*number % ids.size()).node()->ip() + rest;
    if (name == "slot") word = std::to_string(SlotOf(*number % kScriptTags)) + rest;
    if (name == "tag") word = tags[*number % kScriptTags] + rest;
    if ((name != "first" && name != "last") || !site.is_cluster()) continue;
    const ClusterLayout& layout = site.settings().layout;
    const cluster::SlotRange slots = layout.SlotsOf(*number % layout.shards);
    word = std::to_string((name == "first" ? slots.first : slots.last).value) + rest;
  }
  return words;
}

Words Stage::NextChatter() {
  Words words = Expand(DrawChatter(site.prng(), site.nodes()));
  // On the normal port a flush overrides the shared libraries and scripts of one node.
  const bool flushes = words.size() > 1 && words[1] == "FLUSH";
  if (flushes && HasWatcher(site, Watcher::kShared)) words[1] = "HELP";
  // An earlier release would not start with such a user in its files.
  if (words.back().starts_with("rate=") && !site.Option(kReleaseOption, "").empty())
    words.pop_back();
  if (words.size() > 1 && words[1] == "UNBLOCK") unblocked_at = site.Now();
  return words;
}

void Stage::LearnId(Caller& caller, size_t node) {
  if (!site.is_cluster()) return;
  const Answer answer = caller.Ask(node, "CLUSTER MYID");
  if (answer.ok()) ids[node] = answer.text();
}

}  // namespace norn::scenarios::drills
