#include "net/backup/archive/owners.h"

#include <algorithm>
#include <utility>

#include "engine/base/sha256.h"

namespace norn::net::archive {
namespace {

// The name of an owner is that of its family. A clone's has a dash and a second such word.
constexpr size_t kFamilyNameChars = 8;

std::string NameAfter(const ArchivedHistory& history) {
  return Sha256Hex(history.name.id).substr(0, kFamilyNameChars);
}

std::string NotedFamily(const ArchivedHistory& history) {
  return history.Value(Note::Kind::kOwner).substr(0, kFamilyNameChars);
}

class DisjointNames {
 public:
  std::string Root(const std::string& name) {
    std::string root = name;
    while (parents_.contains(root)) root = parents_[root];
    for (std::string at = name; at != root;) at = std::exchange(parents_[at], root);
    return root;
  }

  void Unite(const std::string& one, const std::string& other) {
    const std::string child = Root(one);
    const std::string root = Root(other);
    if (child != root) parents_[child] = root;
  }

 private:
  std::map<std::string, std::string> parents_;
};

bool WasDeposed(const ArchivedHistory& history) {
  return history.Has(Note::Kind::kEnded, kEndedDeposed);
}

const Note* NoteAfter(const ArchivedHistory& earlier, const ArchivedHistory& later) {
  const auto note = std::ranges::find_if(later.notes, [&](const Note& one) {
    return one.kind == Note::Kind::kAfter && one.value == earlier.name.id;
  });
  return note == later.notes.end() ? nullptr : &*note;
}

// One segment may have been on its way when its writer failed.
bool WentOnAfter(const ArchivedHistory& earlier, const ArchivedHistory& later, const Note& after) {
  const int64_t more = earlier.segments - after.number;
  return more > 1 || (more == 1 && earlier.end_unix_ms() > later.begin_unix_ms());
}

bool IsReplacedBy(const ArchivedHistory& earlier, const ArchivedHistory& later, const Note& after) {
  if (!WentOnAfter(earlier, later, after)) return true;
  return WasDeposed(earlier) && (!WasDeposed(later) || later.end_unix_ms() > earlier.end_unix_ms());
}

}  // namespace

bool Owner::HasData() const {
  const Note* const from = histories.front()->Find(Note::Kind::kFrom);
  const bool is_copy = name.size() > kFamilyNameChars && from != nullptr && histories.size() == 1;
  if (is_copy && WasDeposed(*histories.front()) && histories.front()->end_offset() == from->number)
    return false;
  return std::ranges::any_of(histories, &ArchivedHistory::may_have_data);
}

bool Owner::IsVoid() const {
  const Note* const ended = histories.back()->Find(Note::Kind::kEnded);
  return ended != nullptr && !HasData() &&
         std::ranges::all_of(histories, [](const ArchivedHistory* history) {
           return history->listed_from.has_value();
         });
}

bool Owner::WasWritingAt(int64_t unix_ms, int64_t silence_ms) const {
  return std::ranges::any_of(histories, [&](const ArchivedHistory* history) {
    return history->begin_unix_ms() <= unix_ms && unix_ms - history->end_unix_ms() <= silence_ms;
  });
}

Owners::Owners(const Catalog& catalog) : catalog_(catalog) {
  Link();
  Sort();
  Join();
  std::map<std::string, Histories> groups;
  std::map<std::string, std::string> family_names;
  for (const ArchivedHistory* history : sorted_) {
    groups[At(history).group].push_back(history);
    if (!NotedFamily(*history).empty())
      family_names.emplace(At(history).family, NotedFamily(*history));
  }
  for (const ArchivedHistory* history : sorted_) {
    const Histories& group = groups[At(history).group];
    if (group.front() != history) continue;
    Assign(group, family_names.emplace(At(history).family, NameAfter(*history)).first->second);
  }
  Finish();
}

// O2
void Owners::Link() {
  for (const auto& [id, history] : catalog_.histories()) {
    Histories& predecessors = entries_[id].predecessors;
    for (const Note& note : history.notes) {
      const ArchivedHistory* const earlier =
          note.kind == Note::Kind::kAfter ? catalog_.Find(note.value) : nullptr;
      if (earlier != nullptr && IsReplacedBy(*earlier, history, note))
        predecessors.push_back(earlier);
    }
    // norn 0.5.0 has raised its times to those of the parent.
    const ArchivedHistory* const parent = catalog_.Find(history.name.parent);
    if (history.is_legacy() && parent != nullptr &&
        history.end_unix_ms() >= parent->end_unix_ms()) {
      predecessors.push_back(parent);
    }
  }
}

// By time, but each after those that it has seen. A depth-first search without recursion, since a fiber's stack is small.
void Owners::Sort() {
  Histories stack;
  for (const auto& [id, history] : catalog_.histories()) stack.push_back(&history);
  std::ranges::stable_sort(stack, std::greater(), &ArchivedHistory::begin_unix_ms);
  std::map<std::string, int> visits;
  while (!stack.empty()) {
    const ArchivedHistory* const history = stack.back();
    const int visit = ++visits[history->name.id];
    if (visit == 2) {
      At(history).rank = sorted_.size();
      sorted_.push_back(history);
    }
    if (visit > 1) {
      stack.pop_back();
      continue;
    }
    const auto push = [&](const std::string& id) {
      if (catalog_.Find(id) != nullptr && !visits.contains(id)) stack.push_back(catalog_.Find(id));
    };
    push(history->name.parent);
    for (const Note& note : history->notes) {
      if (note.kind == Note::Kind::kAfter || note.kind == Note::Kind::kFrom) push(note.value);
    }
  }
}

void Owners::Join() {
  DisjointNames sets;
  for (const auto& [id, history] : catalog_.histories()) {
    if (history.is_legacy()) sets.Unite(id, "0.5.0");  // O3
    for (const Note& note : history.notes) {
      if (note.kind == Note::Kind::kWith) sets.Unite(id, note.value);
    }
    const ArchivedHistory* const source = catalog_.Find(history.Value(Note::Kind::kFrom));
    if (source != nullptr && WasDeposed(*source) &&
        history.Has(Note::Kind::kBegan, kBeganPromoted)) {
      sets.Unite(id, source->name.id);
    }
  }
  for (auto& [id, entry] : entries_) entry.group = sets.Root(id);
  for (const auto& [id, history] : catalog_.histories()) {
    if (history.is_legacy() && !history.name.parent.empty()) sets.Unite(id, history.name.parent);
    for (const Note& note : history.notes) {
      if (note.kind == Note::Kind::kOwner) sets.Unite(id, note.value.substr(0, kFamilyNameChars));
      if (note.kind == Note::Kind::kFrom || note.kind == Note::Kind::kCluster ||
          note.kind == Note::Kind::kShard) {
        sets.Unite(id, note.value);
      }
    }
  }
  for (auto& [id, entry] : entries_) entry.family = sets.Root(id);
}

// A clone's note outlasts the histories that have shown it to be one.
std::string Owners::InheritedName(const Histories& group, const std::string& family_name) const {
  const ArchivedHistory& first = *group.front();
  const std::string noted = first.Value(Note::Kind::kOwner);
  if (noted.size() > kFamilyNameChars) return family_name + noted.substr(kFamilyNameChars);
  const ArchivedHistory* const source = catalog_.Find(first.Value(Note::Kind::kFrom));
  if (source == nullptr || At(source).rank >= At(&first).rank) return family_name;
  return owners_[At(source).owner].name;
}

void Owners::Assign(const Histories& group, const std::string& family_name) {
  std::string name = InheritedName(group, family_name);
  if (const Owner* const incumbent = Named(name);
      incumbent != nullptr && HasRival(group, *incumbent)) {
    name = family_name + "-" + NameAfter(*group.front());
    // The primaries of a cloned cluster are several groups until they have reached each other.
    for (const Owner& other : owners_) {
      const bool is_peer = group.front()->Find(Note::Kind::kShard) != nullptr &&
                           other.name.starts_with(family_name + "-") &&
                           other.WasWritingAt(group.front()->begin_unix_ms(), kUsualSilenceMaxMs);
      if (is_peer && !HasRival(group, other)) name = other.name;
    }
  }
  if (Named(name) == nullptr) owners_.push_back({name});
  const auto owner = static_cast<size_t>(Named(name) - owners_.data());
  for (const ArchivedHistory* history : group) {
    At(history).owner = owner;
    owners_[owner].histories.push_back(history);
  }
}

bool Owners::HasRival(const Histories& group, const Owner& owner) const {
  for (const ArchivedHistory* one : group) {
    for (const ArchivedHistory* other : owner.histories) {
      if (AreRivals(*other, *one) || AreRivals(*one, *other)) return true;
    }
  }
  return false;
}

bool Owners::AreRivals(const ArchivedHistory& earlier, const ArchivedHistory& later) const {
  if (const Note* const after = NoteAfter(earlier, later))
    return WentOnAfter(earlier, later, *after);
  const int64_t overlap_ms = std::min(earlier.end_unix_ms(), later.end_unix_ms()) -
                             std::max(earlier.begin_unix_ms(), later.begin_unix_ms());
  return overlap_ms > kClockAllowanceMs && At(&earlier).rank < At(&later).rank &&
         earlier.Value(Note::Kind::kShard) == later.Value(Note::Kind::kShard) &&
         !Precedes(earlier, later);
}

bool Owners::Precedes(const ArchivedHistory& earlier, const ArchivedHistory& later) const {
  std::set<std::string> seen;
  for (Histories open = {&later}; !open.empty();) {
    const Entry& entry = At(open.back());
    open.pop_back();
    for (const ArchivedHistory* before : entry.predecessors) {
      if (before == &earlier) return true;
      if (seen.insert(before->name.id).second) open.push_back(before);
    }
  }
  return false;
}

void Owners::Finish() {
  for (Owner& owner : owners_) owner.histories.clear();
  for (const ArchivedHistory* history : sorted_) {
    Entry& entry = At(history);
    owners_[entry.owner].histories.push_back(history);
    std::erase_if(entry.predecessors, [&](const ArchivedHistory* before) {
      return At(before).owner != entry.owner || At(before).rank >= entry.rank;
    });
    for (const ArchivedHistory* before : entry.predecessors)
      At(before).successors.push_back(history);
  }
  for (const ArchivedHistory* history : Histories(sorted_.rbegin(), sorted_.rend())) {
    int64_t& replaced_ms = At(history).replaced_unix_ms;
    for (const ArchivedHistory* next : At(history).successors) {
      replaced_ms = std::min({replaced_ms, next->begin_unix_ms(), At(next).replaced_unix_ms});
    }
    int64_t& end_ms = owners_[At(history).owner].end_unix_ms;
    if (At(history).successors.empty()) end_ms = std::max(end_ms, history->end_unix_ms());
  }
}

size_t Owners::count() const {
  return static_cast<size_t>(std::ranges::count(owners_, false, &Owner::IsVoid));
}

const Owner* Owners::Named(std::string_view name) const {
  const auto found = std::ranges::find(owners_, name, &Owner::name);
  return found == owners_.end() ? nullptr : &*found;
}

const Owner* Owners::Of(const std::string& history) const {
  const auto found = entries_.find(history);
  return found == entries_.end() ? nullptr : &owners_[found->second.owner];
}

const Owner* Owners::Of(const SettingsName& settings) const {
  if (!settings.history.empty()) return Of(settings.history);
  const auto legacy = std::ranges::find_if(sorted_, &ArchivedHistory::is_legacy);
  return legacy == sorted_.end() ? nullptr : Of((*legacy)->name.id);
}

std::tuple<int64_t, size_t, int64_t> Owners::OrderOf(const std::string& history,
                                                     int64_t unix_ms) const {
  const auto found = entries_.find(history);
  if (found == entries_.end()) return {unix_ms, 0, unix_ms};
  return {std::min(unix_ms, found->second.replaced_unix_ms), found->second.rank, unix_ms};
}

std::vector<SettingsName> Owners::SettingsOf(const Owner& owner,
                                             std::vector<SettingsName> all) const {
  std::erase_if(all, [&](const SettingsName& name) { return Of(name) != &owner; });
  std::ranges::stable_sort(
      all, {}, [this](const SettingsName& name) { return OrderOf(name.history, name.unix_ms); });
  return all;
}

int64_t Owners::UnsettledUntil(int64_t now_unix_ms) const {
  int64_t until_ms = 0;
  for (const ArchivedHistory* history : sorted_) {
    const int64_t silent_ms = now_unix_ms - history->end_unix_ms();
    if (silent_ms < 0 || silent_ms > kUsualSilenceMaxMs ||
        history->Find(Note::Kind::kEnded) != nullptr)
      continue;
    const auto is_of_group = [&](const ArchivedHistory* other) {
      return At(other).group == At(history).group;
    };
    const Histories& successors = At(history).successors;
    if (!successors.empty() && std::ranges::none_of(successors, is_of_group)) {
      until_ms = std::max(until_ms, history->end_unix_ms() + kUsualSilenceMaxMs);
    }
  }
  return until_ms;
}

}  // namespace norn::net::archive
