#include "scenarios/tools/explore/fault_patterns.h"

#include <fmt/format.h>
#include <algorithm>
#include <array>
#include <numeric>
#include <span>
#include <string>
#include <string_view>
#include "absl/strings/str_split.h"
#include "engine/base/check.h"
#include "scenarios/testbed/operations/steps/orders.h"
#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios {
namespace {

// Each step begins with its time, counted from the step before:
//   NOW; SOON, within 0.1 s; LATER, during a failover or after it; AFTER a failover; STEP, at a protocol step, whose node is 0;
//   MARK, at the first rare branch after a failover; END, just before the pattern's first step ends; BACK, when nodes
//   that were REMOVED before the last step have returned.
// The verb is that of a step, or a kind of the step `fault`.
// Nodes: P, the primary; R and Q, its replicas; V, another voter; each of SHARD, OTHERS (outside it) or ALL, with lengths of their own.
//   EACH repeats a command with the id of each other node. KEPT is one or two nodes of each shard, of which K is in the first, and
//   LOST is all others.
// Lengths: BRIEF and SHORT, unnoticed; NOTICED, around the node timeout; REPLACED, beyond a failover; REMOVED from the voters; LONG, beyond
//   every wait; LONGER, twice that. LOAD and PAUSE are those of a crash loop.
struct FaultPattern {
  int weight;
  std::string_view steps;
  size_t replicas_min = 1;
  size_t shards = 0;  // 0: any number
};

// clang-format off
constexpr auto kFaultPatterns = std::to_array<FaultPattern>({
    // A primary that lives is replaced, while voters forget what they have granted.
    {12, "NOW pause|isolate P REPLACED"},
    {15, "NOW cut P R REMOVED, AFTER isolate P REPLACED, NOW kill|power OTHERS BRIEF, SOON send R CLUSTER FAILOVER FORCE"},
    {10, "NOW cut|block P R REPLACED, SOON|LATER send R CLUSTER FAILOVER |FORCE|FORCE|TAKEOVER"},
    {12, "NOW lag ALL P REPLACED, LATER block P ALL REPLACED, NOW cut P R REPLACED, SOON send R CLUSTER FAILOVER FORCE"},
    {20, "NOW cut R OTHERS REPLACED, SOON send R CLUSTER FAILOVER, SOON cut P R REMOVED"},
    {20, "NOW decay P|P|P|R|V REPLACED|REMOVED 20|40|60, END isolate P REPLACED"},
    {6, "NOW suspend P NOTICED|REPLACED"},
    // A firewall stands before a primary that lives.
    {6, "NOW firewall ALL P REPLACED reset|reject|close drop|reject|pass"},
    {12, "NOW firewall P ALL REPLACED unreachable|reset|reject|drop unreachable|reset|drop|pass"},
    // Only one node of each pair can connect.
    {3, "NOW firewall ALL P LONG drop|reject|reset pass bus"},
    {3, "NOW firewall P ALL LONG drop|reject|unreachable pass bus"},
    {3, "NOW firewall P|R ALL LONG drop|reject pass bus, AFTER kill|isolate P|V REPLACED"},
    {12, "NOW clone P|P|R|V REMOVED, BACK kill|term P|R BRIEF|REPLACED"},
    // A primary without a quorum, whose replicas are down.
    {6, "NOW kill R REPLACED, SOON cut P OTHERS REMOVED, END cut P R REPLACED, SOON send R CLUSTER FAILOVER FORCE"},
    {8, "NOW cut P SHARD REPLACED, NOW cut P OTHERS REMOVED, AFTER kill R REMOVED"},
    {6, "NOW isolate P REPLACED, SOON|LATER kill P BRIEF"},
    // Two candidates.
    {15, "NOW cut R Q REPLACED, SOON kill|pause|isolate P REPLACED", 2},
    {25, "NOW cut|lag R Q REPLACED, SOON send R CLUSTER FAILOVER FORCE, NOW send Q CLUSTER FAILOVER FORCE", 2},
    {20, "NOW cut P R REPLACED, LATER send R CLUSTER FAILOVER TAKEOVER, NOW send Q CLUSTER FAILOVER TAKEOVER", 2},
    {6, "NOW isolate R REPLACED, SOON send R CLUSTER FAILOVER FORCE, LATER kill|power R BRIEF"},
    // Messages from before a change of roles arrive after it.
    {20, "NOW block R P SHORT, SOON send R CLUSTER FAILOVER TAKEOVER"},
    // The voters change.
    {8, "NOW isolate P REPLACED, SOON|LATER send P CLUSTER FORGET EACH"},
    {.weight = 50, .steps = "NOW kill P|P|R|V REMOVED, MARK kill|kill|power|isolate ALL BRIEF|NOTICED|REPLACED", .shards = 2},
    // A fault inside an election or a handover.
    {15, "NOW kill|isolate P REPLACED, STEP kill|power|pause|isolate 0 BRIEF|REPLACED"},
    {15, "NOW send R CLUSTER FAILOVER |FORCE, STEP kill|power|pause|isolate 0 BRIEF|REPLACED, LATER kill|isolate V|P NOTICED"},
    {8, "NOW slow-disk OTHERS|SHARD REPLACED, SOON kill|isolate P REPLACED, STEP power 0 BRIEF"},
    {6, "NOW lag P V REPLACED, SOON send R CLUSTER FAILOVER, LATER send P CLUSTER FAILOVER"},
    // A replica that lags.
    {20, "NOW lag|block|cut P R REPLACED, SOON|LATER kill|power|wipe|term|isolate P BRIEF|REPLACED"},
    {15, "NOW cut P R REPLACED, LATER kill|power P REPLACED", 2},
    {8, "NOW pause|kill|isolate R NOTICED, AFTER|LATER kill|power|isolate P REPLACED"},
    {6, "NOW cut P R NOTICED, STEP power|isolate 0 BRIEF|NOTICED, LATER power P REPLACED"},
    // Two failovers.
    {8, "NOW kill|isolate P REPLACED, AFTER kill|power|isolate R REPLACED"},
    {1, "NOW kill|isolate P REPLACED, AFTER kill|power R LONG"},
    // A power failure, after which nodes return in any order.
    {10, "NOW power|kill|term SHARD|ALL BRIEF|NOTICED|REPLACED"},
    {1, "NOW power|kill SHARD|ALL NOTICED|REPLACED|LONG"},
    // A long time without a quorum.
    {1, "NOW kill|isolate OTHERS LONG, NOW|LATER kill P LONG|LONGER"},
    // Disks and files.
    {6, "NOW hang-disk P|R|V NOTICED|REPLACED, LATER kill|isolate P|R BRIEF|REPLACED"},
    {1, "NOW hang-disk P LONG"},
    {6, "NOW disk_full V|V|R REPLACED|REMOVED, LATER|AFTER kill P REPLACED"},
    {6, "NOW send P|R SAVE, LATER shutdown SHARD BRIEF NOSAVE|SAVE |NOW"},
    {4, "NOW set P NOTICED appendonly no, SOON kill P BRIEF"},
    {6, "NOW slow-start P NOTICED|REPLACED, NOW|LATER kill|wipe R BRIEF"},
    {6, "NOW wipe|restore P BRIEF|NOTICED, NOW|SOON pause|isolate R|OTHERS NOTICED"},
    {10, "NOW restore-volume P|R NOTICED"},
    {4, "NOW hang-disk P LONG"},
    {3, "NOW kill OTHERS LONG, NOW kill P LONGER"},
});

constexpr auto kCrashLoopPatterns = std::to_array<FaultPattern>({
    {1, "NOW send ALL SAVE, LATER crash-loop P|P|R|V forever|LONG LOAD PAUSE"},
    // The primary restarts, and has or has not seen its replica die in a load.
    {5, "NOW send SHARD SAVE, LATER crash-loop R forever LOAD PAUSE, NOW|LATER|AFTER kill|kill|power|term P BRIEF|BRIEF|NOTICED"},
    {3, "NOW send ALL SAVE, LATER crash-loop R forever LOAD PAUSE, NOW kill|power|term ALL BRIEF|NOTICED"},
    {2, "NOW send SHARD SAVE, LATER crash-loop R forever LOAD PAUSE, NOW|LATER wipe P BRIEF"},
    // The replicas lag, and their links are closed or stay open.
    {6, "NOW cut P SHARD SHORT|NOTICED, NOW send SHARD CLIENT KILL TYPE master, NOW send SHARD SAVE, END crash-loop P forever LOAD PAUSE"},
    {3, "NOW send SHARD SAVE, LATER cut P SHARD REPLACED|LONG, SOON crash-loop P forever LOAD PAUSE"},
    // The candidate has restarted, and a third member dies in its loads.
    {4, "NOW send SHARD SAVE, LATER crash-loop Q forever LOAD PAUSE, NOW|LATER kill R BRIEF, NOW|LATER kill|power|wipe P BRIEF|REPLACED", 2},
});

constexpr auto kForcedRecoveryPatterns = std::to_array<FaultPattern>({
    {6, "NOW kill|power LOST REMOVED, AFTER force-recovery BRIEF|SHORT"},
    {2, "NOW kill|power LOST REMOVED|LONG, AFTER force-recovery BRIEF|SHORT"},
    // The lost nodes have writes that the survivors lack.
    {4, "NOW cut P SHARD SHORT|NOTICED, SOON send ALL SAVE, END power LOST REMOVED, AFTER force-recovery BRIEF"},
    // At first no lost node reaches a survivor, or only some do.
    {4, "NOW cut LOST KEPT LONG, NOW kill|power LOST REMOVED, AFTER force-recovery BRIEF"},
    {2, "NOW cut P|V KEPT LONG, NOW kill|power LOST REMOVED, AFTER force-recovery BRIEF"},
    // A node of either side restarts later.
    {2, "NOW kill|power LOST REMOVED, AFTER force-recovery BRIEF, AFTER|BACK kill|term K BRIEF"},
    {2, "NOW kill|power LOST REMOVED, AFTER force-recovery BRIEF, BACK kill|power|term LOST BRIEF|NOTICED"},
});

// A firewall refuses connections to a primary that lives: both ways, one way, and behind a proxy.
constexpr auto kFirewallPatterns = std::to_array<FaultPattern>({
    {3, "NOW firewall P ALL REPLACED reset reset"},
    {3, "NOW firewall ALL P REPLACED reset drop"},
    {2, "NOW firewall ALL P REPLACED close drop|close"},
});

constexpr auto kCachePatterns = std::to_array<FaultPattern>({
    {4, "NOW kill|power P forever, NOW kill|power|wipe SHARD BRIEF"},
    {3, "NOW kill|power P LONGER, NOW kill|power ALL BRIEF|NOTICED"},
    {3, "NOW term P REPLACED, LATER kill|term R LONGER, NOW kill|term Q LONGER"},
    {2, "NOW isolate|pause P LONG, NOW kill|wipe R BRIEF, NOW kill|wipe Q BRIEF"},
    // A member with data is slow to answer.
    {3, "NOW isolate|pause Q NOTICED|REPLACED|LONG, NOW kill P forever|BRIEF, NOW kill|wipe R BRIEF", 2},
    // A member has a leftover snapshot.
    {3, "NOW send P|R|SHARD SAVE, LATER kill|power P LONGER, NOW kill|power SHARD|ALL BRIEF"},
    {5, "NOW send R SAVE, LATER kill|power SHARD|ALL BRIEF|NOTICED"},
});
// clang-format on

std::span<const FaultPattern> PatternsOf(PatternGroup group) {
  switch (group) {
    case PatternGroup::kCrashLoop:
      return kCrashLoopPatterns;
    case PatternGroup::kForcedRecovery:
      return kForcedRecoveryPatterns;
    case PatternGroup::kCache:
      return kCachePatterns;
    case PatternGroup::kFirewall:
      return kFirewallPatterns;
    case PatternGroup::kFailover:
      break;
  }
  return kFaultPatterns;
}

class PatternDrawer {
 public:
  PatternDrawer(const PatternContext& context, Duration start, Prng& prng)
      : context_(context), prng_(prng), at_(start) {
    for (NodeNumber node = 0; node < context.layout.nodes(); ++node) {
      const bool is_witness = context.has_witness && node + 1 == context.layout.nodes();
      (context.layout.ShardOf(node) == 0 && !is_witness ? shard_ : others_).push_back(node);
    }
    CHECK(shard_.size() > 1);
    if (prng.OneIn(2)) std::swap(shard_[1], shard_.back());
    if (others_.empty()) others_ = {shard_.back()};
    if (context.group == PatternGroup::kForcedRecovery) DrawSurvivors();
  }

