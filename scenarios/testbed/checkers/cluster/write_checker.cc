#include "scenarios/testbed/checkers/cluster/write_checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace norn::scenarios {
namespace {

// An undisturbed replica has a write within this time.
constexpr Duration kReplicationLagMax = Duration::Seconds(1);
// The voters know what a node has had for this long.
constexpr Duration kGossipTime = Duration::Millis(300);
// A primary without data waits at least 10 s for a silent member (recovery.md). The checker sees the start of that a little late.
constexpr Duration kSilentMemberWait = Duration::Millis(9700);

std::string SourceName(NodeNumber node) {
  return node == kUnknownNode ? "an endpoint" : fmt::format("node{}", node);
}

// Tells whether `member` was away for the whole time that the new primary has to wait for a silent member.
bool WaitedInVain(const Disruptions& disruptions, const Takeover& takeover, NodeNumber member) {
  // A restarted primary waits during its takeover. An empty replica of a cache has waited already when its takeover begins.
  const Instant waits_from =
      takeover.was_empty && takeover.in_cache ? takeover.began - kSilentMemberWait : takeover.began;
  return std::ranges::any_of(disruptions, [&](const Disruption& away) {
    if (away.node != member || !away.Has(cost::kAway)) return false;
    const Instant until = std::min(away.ended, takeover.ended);
    return until != Instant::Never() &&
           until >= std::max(away.began, waits_from) + kSilentMemberWait;
  });
}

// The lost nodes of a forced recovery, while they may have a primary of their own (returned_nodes.h).
class ApartNodes {
 public:
  ApartNodes(const Disruptions& disruptions, const std::deque<Takeover>& takeovers,
             const SlotMembers& members)
      : disruptions_(disruptions), takeovers_(takeovers), members_(members) {}

  bool Has(NodeNumber node, Instant at) const {
    return HappenedAt(disruptions_, node, cost::kApart, at, at);
  }

  bool HasAny(Instant at) const {
    return std::ranges::any_of(disruptions_, [at](const Disruption& apart) {
      return apart.Overlaps(cost::kApart, at, at);
    });
  }

  // Tells whether a node that was apart may have answered a request. An endpoint hides the node, so any node counts that had begun to
  // lead the slot's shard while it was apart, and was still apart.
  bool MayHaveAnswered(NodeNumber node, SlotId slot, Instant sent, Instant answered) const {
    if (node != kUnknownNode) return Has(node, sent);
    return std::ranges::any_of(disruptions_, [&](const Disruption& apart) {
      const auto has_led = [&](const Takeover& takeover) {
        return takeover.node == apart.node && takeover.counts && takeover.began >= apart.began &&
               takeover.began <= answered && members_.Was(takeover.node, slot, takeover.began);
      };
      return apart.Overlaps(cost::kApart, sent, answered) &&
             std::ranges::any_of(takeovers_, has_led);
    });
  }

  bool MayHaveAnswered(const ListRead& read, SlotId slot) const {
    return MayHaveAnswered(read.node, slot, Instant{read.invoke_ns}, Instant{read.complete_ns});
  }

 private:
  const Disruptions& disruptions_;
  const std::deque<Takeover>& takeovers_;
  const SlotMembers& members_;
};

}  // namespace

bool IsOnlyFault(const Disruptions& disruptions, size_t index, Duration recovery, Instant until) {
  const Disruption& fault = disruptions[index];
  return fault.Has(cost::kFault) && std::ranges::all_of(disruptions, [&](const Disruption& other) {
           if (&other == &fault || other.began > until || !other.Has(~cost::kHandOver)) return true;
           if (other.Has(cost::kFiles | cost::kMending)) return false;
           if (other.node == fault.node && other.Has(cost::kStop)) return true;
           return other.ended < fault.began - recovery;
         });
}

WriteChecker::WriteChecker(const Settings& settings, const ClusterHistory& history,
                           const Disruptions& disruptions, CheckTallies& tallies)
    : settings_(settings),
      history_(history),
      disruptions_(disruptions),
      tallies_(tallies),
      members_(settings.nodes) {}

