#include "scenarios/drills/script/write_book.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"

namespace norn::scenarios::drills {

bool IsOnlyFault(const Deeds& deeds, size_t index, Duration recovery) {
  const Deed& fault = deeds[index];
  if ((fault.costs & cost::kFault) == 0) return false;
  return std::ranges::all_of(deeds, [&](const Deed& other) {
    if (&other == &fault || (other.costs & ~cost::kHandOver) == 0) return true;
    if ((other.costs & (cost::kFiles | cost::kMending)) != 0) return false;
    if (other.node == fault.node && (other.costs & cost::kStop) != 0) return true;
    return other.ended < fault.began - recovery;
  });
}

WriteBook::WriteBook(const Settings& settings, const Deeds& deeds)
    : settings_(settings),
      deeds_(deeds),
      tags_(settings.tags, Tag{.members = std::vector<Member>(settings.nodes)}) {}

size_t WriteBook::Begin(size_t tag, Instant now, std::optional<size_t> twin) {
  writes_.push_back({.tag = tag, .sent = now, .twin = twin});
  writes_.back().seen_at.assign(settings_.nodes, Instant::Past());
  tags_[tag].writes.push_back(writes_.size() - 1);
  return writes_.size() - 1;
}

void WriteBook::End(size_t number, Fate fate, size_t node, Instant now) {
  CHECK(number < writes_.size());
  Write& write = writes_[number];
  write.fate = fate;
  if (fate != Fate::kAcknowledged) return;
  write.known_at = std::min(write.known_at, now);
  write.node = node;
  write.seen_at[node] = std::max(write.seen_at[node], write.sent);
  SetMember(write.tag, node, true, now);
}

void WriteBook::EndAtEndpoint(size_t number, Fate fate, Instant now) {
  CHECK(number < writes_.size());
  Write& write = writes_[number];
  write.fate = fate;
  if (fate != Fate::kAcknowledged) return;
  write.known_at = std::min(write.known_at, now);
  write.at_endpoint = true;
}

void WriteBook::SetMember(size_t tag, size_t node, bool member, Instant now) {
  Member& known = tags_[tag].members[node];
  if (known.is || member) known.was_at = now;
  known.is = member;
}

void WriteBook::SawAt(size_t node, std::span<const size_t> numbers, Instant asked) {
  for (const size_t number : numbers) {
    if (number < writes_.size()) writes_[number].seen_at[node] = asked;
  }
}

void WriteBook::NoteReplicated(size_t number) {
  if (number < writes_.size()) writes_[number].replicated_before = deeds_.size();
}

void WriteBook::NoteMove(size_t tag, size_t to, Instant now) {
  tags_[tag].moved = true;
  SetMember(tag, to, true, now);
}

void WriteBook::NoteOpen(size_t tag, size_t to, Instant now) {
  if (std::exchange(tags_[tag].open_until, Instant::Never()) != Instant::Never()) {
    for (Member& member : tags_[tag].members) member.at_source = member.is;
    tags_[tag].opened_at = now;
  }
  NoteMove(tag, to, now);
}

std::string WriteBook::WhatIsForeign(size_t tag, std::span<const size_t> list,
                                     std::vector<bool>* present) const {
  for (const size_t number : list) {
    if (number >= writes_.size() || writes_[number].tag != tag) {
      return fmt::format("invented: nobody wrote {} to tag {}", number, tag);
    }
    if ((*present)[number]) return fmt::format("repeated: write {} is there twice", number);
    (*present)[number] = true;
    if (writes_[number].fate == Fate::kRefused) {
      return fmt::format("refused: write {} was refused, and is there", number);
    }
  }
  return WhatIsDisordered(tag, list);
}

// Requires that no number is foreign.
std::string WriteBook::WhatIsDisordered(size_t tag, std::span<const size_t> list) const {
  constexpr size_t kAbsent = SIZE_MAX;
  std::vector<size_t> places(writes_.size(), kAbsent);
  for (size_t place = 0; place < list.size(); ++place) places[list[place]] = place;
  const auto acknowledged = [this](size_t number) {
    return writes_[number].fate == Fate::kAcknowledged;
  };
  for (const size_t number : tags_[tag].writes) {
    const Write& write = writes_[number];
    if (write.twin && (places[*write.twin] == kAbsent) != (places[number] == kAbsent)) {
      return fmt::format("torn: a read shows half of the transaction of write {}", number);
    }
    // One of unknown outcome may still have been under way.
    std::optional<size_t> earlier = write.follows;
    while (earlier && !acknowledged(*earlier)) earlier = writes_[*earlier].follows;
    if (!earlier || !acknowledged(number) || places[*earlier] == kAbsent) continue;
    if (places[number] < places[*earlier]) {
      return fmt::format("reordered: write {} ran before write {} of its pipeline", number,
                         *earlier);
    }
  }
  return "";
}

std::string WriteBook::ReadAtEndpoint(size_t tag, Source source, std::span<const size_t> list,
                                      Instant asked) const {
  if (AnyDid(cost::kCorrupt)) return "";
  std::vector<bool> present(writes_.size());
  std::string wrong = WhatIsForeign(tag, list, &present);
  if (!wrong.empty() || source == Source::kAnyMember) return wrong;
  for (const size_t number : tags_[tag].writes) {
    const Write& write = writes_[number];
    if (present[number] && write.gone_at < asked && !MayReturn()) {
      return fmt::format("revived: an endpoint shows write {}, which a read showed as deleted",
                         number);
    }
    if (present[number] || write.gone_at != Instant::Never() || write.known_at >= asked) continue;
    const bool may_be_stale =
        (!settings_.promised || AnyDid(cost::kPromise)) &&
        AnyDidSince(cost::kAway | cost::kOverrules, asked - settings_.recovery);
    if (may_be_stale || !Excuse(write).empty()) continue;
    return fmt::format("lost: a read through an endpoint lacks write {} of tag {}", number, tag);
  }
  return "";
}

std::string WriteBook::Read(size_t tag, size_t node, std::span<const size_t> list, Instant asked,
                            Instant now) {
  if (AnyDid(cost::kCorrupt)) return "";
  std::vector<bool> present(writes_.size());
  if (std::string wrong = WhatIsForeign(tag, list, &present); !wrong.empty()) return wrong;
  SetMember(tag, node, true, now);
  SawAt(node, list, asked);
  for (const size_t number : tags_[tag].writes) {
    Write& write = writes_[number];
    if (present[number] && write.known_at == Instant::Never()) {
      write.known_at = now;
      write.node = node;
    }
    if (present[number] && write.gone_at < asked && !MayReturn()) {
      return fmt::format("revived: node{} shows write {}, which a read showed as deleted", node,
                         number);
    }
    if (present[number] || write.gone_at != Instant::Never() || write.known_at >= asked) continue;
    if (MayBeStale(write, node, asked)) {
      ++excuses_["stale-read"];  // the write is not lost, so later reads must have it
      continue;
    }
    const std::string_view excuse = Excuse(write);
    if (excuse.empty()) {
      return fmt::format(
          "lost: node{} lacks write {} of tag {}, which node{} confirmed {:.6f} s ago{}", node,
          number, tag, write.node, static_cast<double>((now - write.known_at).ns) / 1e9,
          MustSurvive(write) ? ", and which two nodes had when one failed" : "");
    }
    write.gone_at = now;
    ++excuses_[excuse];
  }
  return "";
}

// ---- excuses ----

bool WriteBook::Did(size_t node, Costs costs, Instant since) const {
  return std::ranges::any_of(deeds_, [&](const Deed& deed) {
    return deed.node == node && (deed.costs & costs) != 0 && deed.ended >= since;
  });
}

bool WriteBook::AnyDidSince(Costs costs, Instant since) const {
  return std::ranges::any_of(
      deeds_, [&](const Deed& deed) { return (deed.costs & costs) != 0 && deed.ended >= since; });
}

// Of the shards that have had the write's slot since it was sent.
bool WriteBook::AnyMember(const Write& write, const NodeTest& test) const {
  const std::vector<Member>& members = tags_[write.tag].members;
  for (size_t node = 0; node < members.size(); ++node) {
    if ((members[node].is || members[node].was_at >= write.sent) && test(node)) return true;
  }
  return false;
}

bool WriteBook::MustSurvive(const Write& write) const {
  return write.fate == Fate::kAcknowledged && write.replicated_before &&
         IsOnlyFault(deeds_, *write.replicated_before, settings_.recovery);
}

// The source of an open slot confirmed the write, and went back to older data. Its copy of a key counts unless the target has confirmed
// a write to that key, so the write is only as safe as the source's shard makes it.
bool WriteBook::IsTakenBack(const Write& write) const {
  const Tag& tag = tags_[write.tag];
  return tag.members[write.node].at_source && std::ranges::any_of(deeds_, [&](const Deed& deed) {
           return tag.members[deed.node].at_source && (deed.costs & cost::kOlderCopy) != 0 &&
                  deed.ended >= write.sent && deed.began <= tag.open_until;
         });
}

// The target of an open slot confirmed the write, and nothing has happened but restarts at the source while the slot was open.
bool WriteBook::IsTargetsOwn(const Write& write) const {
  const Tag& tag = tags_[write.tag];
  if (write.fate != Fate::kAcknowledged || tag.members[write.node].at_source) return false;
  constexpr Costs kRestart =
      cost::kOutage | cost::kFault | cost::kAway | cost::kStop | cost::kDeath | cost::kOlderCopy;
  return write.sent >= tag.opened_at && std::ranges::all_of(deeds_, [&](const Deed& deed) {
           if (deed.costs == cost::kNothing || deed.ended < write.sent - settings_.recovery)
             return true;
           return tag.members[deed.node].at_source && (deed.costs & ~kRestart) == 0 &&
                  deed.began <= tag.open_until;
         });
}

bool WriteBook::Keeps(const Write& write, size_t node) const {
  if (!tags_[write.tag].members[node].at_source && IsTakenBack(write)) return false;
  return write.seen_at[node] != Instant::Past() && IsMember(write.tag, node) &&
         !Did(node, cost::kCopy | cost::kOlderCopy, write.seen_at[node]);
}

std::string_view WriteBook::Excuse(const Write& write) const {
  if (AnyDid(cost::kRuin)) return "ruin";
  if (AnyMember(write, [&](size_t node) { return Did(node, cost::kKeys, write.sent); })) {
    return "deleted";
  }
  if (MustSurvive(write)) return "";
  if (!settings_.promised || AnyDid(cost::kPromise)) {
    return write.at_endpoint ? ExcuseAtEndpoint(write) : ExcuseWithoutPromise(write);
  }
  const Instant since = write.sent - settings_.recovery;
  return AnyMember(write, [&](size_t node) { return Did(node, cost::kWarned, since); }) ? "forced"
                                                                                        : "";
}

// Any member may have been the one that confirmed it.
std::string_view WriteBook::ExcuseAtEndpoint(const Write& write) const {
  constexpr Costs kLosing = cost::kAway | cost::kStop | cost::kCopy | cost::kOlderCopy |
                            cost::kUnsynced | cost::kOverrules | cost::kEdited;
  const Instant since = write.sent - settings_.recovery;
  const bool hit = AnyMember(write, [&](size_t node) { return Did(node, kLosing, since); });
  return hit ? "unknown-owner" : "";
}

// Without the promise a primary answers reads until it learns that it was replaced.
bool WriteBook::MayBeStale(const Write& write, size_t reader, Instant asked) const {
  if (settled_ || (settings_.promised && !AnyDid(cost::kPromise))) return false;
  if (write.seen_at[reader] != Instant::Past()) return false;
  const Instant since = asked - settings_.recovery;
  return Did(reader, cost::kAway, since) ||
         (write.at_endpoint ? AnyDidSince(cost::kOverrules, since)
                            : Did(write.node, cost::kOverrules, since));
}

bool WriteBook::MayReturn() const {
  return !settings_.promised || AnyDid(cost::kPromise | cost::kWarned | cost::kRuin);
}

bool WriteBook::MayBeUnsynced(const Write& write) const {
  return std::ranges::any_of(deeds_, [&](const Deed& deed) {
    const Instant seen = write.seen_at[deed.node];
    return (deed.costs & cost::kUnsynced) != 0 && seen != Instant::Past() &&
           deed.began >= write.sent && deed.began - write.sent <= settings_.unsynced;
  });
}

// A read does not wait for the log.
bool WriteBook::MayBeUnlogged(const Write& write) const {
  return write.fate != Fate::kAcknowledged && std::ranges::any_of(deeds_, [&](const Deed& deed) {
           return deed.node == write.node && (deed.costs & cost::kDeath) != 0 &&
                  deed.began >= write.sent && deed.began - write.sent <= settings_.recovery;
         });
}

std::string_view WriteBook::ExcuseWithoutPromise(const Write& write) const {
  const Instant since = write.sent - settings_.recovery;
  const auto keeps = [&](size_t node) { return Keeps(write, node); };
  const auto held = [&](size_t node) { return write.seen_at[node] != Instant::Past(); };
  const auto any = [&](const NodeTest& who, Costs costs) {
    return AnyMember(write, [&](size_t node) { return who(node) && Did(node, costs, since); });
  };
  const auto lacks = [&](size_t node) { return !keeps(node); };
  const auto behind = [&](size_t node) { return !held(node); };
  if (IsTargetsOwn(write) || !AnyDid(~cost::kHandOver)) return "";
  if (!AnyMember(write, keeps)) return "no-copy";
  if (any(lacks, cost::kOverrules)) return "forced";
  if (MayBeUnsynced(write)) return "unsynced";
  if (MayBeUnlogged(write)) return "unlogged";
  const bool edited = std::ranges::any_of(deeds_, [&](const Deed& deed) {
    return (deed.costs & cost::kEdited) != 0 && deed.led && deed.ended >= write.sent &&
           held(deed.node);
  });
  if (edited) return "edited-log";
  if (AnyMember(write, behind)) {
    const auto may_have_led = [&](size_t node) { return held(node) || tags_[write.tag].moved; };
    if (any(may_have_led, cost::kAway)) return "last-writes";
    const Costs trouble = cost::kAway | cost::kStop | cost::kCopy | cost::kOutage;
    if (any(may_have_led, cost::kStop) && any(behind, trouble)) return "last-writes";
  }
  const bool one_stayed = AnyMember(write, [&](size_t node) {
    return keeps(node) && !Did(node, cost::kAway | cost::kStop, since);
  });
  return !one_stayed && any(lacks, cost::kOlderCopy) ? "older-copy" : "";
}

}  // namespace norn::scenarios::drills
