#include "scenarios/testbed/workloads/fleet/load.h"

#include <algorithm>
#include <utility>

#include "engine/base/key_slot.h"
#include "scenarios/testbed/operations/steps/true_state.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kLoadPause = Duration::Millis(100);
constexpr Duration kLoadTimeout = Duration::Seconds(1);
// So that a client's buffer is no great part of a small maxmemory.
constexpr size_t kFillBatchBytes = 64 * 1024;
constexpr int kFillBatchesMax = 16;

std::string ValueKey(uint64_t number) { return fmt::format("value:{}", number); }

std::vector<std::string> KeyOfEachSlot() {
  std::vector<std::string> keys(kSlotCount);
  for (size_t number = 0, left = kSlotCount; left > 0; ++number) {
    std::string key = std::to_string(number);
    std::string& known = keys[KeySlot(key).value];
    if (!known.empty()) continue;
    known = std::move(key);
    --left;
  }
  return keys;
}

}  // namespace

Load::Load(Stage& stage)
    : stage_(stage),
      site_(stage.site),
      value_(static_cast<size_t>(site_.scenario().fleet.value_bytes), '\0') {
  // Bytes that a snapshot cannot compress, or a copy would take no time.
  for (char& byte : value_) byte = static_cast<char>(site_.prng().Below(256));
}

int64_t Load::Ramp::At(Instant now) const {
  if (now - began >= lasts || lasts.millis() == 0) return to;
  return from + (to - from) * (now - began).millis() / lasts.millis();
}

void Load::Aim(Ramp& ramp, uint64_t to, Duration lasts) {
  ramp = {ramp.At(site_.Now()), static_cast<int64_t>(to), site_.Now(), lasts};
}

SlotSet Load::SlotsOf(size_t node) const {
  SlotSet slots;
  const NodeView* const view = site_.is_present(node) ? site_.host(node).view() : nullptr;
  if (view == nullptr) return slots;
  for (const SlotRange& range : view->self().slots) slots.SetRange(range);
  return slots;
}

void Load::Run(size_t node) {
  Caller caller(site_, kLoadTimeout);
  for (Instant last = site_.Now(); !ended_; site_.Sleep(kLoadPause)) {
    const Duration span = site_.Now() - std::exchange(last, site_.Now());
    const SlotSet slots = SlotsOf(node);
    if (slots.empty()) continue;
    SendWork(caller, node, slots, std::min(span, kLoadTimeout));
    PlanValues();
    SendValues(caller, node, slots);
  }
}

// ---- bytes ----

void Load::PlanValues() {
  const uint64_t wanted = static_cast<uint64_t>(bytes_.At(site_.Now())) / value_.size();
  for (; next_ - first_ < wanted; ++next_) unwritten_[next_] = KeySlot(ValueKey(next_));
  for (; next_ - first_ > wanted; ++first_) {
    unwritten_.erase(first_);
    acknowledged_.erase(first_);
    undeleted_[first_] = KeySlot(ValueKey(first_));
  }
}

void Load::SendValues(Caller& caller, size_t node, const SlotSet& slots) {
  for (int batch = 0; batch < kFillBatchesMax; ++batch) {
    Commands commands;
    std::vector<uint64_t> numbers;
    for (const auto& [number, slot] : undeleted_) {
      if (!slots.Contains(slot)) continue;
      commands.push_back({"DEL", ValueKey(number)});
      numbers.push_back(number);
    }
    const size_t deletions = numbers.size();
    for (const auto& [number, slot] : unwritten_) {
      if ((numbers.size() - deletions) * value_.size() >= kFillBatchBytes) break;
      if (!slots.Contains(slot)) continue;
      commands.push_back({"SET", ValueKey(number), value_});
      numbers.push_back(number);
    }
    if (commands.empty()) return;
    const Instant sent = site_.Now();
    const Answer answer = caller.Ask(node, commands);
    for (size_t i = 0; i < answer.replies.size(); ++i) {
      if (answer.replies[i].IsError()) continue;
      if (i < deletions) {
        undeleted_.erase(numbers[i]);
      } else if (unwritten_.erase(numbers[i]) > 0) {
        acknowledged_[numbers[i]] = {.held_at = sent};
      }
    }
    if (ErrorCode(answer.error()) == "OOM") {
      // The load that the story asked for is then the cause of refusals to other clients.
      ++oom_replies_;
      stage_.only_planned = false;
      stage_.Begin(node, cost::kOutage).ended = site_.Now();
    }
    if (!answer.answered() || !answer.error().empty()) return;
  }
}

void Load::NoteCopies() {
  const Instant now = site_.Now();
  for (const ReplicationPair& pair : ReplicationPairs(site_)) {
    for (auto& [number, copies] : acknowledged_) {
      const std::string key = ValueKey(number);
      if (!ServesSlot(site_, pair.primary, KeySlot(key))) continue;
      const auto has = [&](size_t node) { return site_.host(node).Peek(0, key) != KeyState{}; };
      if (!has(pair.primary)) {
        copies.gone_at = std::min(copies.gone_at, now);
      } else if (has(pair.replica)) {
        if (copies.held_at != now || copies.next_fault != stage_.disruptions.size())
          copies = {
              .held_at = now, .next_fault = stage_.disruptions.size(), .holders = {pair.primary}};
        if (site_.host(pair.replica).Peek(0, key)) copies.holders.push_back(pair.replica);
      }
    }
  }
}