void WriteChecker::CatchUp() {
  writes_of_.resize(history_.keys.size());
  while (states_.size() < history_.writes.size()) {
    states_.emplace_back();
    const auto id = static_cast<WriteId>(states_.size());
    writes_of_[history_.Write(id).key].push_back(id);
  }
  for (; pairs_read_ < history_.write_pairs.size(); ++pairs_read_) {
    const auto [first, second] = history_.write_pairs[pairs_read_];
    if (history_.Write(first).key == history_.Write(second).key) StateOf(second).twin = first;
  }
  for (; pipelined_read_ < history_.pipelined.size(); ++pipelined_read_) {
    const auto [first, second] = history_.pipelined[pipelined_read_];
    StateOf(second).follows = first;
  }
}

void WriteChecker::NoteHeld(NodeNumber node, std::span<const WriteId> writes, Instant at) {
  CatchUp();
  for (const WriteId id : writes) {
    if (id == 0 || id > states_.size()) continue;
    std::vector<Instant>& held_at = StateOf(id).held_at;
    if (held_at.size() <= node) held_at.resize(size_t{node} + 1, Instant::Past());
    held_at[node] = std::max(held_at[node], at);
    stored_.NoteHeld(node, id, at);
  }
}

void WriteChecker::NoteReplicated(WriteId id) {
  CatchUp();
  if (id != 0 && id <= states_.size()) StateOf(id).replicated_before = disruptions_.size() - 1;
}

void WriteChecker::NoteFollowing(NodeNumber replica, NodeNumber primary, Instant from,
                                 Instant now) {
  std::vector<Following>& spans = following_[replica];
  if (spans.empty() || spans.back().from != from) spans.push_back({primary, from, now});
  spans.back().until = now;
}

// ---- reads ----

std::string_view WriteChecker::WhyMissing(WriteId id, const ListRead& read) {
  CatchUp();
  return MayBeStale(id, read) ? "stale-read" : WhyLost(id);
}

void WriteChecker::CheckNewReads() {
  while (reads_checked_ < history_.reads.size()) {
    CatchUp();
    const ListRead& read = history_.reads[reads_checked_++];
    const auto fail = [&](CheckId check, const std::string& wrong) {
      if (wrong.empty()) return;
      At(tallies_, check).Fail(fmt::format("{} (key {})", wrong, history_.keys[read.key].name));
    };
    if (MayBeCorrupt(read.key)) {
      // A flipped bit can turn one element into any other, so only the absence of a write means something.
      for (const WriteId id : read.list) StateOf(id).read = reads_checked_;
      for (const WriteId id : writes_of_[read.key]) {
        if (!read.of_replica && !IsInRead(id)) fail(CheckId::kLossModel, CheckPresence(read, id));
      }
      continue;
    }
    fail(CheckId::kOneOrder, CheckElements(read));
    fail(CheckId::kOneOrder, CheckSequence(read));
    if (read.of_replica) continue;
    if (read.node != kUnknownNode) NoteHeld(read.node, read.list, Instant{read.invoke_ns});
    for (const WriteId id : writes_of_[read.key])
      fail(CheckId::kLossModel, CheckPresence(read, id));
  }
}

std::string WriteChecker::CheckElements(const ListRead& read) {
  for (size_t place = 0; place < read.list.size(); ++place) {
    const WriteId id = read.list[place];
    const ListWrite& write = history_.Write(id);
    if (history_.keys[write.key].name != history_.keys[read.key].name) {
      return fmt::format("invented: write {} went to another key", id);
    }
    if (IsInRead(id)) return fmt::format("repeated: write {} is there twice", id);
    StateOf(id).read = reads_checked_;
    StateOf(id).place = place;
    if (write.outcome == Outcome::kRefused) {
      return fmt::format("refused: write {} was refused, and is there", id);
    }
  }
  return "";
}

std::string WriteChecker::CheckSequence(const ListRead& read) const {
  const auto acked = [this](WriteId id) { return history_.Write(id).outcome == Outcome::kAcked; };
  for (const WriteId id : writes_of_[read.key]) {
    const WriteState& state = StateOf(id);
    if (state.twin != 0 && IsInRead(state.twin) != IsInRead(id)) {
      return fmt::format("torn: a read shows half of the transaction of write {}", id);
    }
    // A write of unknown outcome may still have been under way.
    WriteId earlier = state.follows;
    while (earlier != 0 && !acked(earlier)) earlier = StateOf(earlier).follows;
    if (earlier == 0 || !acked(id) || !IsInRead(id) || !IsInRead(earlier)) continue;
    if (state.place < StateOf(earlier).place) {
      return fmt::format("reordered: write {} ran before write {} of its pipeline", id, earlier);
    }
  }
  return "";
}

