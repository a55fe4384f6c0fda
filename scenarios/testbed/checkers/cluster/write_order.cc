#include "scenarios/testbed/checkers/cluster/write_order.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace norn::scenarios {
namespace {

double Seconds(int64_t ns) { return static_cast<double>(ns) / 1e9; }

// A reply that shows a list, or the length of one with a write as its last.
struct Sight {
  int64_t invoke_ns = 0;
  int64_t complete_ns = 0;
  size_t length = 0;
  WriteId write = 0;  // it was this one's own reply
  const ListRead* read = nullptr;
};

// A key in one reign: what its list was in the end, as far as anybody saw. 0: somebody's, unseen.
struct KeyReign {
  ReignNumber reign = 0;
  std::vector<Sight> sights;
  std::vector<WriteId> list;

  size_t CommonPrefix(const std::vector<WriteId>& other) const {
    const size_t both = std::min(list.size(), other.size());
    size_t at = 0;
    while (at < both && (list[at] == other[at] || list[at] == 0 || other[at] == 0)) ++at;
    return at;
  }
};

class KeyOrder {
 public:
  KeyOrder(const ClusterHistory& history, const Reigns& reigns, const OrderRules& rules,
           KeyNumber key, CheckTallies& tallies)
      : history_(history),
        reigns_(reigns),
        rules_(rules),
        key_(history.keys[key]),
        tallies_(tallies) {}

  void AddWrite(WriteId id) {
    const ListWrite& write = history_.Write(id);
    if (write.outcome != Outcome::kAcked || write.length == 0) return;
    Add(write.node, {write.invoke_ns, write.complete_ns, write.length, id, nullptr});
  }

  void AddRead(const ListRead& read) {
    if (!read.of_replica) last_read_ = &read;
    if (read.of_replica && read.node != kUnknownNode && read.complete_ns < checked_until_ns_)
      copies_.push_back(&read);
    Add(read.of_replica ? kUnknownNode : read.node,
        {read.invoke_ns, read.complete_ns, read.list.size(), 0, &read});
  }

  void Check(WriteFate& fate) {
    BuildList(committed_);
    CheckTimes(committed_);
    for (const ReignNumber number : reigns_.Succession(key_.slot)) {
      const auto seen = seen_.find(number);
      if (seen == seen_.end()) continue;
      line_.push_back(std::move(seen->second));
      line_.back().reign = number;
      BuildList(line_.back());
      CheckTimes(line_.back());
    }
    for (size_t i = 1; i < line_.size(); ++i) {
      if (IsLateClaim(line_[i], line_[i - 1])) std::swap(line_[i], line_[i - 1]);
    }
    for (size_t i = 1; i < line_.size(); ++i) Succeed(i);
    for (const ListRead* copy : copies_) CheckCopy(*copy);
    if (line_.empty()) return;
    for (const WriteId id : line_.back().list) {
      if (id != 0 && history_.Write(id).outcome == Outcome::kAcked) ++fate.survived;
    }
    fate.lost += lost_acked_.size();
  }

 private:
  void Add(NodeNumber primary, const Sight& sight) {
    if (sight.complete_ns >= checked_until_ns_) return;
    if (rules_.synchronous && sight.complete_ns < synchronous_until_ns_)
      committed_.sights.push_back(sight);
    const auto reign = reigns_.Of(primary, key_.slot, sight.invoke_ns, sight.complete_ns);
    if (reign) seen_[*reign].sights.push_back(sight);
  }

  CheckId CheckOf(const KeyReign& at) const {
    return &at == &committed_ ? CheckId::kLossModel : CheckId::kOneOrder;
  }
  CheckTally& Tally(CheckId check) { return At(tallies_, check); }
  void Fail(CheckId check, const std::string& what) {
    Tally(check).Fail(fmt::format("key {} (slot {}): {}", key_.name, key_.slot.value, what));
  }
  std::string Show(WriteId id) const {
    const ListWrite& write = history_.Write(id);
    return fmt::format("write {} (client {} at node {}, {:.6f} to {:.6f} s)", id, write.client,
                       write.node, Seconds(write.invoke_ns),
                       write.complete_ns == kNeverNs ? -1 : Seconds(write.complete_ns));
  }
  std::string Show(const Reign& reign) const {
    return fmt::format("reign of node {} with epoch {}, {:.6f} to {:.6f} s", reign.node,
                       reign.epoch, Seconds(reign.begin_ns),
                       reign.end_ns == kNeverNs ? -1 : Seconds(reign.end_ns));
  }