// However many faults overlap, a value survives if one of its holders stays undisturbed, or if every member holds it and keeps its data.
bool Load::HasSafeCopy(SlotId slot, const Copies& copies) const {
  if (stage_.allowances.ForSlot(cost::kBreaksTerms | cost::kWarned, slot, copies.held_at))
    return false;
  const SlotMembers& members = stage_.writes.members();
  const auto holds_without = [&](size_t node, Costs costs) {
    return std::ranges::count(copies.holders, node) > 0 &&
           !members.WasNot(static_cast<NodeNumber>(node), slot, copies.held_at) &&
           !stage_.allowances.ForNode(costs, node, copies.held_at);
  };
  bool all_keep = !copies.holders.empty();
  for (size_t node = 0; node < site_.nodes(); ++node) {
    if (holds_without(node, ~cost::kHandOver)) return true;
    if (members.Was(static_cast<NodeNumber>(node), slot, copies.held_at))
      all_keep &= holds_without(node, cost::kCopy | cost::kOlderCopy);
  }
  return all_keep;
}

// A loss needs a disruption of the value's shard, between the time when it was last known to be held and the time when it was
// missed. A value that a primary and its replica both had survives a fault that no other disruption comes near.
bool Load::MayBeLost(SlotId slot, const Copies& copies) const {
  constexpr Costs kLosing = cost::kAway | cost::kStop | cost::kCopy | cost::kOverrules;
  const Disruptions& all = stage_.disruptions;
  const bool is_synchronous =
      stage_.promised && !stage_.allowances.ForAnyShard(cost::kPromise, Instant{0});
  const Costs costs = cost::kKeys | cost::kWarned | (is_synchronous ? cost::kNothing : kLosing);
  const Instant since = copies.held_at - stage_.recovery;
  for (size_t i = 0; i < all.size(); ++i) {
    if (!all[i].AppliesSince(costs, since) || all[i].began > copies.gone_at ||
        !stage_.writes.members().Was(static_cast<NodeNumber>(all[i].node), slot, since))
      continue;
    if (i != copies.next_fault) return true;
    const Instant until = std::min(all[i].ended, site_.Now()) + stage_.recovery + kWaitOfSeveral;
    if (!IsOnlyFault(all, i, stage_.recovery, until)) return true;
  }
  return false;
}

std::string Load::Audit() {
  std::vector<std::string> keys;
  for (const auto& [number, copies] : acknowledged_) {
    std::string key = ValueKey(number);
    const SlotId slot = KeySlot(key);
    if (HasSafeCopy(slot, copies) || !MayBeLost(slot, copies)) keys.push_back(std::move(key));
  }
  uint64_t read = 0;
  Caller caller(site_, kOrderTimeout);
  for (const size_t node : site_.PresentNodes()) {
    const SlotSet slots = SlotsOf(node);
    Commands commands;
    for (const std::string& key : keys) {
      if (slots.Contains(KeySlot(key))) commands.push_back({"STRLEN", key});
    }
    if (commands.empty()) continue;
    const Answer answer = caller.Ask(node, commands);
    for (size_t i = 0; i < answer.replies.size(); ++i, ++read) {
      if (answer.replies[i].text == std::to_string(value_.size())) continue;
      return fmt::format("lost: {} was acknowledged, and node{} replies {} to its STRLEN",
                         commands[i][1], node, answer.replies[i].text);
    }
  }
  const uint64_t written = keys.size();
  return read == written ? "" : fmt::format("unread: {} of {} values were read", read, written);
}

// ---- time ----

// Returns how many commands that part of all slots gets, rounded by chance.
size_t Load::DrawCount(int64_t percent, int64_t slots, Duration span) {
  const int64_t busy_ns = span.ns / 100 * percent / kSlotCount * slots;
  return static_cast<size_t>((busy_ns + site_.prng().Between(0, kCommandCost.ns - 1)) /
                             kCommandCost.ns);
}

void Load::SendWork(Caller& caller, size_t node, const SlotSet& slots, Duration span) {
  Commands commands;
  for (const auto& [tag, ramp] : heat_) {
    if (!slots.Contains(SlotId{stage_.SlotOf(tag)})) continue;
    const size_t count = DrawCount(ramp.At(site_.Now()), kSlotCount, span);
    commands.insert(commands.end(), count, {"GET", stage_.tags[tag] + "hot"});
    if (count > 0) commands.back() = {"SET", stage_.tags[tag] + "hot", "x"};
  }
  if (const size_t count = DrawCount(work_.At(site_.Now()), slots.count(), span); count > 0) {
    if (keys_.empty()) keys_ = KeyOfEachSlot();
    const std::vector<SlotRange> ranges = slots.Ranges();
    for (size_t i = 0; i < count; ++i) {
      uint64_t place = site_.prng().Below(slots.count());
      const SlotRange* range = ranges.data();
      for (; range->first.value + place > range->last.value; ++range) {
        place -= range->last.value - range->first.value + 1U;
      }
      commands.push_back({"GET", keys_[range->first.value + place]});
    }
  }
  // A saturated node answers no more than it has time for.
  while (static_cast<int64_t>(commands.size()) > span.ns / kCommandCost.ns) {
    std::swap(commands[site_.prng().Below(commands.size())], commands.back());
    commands.pop_back();
  }
  if (commands.empty()) return;
  const Answer answer = caller.Ask(node, commands);
  const int64_t ran = std::ranges::count(answer.replies, false, &Reply::IsError);
  site_.host(node).node()->executors().Charge(kCommandCost * ran);
}

}  // namespace norn::scenarios::workloads