// An endpoint does not say which node answered, so the checker learns nothing from its reads.
std::string WriteChecker::CheckPresence(const ListRead& read, WriteId id) {
  WriteState& state = StateOf(id);
  const Instant asked{read.invoke_ns};
  const Instant answered{read.complete_ns};
  const bool direct = read.node != kUnknownNode;
  if (IsInRead(id)) {
    if (direct && KnownAt(id) == Instant::Never()) {
      state.shown_at = answered;
      state.shown_by = read.node;
    }
    if (state.lost_at >= asked || !IsSynchronous(id)) return "";
    if (Allows(cost::kWarned | cost::kRuin, id)) return "";
    if (ApartNodes(disruptions_, takeovers_, members_).MayHaveAnswered(read, SlotOf(id))) return "";
    return fmt::format("revived: {} shows write {}, which a read showed as deleted",
                       SourceName(read.node), id);
  }
  if (state.lost_at != Instant::Never() || KnownAt(id) >= asked) return "";
  // A stale read loses nothing, so later reads must have the write.
  const bool stale = MayBeStale(id, read);
  const std::string_view reason = stale ? "stale-read" : WhyLost(id);
  if (reason.empty()) {
    const ListWrite& write = history_.Write(id);
    return fmt::format("lost: at {:.6f} s {} lacks write {}, which {} confirmed at {:.6f} s{}",
                       static_cast<double>(answered.ns) / 1e9, SourceName(read.node), id,
                       SourceName(write.outcome == Outcome::kAcked ? write.node : state.shown_by),
                       static_cast<double>(KnownAt(id).ns) / 1e9,
                       MustSurvive(id) ? ", and which two nodes had when one failed" : "");
  }
  if (!direct) return "";
  if (!stale) state.lost_at = answered;
  ++reasons_[reason];
  return "";
}

WriteFate WriteChecker::CheckTerms(const Reigns& terms, Costs exempting) {
  CheckNewReads();
  CatchUp();
  const auto forgot = [this](NodeNumber node, int64_t from_ns, int64_t to_ns) {
    return HappenedAt(disruptions_, node, cost::kDeath | cost::kOlderCopy | cost::kCopy,
                      Instant{from_ns}, Instant{to_ns});
  };
  const auto seemed_closed = [this](NodeNumber node, int64_t from_ns, int64_t to_ns) {
    return HappenedAt(disruptions_, node, cost::kFalseClose, Instant{from_ns}, Instant{to_ns});
  };
  const auto may_be_lost = [this](WriteId id) {
    return StateOf(id).lost_at != Instant::Never() || !WhyLost(id).empty();
  };
  const auto first_ns = [this](Costs costs) {
    return
        [this, costs](SlotId slot) { return allowances_.StartForSlot(costs, slot, Instant{0}).ns; };
  };
  const Costs rolled_back = reasons_.contains("restored-id") ? cost::kOldDataId : cost::kNothing;
  return CheckWriteOrder(
      history_, terms,
      {.may_be_lost = may_be_lost,
       .forgot = forgot,
       .kept_copy = std::bind_front(&WriteChecker::KeptCopyOf, this),
       .seemed_closed = seemed_closed,
       .synchronous = settings_.synchronous,
       .checked_until_ns = first_ns(exempting),
       .synchronous_until_ns = first_ns(cost::kPromise | cost::kWarned | rolled_back)},
      tallies_);
}

// ---- facts ----

// From then on the write must be there.
Instant WriteChecker::KnownAt(WriteId id) const {
  const ListWrite& write = history_.Write(id);
  const bool acked = write.outcome == Outcome::kAcked;
  return std::min(StateOf(id).shown_at, acked ? Instant{write.complete_ns} : Instant::Never());
}

// Past(): never, as far as is known.
Instant WriteChecker::HeldAt(WriteId id, NodeNumber node) const {
  const std::vector<Instant>& held_at = StateOf(id).held_at;
  const Instant seen = node < held_at.size() ? held_at[node] : Instant::Past();
  const ListWrite& write = history_.Write(id);
  return write.outcome == Outcome::kAcked && write.node == node ? std::max(seen, SentAt(id)) : seen;
}