  std::vector<ScriptStep> Draw() {
    std::string_view drawn;
    int64_t total = 0;
    for (const FaultPattern& pattern : PatternsOf(context_.group)) {
      if (pattern.replicas_min >= shard_.size() ||
          (pattern.shards != 0 && pattern.shards != context_.layout.shards))
        continue;
      total += pattern.weight;
      if (prng_.Between(1, total) <= pattern.weight) drawn = pattern.steps;
    }
    const std::vector<std::string> forms = absl::StrSplit(std::string(drawn), ", ");
    std::vector<ScriptStep> steps;
    for (const std::string& form : forms) {
      const Words head = workloads::DrawForm(form, prng_, 1);
      if (head[0] == "END") at_ = steps.front().at + steps.front().lasts - Duration::Millis(1);
      const std::string time = DrawTime(head[0]);
      const bool is_fault = std::ranges::count(kActRows, head[1], &ActRow::name) == 0;
      const ActRow& row = *std::ranges::find(kActRows, is_fault ? "fault" : head[1], &ActRow::name);
      const std::string verb = is_fault ? "fault " + head[1] : head[1];
      if (!row.numbered) {
        Add(ParseStep(fmt::format("{} {} {}", time, head[1], DrawArgument(head[2]))).value(),
            &steps);
        continue;
      }
      const bool of_link = row.other;
      for (const size_t node : NodesOf(head[2])) {
        for (const size_t other : of_link ? NodesOf(head[3]) : std::vector{SIZE_MAX}) {
          std::string line =
              fmt::format("{} {} {} {}", time, verb, node, of_link ? std::to_string(other) : "");
          const Words words = workloads::DrawForm(form, prng_, 1);
          for (size_t i = of_link ? 4 : 3; i < words.size(); ++i)
            line += " " + DrawArgument(words[i]);
          if (other != node) Add(ParseStep(line).value(), &steps);
        }
      }
    }
    return steps;
  }