  std::string Show(const KeyReign& at) const {
    return &at == &committed_ ? "with synchronous replication" : Show(reigns_.all()[at.reign]);
  }

  void Put(KeyReign& at, size_t place, WriteId id) {
    if (at.list.size() <= place) at.list.resize(place + 1);
    WriteId& there = at.list[place];
    if (there == 0 || there == id) {
      there = id;
      return;
    }
    Fail(CheckOf(at), fmt::format("two writes in place {}: {} and {}\n  {}", place, Show(there),
                                  Show(id), Show(at)));
  }

  void BuildList(KeyReign& at) {
    for (const Sight& sight : at.sights) {
      ++Tally(CheckOf(at)).examined;
      if (sight.read == nullptr) {
        Put(at, sight.length - 1, sight.write);
        continue;
      }
      for (size_t i = 0; i < sight.read->list.size(); ++i) Put(at, i, sight.read->list[i]);
    }
  }

  // Nothing that was asked after a reply shows less than that reply did.
  void CheckTimes(KeyReign& at) {
    std::vector<const Sight*> by_end;
    for (const Sight& sight : at.sights) by_end.push_back(&sight);
    const auto ends = [](const Sight* a, const Sight* b) {
      return a->complete_ns < b->complete_ns;
    };
    const auto begins = [](const Sight& a, const Sight& b) { return a.invoke_ns < b.invoke_ns; };
    std::vector<Sight> by_begin = at.sights;
    std::stable_sort(by_end.begin(), by_end.end(), ends);
    std::stable_sort(by_begin.begin(), by_begin.end(), begins);
    size_t longest = 0;
    size_t next = 0;
    for (const Sight& sight : by_begin) {
      for (; next < by_end.size() && by_end[next]->complete_ns < sight.invoke_ns; ++next) {
        longest = std::max(longest, by_end[next]->length);
      }
      if (sight.read != nullptr && sight.read->of_replica) continue;
      if (sight.length >= longest + (sight.write != 0 ? 1 : 0)) continue;
      return Fail(
          CheckOf(at),
          fmt::format("a list of {} was seen before, now it is {}: {} from {:.6f} s\n  {}", longest,
                      sight.length, sight.write != 0 ? Show(sight.write) : std::string("read"),
                      Seconds(sight.invoke_ns), Show(at)));
    }
  }

  // The target of a move may be paused after its replica has the claim, and make the claim itself when that replica has replaced it.
  // Its data is the earlier one, if it was not elected, has taken no write, and has ended outbid by the reign that surrounds its own.
  bool IsLateClaim(const KeyReign& claim, const KeyReign& around) const {
    const Reign& inner = reigns_.all()[claim.reign];
    const Reign& outer = reigns_.all()[around.reign];
    const auto is_read = [](const Sight& sight) { return sight.read != nullptr; };
    return !inner.by_promotion && std::ranges::all_of(claim.sights, is_read) &&
           outer.begin_ns < inner.begin_ns && inner.end_ns < outer.end_ns &&
           reigns_.EpochOf(outer.node, inner.end_ns) > inner.epoch;
  }

  // From the reign before to this one.
  void Succeed(size_t index) {
    const KeyReign& before = line_[index - 1];
    const KeyReign& after = line_[index];
    ++Tally(CheckId::kLossModel).examined;
    if (InheritsCopy(before, after)) {
      ++Tally(CheckId::kNoResurrection).examined;
    } else {
      lost_.clear();
    }
    for (const WriteId id : after.list) {
      lost_acked_.erase(id);
      if (!lost_.contains(id)) continue;
      Fail(CheckId::kNoResurrection,
           fmt::format("was lost, and came back: {}\n  in the {}\n  after the {}", Show(id),
                       Show(after), Show(before)));
    }
    const size_t common = before.CommonPrefix(after.list);
    for (size_t i = common; i < before.list.size(); ++i) {
      const WriteId id = before.list[i];
      if (id == 0) continue;
      if (std::find(after.list.begin(), after.list.end(), id) != after.list.end()) {
        Fail(CheckId::kLossModel,
             fmt::format("others were lost before it: {}\n  {}\n  {}", Show(id),
                         Show(reigns_.all()[before.reign]), Show(reigns_.all()[after.reign])));
        continue;
      }
      lost_.insert(id);
      Lose(id, before, after);
    }
    CheckWaited(before, common, after);
  }