// Of the nodes whose shard has had the write's slot since it was sent.
bool WriteChecker::AtMember(WriteId id, Costs costs, Instant since) const {
  return std::ranges::any_of(disruptions_, [&](const Disruption& disruption) {
    return disruption.Overlaps(costs, since) &&
           members_.Was(static_cast<NodeNumber>(disruption.node), SlotOf(id), SentAt(id));
  });
}

bool WriteChecker::IsSynchronous(WriteId id) const {
  return settings_.synchronous && !Allows(cost::kPromise, id);
}

// Tells whether the node has had the write, and still has it in memory or in its files. `at`: the time of those files.
bool WriteChecker::Keeps(NodeNumber node, WriteId id, Instant at) const {
  const Instant held = HeldAt(id, node);
  return held != Instant::Past() && !members_.WasNot(node, SlotOf(id), held) &&
         !HappenedAt(disruptions_, node, cost::kCopy, held) &&
         (!HappenedAt(disruptions_, node, cost::kOlderCopy, held) || stored_.Has(node, id, at));
}

// Returns the last time before the takeover at which the new primary had to have the write; Past(): none.
Instant WriteChecker::DueAtReplica(const Takeover& takeover, WriteId id) const {
  const ListWrite& write = history_.Write(id);
  Instant due = Instant::Past();
  if (write.outcome != Outcome::kAcked) return due;
  for (const Following& span : following_[takeover.node]) {
    if (span.primary != write.node || span.until >= takeover.began) continue;
    if (span.until >= std::max(span.from, KnownAt(id)) + kReplicationLagMax) due = span.until;
  }
  return due;
}

bool WriteChecker::KeptCopyOf(NodeNumber replica, NodeNumber primary, int64_t from_ns,
                              int64_t to_ns) const {
  constexpr Costs kLosses = cost::kDeath | cost::kStop | cost::kOlderCopy | cost::kCopy;
  return std::ranges::any_of(following_[replica], [&](const Following& span) {
    return span.primary == primary && from_ns <= span.until.ns && span.until.ns <= to_ns &&
           !HappenedAt(disruptions_, replica, kLosses, span.until, Instant{to_ns});
  });
}

bool WriteChecker::AnotherKeeps(const Takeover& takeover, WriteId id) const {
  return std::ranges::any_of(takeover.members, [&](NodeNumber member) {
    return Keeps(member, id, takeover.ended) &&
           std::ranges::count(takeover.outranked, member) == 0 &&
           !WaitedInVain(disruptions_, takeover, member);
  });
}

// ---- reasons ----

// Without synchronous replication a primary answers reads until it learns that it was replaced. Nodes that are apart do so in any case.
bool WriteChecker::MayBeStale(WriteId id, const ListRead& read) const {
  if (settled_) return false;
  if (ApartNodes(disruptions_, takeovers_, members_).MayHaveAnswered(read, SlotOf(id))) return true;
  if (IsSynchronous(id)) return false;
  const Instant since = Instant{read.invoke_ns} - settings_.recovery;
  if (read.node != kUnknownNode) return MayBeStaleAt(read.node, id, since);
  for (NodeNumber node = 0; node < settings_.nodes; ++node) {
    if (members_.Was(node, SlotOf(id), since) && MayBeStaleAt(node, id, since)) return true;
  }
  return false;
}

bool WriteChecker::MayBeStaleAt(NodeNumber node, WriteId id, Instant since) const {
  if (HeldAt(id, node) != Instant::Past()) return false;
  // M1 of net/migration/key_moves.h: the write went to the target's copy of a key in doubt.
  if (history_.Write(id).undeclared && AtMember(id, cost::kAway, since)) return true;
  return HappenedAt(disruptions_, node, cost::kAway | cost::kSlow, since) ||
         AtMember(id, cost::kOverrules | cost::kNoWait, since);
}

// Returns a time at or after which each present member of the write's slot was seen with it; Past(): one never was.
Instant WriteChecker::HeldByAllAt(WriteId id) const {
  Instant held = Instant::Never();
  for (NodeNumber node = 0; node < settings_.nodes; ++node) {
    if (members_.Is(node, SlotOf(id))) held = std::min(held, HeldAt(id, node));
  }
  return held == Instant::Never() ? Instant::Past() : held;
}