 private:
  // Mostly a replica is left of a shard.
  void DrawSurvivors() {
    kept_ = {prng_.OneIn(5) ? shard_[0] : shard_[1]};
    if (shard_.size() > 4 && prng_.OneIn(2)) kept_.push_back(shard_[2]);
    for (size_t shard = 1; shard < context_.layout.shards; ++shard) {
      std::vector<size_t> members = others_;
      std::erase_if(members, [&](size_t node) {
        return context_.layout.ShardOf(static_cast<NodeNumber>(node)) != shard;
      });
      kept_.push_back(prng_.OneIn(4) ? members.front() : members.back());
    }
  }

  void Add(ScriptStep step, std::vector<ScriptStep>* steps) const {
    if (step.words.empty() || step.words.back() != "EACH") return steps->push_back(step);
    for (size_t node = 0; node < context_.layout.nodes(); ++node) {
      step.words.back() = fmt::format("$id({})", node);
      if (node != step.node) steps->push_back(step);
    }
  }

  Duration Between(Duration low, Duration high) {
    return Duration::Micros(prng_.Between(low.ns / 1000, high.ns / 1000));
  }

  std::string DrawTime(std::string_view word) {
    const Duration timeout = context_.node_timeout;
    if (word == "SOON") at_ = at_ + Between(Duration::Micros(10), Duration::Millis(100));
    if (word == "LATER") at_ = at_ + Between(timeout / 4, timeout * 2);
    if (word == "AFTER" || word == "MARK") at_ = at_ + Between(timeout * 2, timeout * 3);
    if (word == "BACK") at_ = at_ + Between(timeout * 7, timeout * 12);
    if (word == "MARK") return FormatDuration(at_.ns) + "@1";
    return FormatDuration(at_.ns) +
           (word == "STEP" ? fmt::format("#{}", prng_.Between(1, 50)) : "");
  }