  // Tells whether the primary of `after` has its data from that of `before`, from a time when all other reigns had ended.
  bool InheritsCopy(const KeyReign& before, const KeyReign& after) const {
    int64_t from_ns = reigns_.all()[before.reign].begin_ns;
    for (const ReignNumber number : reigns_.Succession(key_.slot)) {
      if (number == after.reign) break;
      if (number != before.reign) from_ns = std::max(from_ns, reigns_.all()[number].end_ns);
    }
    return rules_.kept_copy && rules_.kept_copy(NodeOf(after), NodeOf(before), from_ns,
                                                reigns_.all()[after.reign].begin_ns);
  }

  NodeNumber NodeOf(const KeyReign& at) const { return reigns_.all()[at.reign].node; }

  // Reigns of others that lie between, though nobody saw this key in them.
  bool OthersBetween(const KeyReign& before, const KeyReign& after) const {
    bool between = false;
    for (const ReignNumber number : reigns_.Succession(key_.slot)) {
      if (number == after.reign) break;
      if (between && reigns_.all()[number].node != reigns_.all()[after.reign].node) return true;
      between |= number == before.reign;
    }
    return false;
  }

  bool CameBack(WriteId id) const {
    return std::ranges::count(line_.back().list, id) > 0 ||
           (last_read_ != nullptr && last_read_->complete_ns >= checked_until_ns_ &&
            std::ranges::count(last_read_->list, id) > 0);
  }

  // A primary that is elected again without stepping down outlasts the reign that follows its own.
  bool OutlastsLastReign(WriteId id) const {
    return last_read_ != nullptr &&
           last_read_->invoke_ns > reigns_.all()[line_.back().reign].end_ns &&
           std::ranges::count(last_read_->list, id) > 0;
  }

  void Lose(WriteId id, const KeyReign& before, const KeyReign& after) {
    if (history_.Write(id).outcome != Outcome::kAcked || OutlastsLastReign(id)) return;
    lost_acked_.insert(id);
    // The rules for a write that has come back are those of no_resurrection.
    if (CameBack(id) || rules_.may_be_lost(id)) return;
    Fail(CheckId::kLossModel,
         fmt::format("lost without a cause: {}\n  {}\n  {}", Show(id), Show(before), Show(after)));
  }

  // Writes that every replica had, as the next primary has them or not.
  void CheckWaited(const KeyReign& before, size_t common, const KeyReign& after) {
    const Reign& reign = reigns_.all()[after.reign];
    if (OthersBetween(before, after)) return;
    // Of a slot that is moved key by key, a key may have left all who had it, for a primary that died with its source before
    // its own replicas heard of the key. WAIT speaks of the source's.
    if (reigns_.KeyMovesBetween(key_.slot, reigns_.all()[before.reign], reign)) return;
    for (size_t i = 0; i < before.list.size(); ++i) {
      const WriteId id = before.list[i];
      if (id == 0) continue;
      const ListWrite& write = history_.Write(id);
      const bool had = reign.node < 64 && ((write.holders >> reign.node) & 1) != 0;
      if (!had || write.held_ns > reign.begin_ns) continue;
      // Its copy was of a former stay: it went when the slot did.
      if (reigns_.MoveBeganWithin(key_.slot, write.held_ns, reigns_.all()[before.reign].begin_ns)) {
        continue;
      }
      // held_ns is when a client heard of it, and its node may have died meanwhile.
      if (rules_.forgot && rules_.forgot(reign.node, write.invoke_ns, reign.begin_ns)) continue;
      ++Tally(CheckId::kWaitedSurvives).examined;
      if (i < common) continue;
      Fail(CheckId::kWaitedSurvives, fmt::format("all replicas had it at {:.6f} s: {}\n  {}",
                                                 Seconds(write.held_ns), Show(id), Show(reign)));
    }
  }

  // Tells whether the write got no reply from a primary in whose reign nobody saw the key: its list is not in `line_`.
  bool MayBeOfUnseenReign(const ListWrite& write) const {
    return write.outcome == Outcome::kUnknown &&
           std::ranges::any_of(reigns_.Succession(key_.slot), [&](ReignNumber number) {
             const Reign& reign = reigns_.all()[number];
             return reign.node == write.node && write.invoke_ns <= reign.end_ns &&
                    !seen_.contains(number);
           });
  }