// After a manual assignment of slots or a disk that lies, no rule chooses the copy that counts. But a write is still lost only when
// a copy without it comes to count: that of another shard, of a node that takes over, or outside a cluster of the damaged node.
bool WriteChecker::IsRuined(WriteId id) const {
  const SlotId slot = SlotOf(id);
  const Instant sent = SentAt(id);
  return std::ranges::any_of(disruptions_, [&](const Disruption& ruin) {
    const auto node = static_cast<NodeNumber>(ruin.node);
    if (!ruin.Has(cost::kRuin) || !ruin.Touches(slot) || !members_.Was(node, slot, ruin.began))
      return false;
    const Instant since = std::max(sent, ruin.began);
    const auto lacks = [&](const Takeover& takeover) {
      return takeover.ended >= since && members_.Was(takeover.node, slot, sent) &&
             (HeldAt(id, takeover.node) < takeover.began || sent >= takeover.began);
    };
    const Instant ended = stored_.LastEnd(node);
    const bool may_lead = ruin.led || AnyAppliesSince(disruptions_, cost::kRoles, since);
    const bool restarted =
        ruin.shard.empty() && may_lead && ended >= since && HeldAt(id, node) <= ended;
    // A damaged disk changes the slots of a node only at a start.
    const bool may_reassign = !ruin.Has(cost::kDeath) || ended >= ruin.began;
    return restarted || std::ranges::any_of(takeovers_, lacks) ||
           (may_reassign && !members_.StayedInOneShard(slot, std::max(since, HeldByAllAt(id))));
  });
}

std::string_view WriteChecker::WhyDeleted(WriteId id) const {
  for (const Disruption& disruption : disruptions_) {
    const auto node = static_cast<NodeNumber>(disruption.node);
    if (!disruption.Overlaps(cost::kKeys, SentAt(id)) || !disruption.Touches(SlotOf(id)) ||
        !members_.Was(node, SlotOf(id), SentAt(id)))
      continue;
    if (disruption.costs == cost::kKeys) return "deleted";
    // The rest happens outside a cluster, where replicas copy a primary that restarts, whatever they had.
    if (disruption.Has(cost::kOlderCopy | cost::kCopy) && !disruption.Has(cost::kMending)) {
      // A fault of a disk has these costs, but the process may survive it.
      const bool has_ended = stored_.LastEnd(node) >= std::max(disruption.began, SentAt(id));
      if (has_ended && !stored_.Has(node, id, disruption.ended)) return "older-copy";
      continue;
    }
    // A change of roles makes the copy of any one node count.
    for (NodeNumber other = 0; other < settings_.nodes; ++other) {
      if (KnownAt(id) >= disruption.began || HeldAt(id, other) < disruption.began ||
          !Keeps(other, id, disruption.ended))
        return "deleted";
    }
  }
  return "";
}

// With synchronous replication, tells whether an order that warned of a loss has made a node without the write the primary.
bool WriteChecker::WasOverruled(WriteId id) const {
  const Instant sent = SentAt(id);
  const ApartNodes apart(disruptions_, takeovers_, members_);
  const auto warned = [&](const Disruption& order) {
    const auto node = static_cast<NodeNumber>(order.node);
    // The former primary takes writes until it hears of the order, unless it is a lost node.
    const Instant since = apart.HasAny(order.began) ? sent : sent - settings_.recovery;
    const bool inherited =
        sent < order.began && HeldAt(id, node) >= order.began && Keeps(node, id, order.ended);
    // Y8 of shard_recovery.h gives up only what no node's files must hold.
    for (NodeNumber other = 0; order.is_recovery && other < settings_.nodes; ++other) {
      if (Keeps(other, id, order.began) && stored_.Has(other, id, order.began)) return false;
    }
    return order.Overlaps(cost::kWarned, since) && members_.Was(node, SlotOf(id), sent) &&
           !inherited;
  };
  // A node that took over behind a partition overrules the other side when that ends, however late.
  const auto overrules = [&](const Takeover& takeover) {
    return takeover.began <= sent && sent <= takeover.ended &&
           takeover.node != history_.Write(id).node &&
           members_.Was(takeover.node, SlotOf(id), takeover.began) &&
           HeldAt(id, takeover.node) == Instant::Past() &&
           HappenedAt(disruptions_, takeover.node, cost::kWarned, takeover.began, takeover.began);
  };
  return std::ranges::any_of(disruptions_, warned) || std::ranges::any_of(takeovers_, overrules);
}