  std::vector<size_t> NodesOf(std::string_view word) {
    if (word == "SHARD") return shard_;
    if (word == "OTHERS") return others_;
    if (word == "V") return {others_[prng_.Below(others_.size())]};
    if (word == "KEPT") return kept_;
    if (word == "K") return {kept_.front()};
    if (word != "ALL" && word != "LOST")
      return {word == "R" ? shard_[1] : word == "Q" ? shard_.back() : 0};
    std::vector<size_t> all(context_.layout.nodes());
    std::iota(all.begin(), all.end(), 0);
    if (word == "LOST")
      std::erase_if(all, [this](size_t node) { return std::ranges::count(kept_, node) > 0; });
    return all;
  }

  std::string DrawArgument(const std::string& word) {
    const Duration timeout = context_.node_timeout;
    // The longest wait is that of cluster-replica-validity-factor.
    const Duration longest = timeout * 11 + Duration::Seconds(10);
    const auto length = [this](Duration low, Duration high) {
      return FormatDuration(std::min(Between(low, high), Duration::Seconds(60)).ns);
    };
    if (word == "BRIEF") return length(Duration::Millis(1), Duration::Millis(50));
    if (word == "SHORT") return length(timeout / 4, timeout / 2);
    if (word == "REMOVED") return length(timeout * 7, timeout * 9);
    if (word == "NOTICED") return length(timeout / 2, timeout * 2);
    if (word == "REPLACED") return length(timeout * 3, timeout * 6);
    if (word == "LONG") return length(longest + timeout * 2, longest + Duration::Seconds(5));
    if (word == "LONGER") return length(longest * 2 + Duration::Seconds(9), longest * 3);
    // A node joins the bus 100 ms into its load.
    if (word == "LOAD")
      return length(Duration::Millis(250),
                    prng_.OneIn(3) ? Duration::Millis(400) : Duration::Seconds(3));
    if (word == "PAUSE") return length({}, prng_.OneIn(2) ? timeout / 4 : Duration::Seconds(5));
    return word;
  }

  const PatternContext& context_;
  Prng& prng_;
  Duration at_;
  std::vector<size_t> shard_;  // the primary first
  std::vector<size_t> others_;
  std::vector<size_t> kept_;  // the survivors of a forced recovery
};

}  // namespace

std::vector<ScriptStep> DrawFaultPattern(const PatternContext& context, Duration start,
                                         Prng& prng) {
  return PatternDrawer(context, start, prng).Draw();
}

}  // namespace norn::scenarios