  // What a replica shows was some primary's list once.
  void CheckCopy(const ListRead& copy) {
    ++Tally(CheckId::kOneOrder).examined;
    if (copy.list.empty()) return;
    for (const KeyReign& at : line_) {
      const size_t common = at.CommonPrefix(copy.list);
      const bool known_differ = common < std::min(at.list.size(), copy.list.size());
      const bool rest_unseen =
          std::all_of(copy.list.begin() + static_cast<std::ptrdiff_t>(common), copy.list.end(),
                      [&](WriteId id) { return history_.Write(id).outcome != Outcome::kRefused; });
      if (!known_differ && rest_unseen) return;
      if (std::all_of(copy.list.begin() + static_cast<std::ptrdiff_t>(common), copy.list.end(),
                      [this](WriteId id) { return MayBeOfUnseenReign(history_.Write(id)); })) {
        return;
      }
    }
    if (line_.empty()) return;
    std::string list;
    for (const WriteId id : copy.list) list += fmt::format(" {}", id);
    Fail(CheckId::kOneOrder, fmt::format("replica {} at {:.6f} s shows what no primary had:{}",
                                         copy.node, Seconds(copy.complete_ns), list));
  }

  const ClusterHistory& history_;
  const Reigns& reigns_;
  const OrderRules& rules_;
  const ListKey& key_;
  const int64_t checked_until_ns_ = rules_.checked_until_ns(key_.slot);
  const int64_t synchronous_until_ns_ = rules_.synchronous_until_ns(key_.slot);
  CheckTallies& tallies_;
  std::map<ReignNumber, KeyReign> seen_;
  KeyReign committed_;          // all replies, with synchronous replication
  std::vector<KeyReign> line_;  // those of seen_, by succession
  std::vector<const ListRead*> copies_;
  const ListRead* last_read_ = nullptr;  // at a primary, also after the time that is checked
  std::set<WriteId> lost_;  // at a change of primary, and each later one has inherited its copy
  std::set<WriteId> lost_acked_;  // and they have not come back
};

void CheckPairs(const ClusterHistory& history, CheckTallies& tallies) {
  std::map<WriteId, WriteId> partners;
  for (const WritePair& pair : history.write_pairs) {
    partners[pair.first] = pair.second;
    partners[pair.second] = pair.first;
  }
  CheckTally& tally = At(tallies, CheckId::kOneOrder);
  const auto half = [&](const ListRead& here, const ListRead& there) {
    for (const WriteId id : here.list) {
      const auto partner = partners.find(id);
      if (partner == partners.end()) continue;
      if (std::find(there.list.begin(), there.list.end(), partner->second) != there.list.end()) {
        continue;
      }
      tally.Fail(fmt::format("half a transaction is seen at node {}, {:.6f} s: write {} without {}",
                             here.node, Seconds(here.complete_ns), id, partner->second));
    }
  };
  for (const ReadPair& pair : history.read_pairs) {
    ++tally.examined;
    half(history.reads[pair.first], history.reads[pair.second]);
    half(history.reads[pair.second], history.reads[pair.first]);
  }
}

// Within a reign counts only grow, and no two replies are one. Without `reigns` the whole run is one.
void CheckCounts(const ClusterHistory& history, const Reigns* reigns, const OrderRules& rules,
                 CheckTally& tally) {
  std::map<std::pair<KeyNumber, ReignNumber>, std::vector<const Count*>> groups;
  for (const Count& count : history.counts) {
    const SlotId slot = history.keys[count.key].slot;
    if (count.complete_ns >= rules.checked_until_ns(slot)) continue;
    if (reigns == nullptr && count.complete_ns >= rules.synchronous_until_ns(slot)) continue;
    const std::optional<ReignNumber> reign =
        reigns != nullptr ? reigns->Of(count.node, slot, count.invoke_ns, count.complete_ns) : 0;
    if (reign) groups[{count.key, *reign}].push_back(&count);
  }
  for (auto& [at, counts] : groups) {
    std::sort(counts.begin(), counts.end(),
              [](const Count* a, const Count* b) { return a->value < b->value; });
    // Of those with smaller values none began after this one had its reply.
    int64_t latest_invoke_ns = INT64_MIN;
    const Count* last = nullptr;
    for (const Count* count : counts) {
      ++tally.examined;
      const bool twice = last != nullptr && last->value == count->value;
      if (twice || count->complete_ns < latest_invoke_ns) {
        tally.Fail(fmt::format("key {}: INCR answered {} at node {}, {:.6f} s, {}",
                               history.keys[at.first].name, count->value, count->node,
                               Seconds(count->complete_ns),
                               twice ? "and once more" : "before it answered less"));
      }
      latest_invoke_ns = std::max(latest_invoke_ns, count->invoke_ns);
      last = count;
    }
  }
}

// The time in which a reign surely took writes of a slot.
struct Span {
  int64_t from_ns = kNeverNs;  // the end of the first
  int64_t to_ns = -1;          // the beginning of the last
};

void CheckTurns(const ClusterHistory& history, const Reigns& reigns, const OrderRules& rules,
                CheckTallies& tallies) {
  // A primary that wins a tie of epochs leads again by a new one, after its rival.
  std::map<uint16_t, std::map<std::pair<ReignNumber, uint64_t>, Span>> slots;
  for (const ListWrite& write : history.writes) {
    if (write.outcome != Outcome::kAcked) continue;
    const SlotId slot = history.keys[write.key].slot;
    const auto reign = reigns.Of(write.node, slot, write.invoke_ns, write.complete_ns);
    if (!reign || write.complete_ns >= rules.checked_until_ns(slot)) continue;
    Span& span = slots[slot.value][{*reign, reigns.EpochOf(write.node, write.complete_ns)}];
    span.from_ns = std::min(span.from_ns, write.complete_ns);
    span.to_ns = std::max(span.to_ns, write.invoke_ns);
  }
  CheckTally& tally = At(tallies, CheckId::kOneWriter);
  for (const auto& [slot, spans] : slots) {
    for (auto a = spans.begin(); a != spans.end(); ++a) {
      for (auto b = std::next(a); b != spans.end(); ++b) {
        ++tally.examined;
        const int64_t from_ns = std::max(a->second.from_ns, b->second.from_ns);
        const int64_t to_ns = std::min(a->second.to_ns, b->second.to_ns);
        const Reign& one = reigns.all()[a->first.first];
        const Reign& two = reigns.all()[b->first.first];
        if (from_ns >= to_ns || one.node == two.node) continue;
        const bool is_synchronous =
            rules.synchronous && from_ns < rules.synchronous_until_ns(SlotId{slot});
        const NodeNumber former = a->first.second < b->first.second ? one.node : two.node;
        if (!is_synchronous && rules.seemed_closed && rules.seemed_closed(former, from_ns, to_ns))
          continue;
        tally.Fail(fmt::format(
            "slot {}: nodes {} (epoch {}) and {} (epoch {}) both took writes from {:.6f} to {:.6f} "
            "s",
            slot, one.node, a->first.second, two.node, b->first.second, Seconds(from_ns),
            Seconds(to_ns)));
      }
    }
  }
}

}  // namespace

WriteFate CheckWriteOrder(const ClusterHistory& history, const Reigns& reigns,
                          const OrderRules& rules, CheckTallies& tallies) {
  std::vector<std::vector<WriteId>> writes(history.keys.size());
  std::vector<std::vector<const ListRead*>> reads(history.keys.size());
  for (WriteId id = 1; id <= history.writes.size(); ++id) {
    writes[history.Write(id).key].push_back(id);
  }
  for (const ListRead& read : history.reads) reads[read.key].push_back(&read);
  WriteFate fate;
  for (KeyNumber key = 0; key < history.keys.size(); ++key) {
    KeyOrder order(history, reigns, rules, key, tallies);
    for (const WriteId id : writes[key]) order.AddWrite(id);
    for (const ListRead* read : reads[key]) order.AddRead(*read);
    order.Check(fate);
  }
  CheckPairs(history, tallies);
  CheckCounts(history, &reigns, rules, At(tallies, CheckId::kOneOrder));
  if (rules.synchronous) CheckCounts(history, nullptr, rules, At(tallies, CheckId::kLossModel));
  CheckTurns(history, reigns, rules, tallies);
  return fate;
}

}  // namespace norn::scenarios