// W3
bool WriteChecker::MustSurvive(WriteId id) const {
  const std::optional<size_t> fault = StateOf(id).replicated_before;
  if (history_.Write(id).outcome != Outcome::kAcked || !fault) return false;
  const auto is_back_in_time = [&failure = disruptions_[*fault]](const Takeover& takeover) {
    return takeover.legacy_rules && takeover.is_restart() && takeover.node == failure.node &&
           takeover.began >= failure.began;
  };
  return IsOnlyFault(disruptions_, *fault, settings_.recovery) &&
         std::ranges::none_of(takeovers_, is_back_in_time);
}

// A volume that is put back with its data id equals one that crashed at that time. Only a member that answers can show the difference.
bool WriteChecker::WasRolledBackUnseen(const Takeover& takeover, WriteId id) const {
  const auto could_show = [&](NodeNumber member) {
    return Keeps(member, id, takeover.ended) &&
           !HappenedAt(disruptions_, member, cost::kAway | cost::kStop,
                       takeover.began - kGossipTime, takeover.ended);
  };
  return takeover.counts && members_.Was(takeover.node, SlotOf(id), SentAt(id)) &&
         HeldAt(id, takeover.node) < takeover.began &&
         !stored_.Has(takeover.node, id, takeover.began) &&
         HappenedAt(disruptions_, takeover.node, cost::kOldDataId, SentAt(id), takeover.began) &&
         std::ranges::none_of(takeover.members, could_show);
}

std::string_view WriteChecker::WhyLost(WriteId id) const {
  const ListWrite& write = history_.Write(id);
  const Instant sent = SentAt(id);
  if (IsRuined(id)) return "ruin";
  if (const std::string_view reason = WhyDeleted(id); !reason.empty()) return reason;
  if (MustSurvive(id)) return "";
  // A forced recovery overrules what the lost nodes confirm while they are apart. A write that another node has had is not one of those.
  const ApartNodes apart(disruptions_, takeovers_, members_);
  if (apart.MayHaveAnswered(write.node, SlotOf(id), sent, KnownAt(id))) {
    bool was_held_outside = false;
    for (NodeNumber node = 0; node < static_cast<NodeNumber>(settings_.nodes); ++node)
      was_held_outside |= HeldAt(id, node) != Instant::Past() && !apart.Has(node, sent);
    if (!was_held_outside) return "forced";
  }
  if (IsSynchronous(id)) {
    if (WasOverruled(id)) return "forced";
    const auto unseen = [&](const Takeover& takeover) { return WasRolledBackUnseen(takeover, id); };
    return std::ranges::any_of(takeovers_, unseen) ? "restored-id" : "";
  }
  // A read waits for the log only under appendfsync always.
  const auto is_unlogged = [&](const Disruption& death) {
    return death.node == StateOf(id).shown_by &&
           death.Overlaps(cost::kDeath, sent, sent + settings_.recovery) &&
           !stored_.Has(StateOf(id).shown_by, id, death.ended);
  };
  const bool reads_wait =
      settings_.reads_await_log && !AnyAppliesSince(disruptions_, cost::kFiles, Instant::Past());
  if (write.outcome != Outcome::kAcked && !reads_wait &&
      std::ranges::any_of(disruptions_, is_unlogged))
    return "unlogged";
  for (const Takeover& takeover : takeovers_) {
    // A restarted primary that is forced to keep its files serves reads before it has a lease.
    const bool counts = takeover.counts || HappenedAt(disruptions_, takeover.node, cost::kOverrules,
                                                      takeover.began, takeover.ended);
    // A node that leads while it is apart takes nothing from the survivors.
    if (!counts || takeover.ended < sent || apart.Has(takeover.node, takeover.began)) continue;
    const std::string_view reason = WhyLostAt(takeover, id);
    if (!reason.empty()) return reason;
  }
  return "";
}

std::string_view WriteChecker::WhyLostAt(const Takeover& takeover, WriteId id) const {
  const ListWrite& write = history_.Write(id);
  const auto ordered = [&](Costs costs) {
    return HappenedAt(disruptions_, takeover.node, costs, takeover.began - kManualFailoverMax,
                      takeover.ended);
  };
  // This includes the writes of a node that takes over by force and then loses a tie of epochs.
  if (ordered(cost::kOverrules) && members_.Was(takeover.node, SlotOf(id), takeover.began)) {
    const bool is_unseen = takeover.is_restart() && HeldAt(id, takeover.node) == Instant::Past();
    if (SentAt(id) >= takeover.began || is_unseen || !WhyLacking(takeover, id).empty())
      return "forced";
  }
  const bool forced = ordered(cost::kNoWait);
  if (!PrimaryFailed(takeover, id, forced)) return "";
  if (takeover.is_restart() && settings_.restarts_keep) return "";
  // The source of an open slot never had what the target acknowledged. But its own copy counts once the target has restarted or failed
  // over (net/migration/slot_moves.md).
  const bool target_changed = std::ranges::any_of(takeovers_, [&](const Takeover& other) {
    return other.ended >= SentAt(id) && other.began <= takeover.ended &&
           std::ranges::count(other.former_primaries, write.node) > 0;
  });
  if (write.imported && !target_changed && write.node != takeover.node &&
      std::ranges::count(takeover.members, write.node) == 0 &&
      !members_.WasNot(write.node, SlotOf(id), SentAt(id)) &&
      !members_.WasNotBetween(takeover.node, SlotOf(id), SentAt(id), takeover.ended)) {
    return "";
  }
  const std::string_view reason = WhyLacking(takeover, id);
  return reason == "no-copy" && AnotherKeeps(takeover, id) ? "" : reason;
}

// W1. `forced`: the new primary did not wait for the last writes, so any trouble of either node counts.
bool WriteChecker::PrimaryFailed(const Takeover& takeover, WriteId id, bool forced) const {
  const Instant sent = SentAt(id);
  const Instant recently = takeover.began - settings_.recovery;
  const auto is_cause = [&](const Disruption& disruption, NodeNumber former) {
    if (forced && (disruption.node == former || disruption.node == takeover.node) &&
        disruption.Overlaps(cost::kOutage, recently)) {
      return true;
    }
    if (disruption.node != former) return false;
    if (disruption.Has(cost::kDeath)) return disruption.ended >= sent;
    if (!disruption.Overlaps(cost::kStop, sent))
      return disruption.Overlaps(cost::kAway | cost::kCopy, recently);
    // An orderly stop waits for the replicas, but not for ever.
    return former == takeover.node || HappenedAt(disruptions_, takeover.node, cost::kOutage,
                                                 sent - settings_.recovery, takeover.ended);
  };
  return std::ranges::any_of(disruptions_, [&](const Disruption& disruption) {
    const Instant since = std::max(sent, disruption.began);
    return disruption.began <= takeover.ended &&
           std::ranges::any_of(takeover.former_primaries, [&](NodeNumber former) {
             return is_cause(disruption, former) &&
                    (members_.Was(former, SlotOf(id), since) ||
                     members_.Was(takeover.node, SlotOf(id), since));
           });
  });
}

// W2
std::string_view WriteChecker::WhyLacking(const Takeover& takeover, WriteId id) const {
  const NodeNumber node = takeover.node;
  const Instant held =
      std::max(HeldAt(id, node), takeover.is_restart() ? SentAt(id) : DueAtReplica(takeover, id));
  if (held >= takeover.began) return "";
  if (held == Instant::Past() || members_.WasNotBetween(node, SlotOf(id), held, takeover.ended)) {
    return takeover.was_empty ? "no-copy" : "unreplicated";
  }
  std::string_view reason;
  for (const Disruption& disruption : disruptions_) {
    if (disruption.node != node ||
        !disruption.Overlaps(cost::kCopy | cost::kOlderCopy, held, takeover.began)) {
      continue;
    }
    if (disruption.Has(cost::kCopy)) {
      reason = "no-copy";
    } else if (!stored_.Has(node, id, takeover.began)) {
      return disruption.Has(cost::kUnsynced) ? "unsynced" : "older-copy";
    }
  }
  // A replica may have dropped its data for a full sync.
  return reason.empty() && takeover.was_empty ? "no-copy" : reason;
}

}  // namespace norn::scenarios
