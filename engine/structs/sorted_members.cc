#include "engine/structs/sorted_members.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <span>
#include <utility>

#include "engine/base/check.h"
#include "engine/structs/block_mover.h"

namespace norn {

SortedMembers::SortedMembers(const SortedMembers& other) : table_(other.table_.traits()) {
  // In order: the copy's tree has no gaps.
  for (auto at = other.tree_.AtRank(0); at; at = other.tree_.Next(at)) Set(at->name(), at->score);
}

SortedMembers::~SortedMembers() {
  while (!FreeSome(SIZE_MAX)) {
  }
}

const ScoredMember* SortedMembers::Find(std::string_view name) const {
  return table_.Find(name, table_.traits().HashOf(name)).item;
}

bool SortedMembers::Set(std::string_view name, double score) {
  CHECK(!std::isnan(score));
  const uint64_t hash = table_.traits().HashOf(name);
  const Table::Found found = table_.Find(name, hash);
  if (found) {
    tree_.SetScore(*found.item, score);
    return false;
  }
  ScoredMember* member = ScoredMember::New(score, name);
  member_bytes_ += member->AllocatedBytes();
  table_.Insert(member, hash, false);
  tree_.Insert(member);
  return true;
}

void SortedMembers::EraseFound(Table::Found found) {
  ScoredMember* member = found.item;
  tree_.Erase(*member);
  table_.Erase(found.at);
  member_bytes_ -= member->AllocatedBytes();
  ScoredMember::Free(member);
}

bool SortedMembers::Erase(std::string_view name) {
  const Table::Found found = table_.Find(name, table_.traits().HashOf(name));
  if (!found) return false;
  EraseFound(found);
  return true;
}

void SortedMembers::EraseRanks(size_t first, size_t count) {
  CHECK(count <= size());
  CHECK(first <= size() - count);
  // From the back, so that a leaf keeps its first member and moves few others. The lookups of a
  // group come first, so that their cache misses overlap.
  std::array<std::pair<const ScoredMember*, uint64_t>, 32> group;
  while (count > 0) {
    const auto members = std::span(group).first(std::min(count, group.size()));
    ScoreTree::Place at = tree_.AtRank(first + count - 1);
    for (auto& [member, hash] : members) {
      member = &*at;
      hash = table_.traits().Hash(*at);
      table_.PrefetchLine(hash);
      at = tree_.Previous(at);
    }
    for (const auto& [member, hash] : members) EraseFound(table_.Find(member->name(), hash));
    count -= members.size();
  }
}

const ScoredMember* SortedMembers::Random(Prng& prng) const { return table_.Random(prng).item; }

// The cursor has a rank for the tree and the members, and then a point for the table's segments.
bool SortedMembers::MoveSome(MoveCursor& cursor, BlockMover& mover) {
  if (cursor[0] >= size()) {
    cursor[0] = UINT64_MAX;
    cursor[1] = table_.MoveSome(cursor[1], mover, [](ScoredMember& member) { return &member; });
    return cursor[1] == 0;
  }
  cursor[0] = tree_.MoveLeaf(cursor[0], mover, [&](ScoredMember& member) {
    if (!mover.Wants(&member, member.AllocatedBytes())) return &member;
    ScoredMember* const moved = ScoredMember::New(member.score, member.name());
    table_.Replace(table_.Find(member.name(), table_.traits().Hash(member)).at, moved, false);
    ScoredMember::Free(&member);
    return moved;
  });
  return false;
}

bool SortedMembers::FreeSome(size_t effort) {
  if (!tree_.FreeSome(effort)) return false;
  // A segment has some 300 members at most.
  return table_.ClearSome(std::max<size_t>(effort / 256, 1),
                          [](ScoredMember& member) { ScoredMember::Free(&member); });
}

void SortedMembers::CheckInvariants() const {
  table_.CheckInvariants();
  tree_.CheckInvariants();
  CHECK(tree_.size() == table_.size());
  size_t bytes = 0;
  for (auto at = tree_.AtRank(0); at; at = tree_.Next(at)) {
    CHECK(Find(at->name()) == &*at);
    bytes += at->AllocatedBytes();
  }
  CHECK(bytes == member_bytes_);
}

// ---- Builder ----

SortedMembers::Builder::~Builder() {
  if (members_.empty()) return;  // Finish may have moved result_
  for (size_t i = result_.size(); i < members_.size(); ++i) ScoredMember::Free(members_[i]);
}

size_t SortedMembers::Builder::PeakBytes() const {
  constexpr size_t kTableAndTreeBytes = 32;  // for each member
  return result_.member_bytes_ + members_.size() * kTableAndTreeBytes +
         members_.capacity() * sizeof(void*);
}

void SortedMembers::Builder::Add(std::string_view name, double score) {
  members_.push_back(ScoredMember::New(score, name));
  result_.member_bytes_ += members_.back()->AllocatedBytes();
}

double* SortedMembers::Builder::FindScore(std::string_view name) {
  FillTable();
  ScoredMember* const member = result_.table_.Find(name, result_.HashOf(name)).item;
  return member == nullptr ? nullptr : &member->score;
}

void SortedMembers::Builder::FillTable() {
  Table& table = result_.table_;
  if (table.size() == 0) table.Reserve(members_.size());
  for (size_t i = table.size(); i < members_.size(); ++i) {
    table.Insert(members_[i], table.traits().Hash(*members_[i]), false);
  }
}

SortedMembers SortedMembers::Builder::Finish() && {
  FillTable();
  for (ScoredMember* member : members_) {
    CHECK(!std::isnan(member->score));
    member->score += 0.0;
  }
  const auto is_before = [](const ScoredMember* a, const ScoredMember* b) {
    return a->score != b->score ? a->score < b->score : a->name() < b->name();
  };
  if (!std::is_sorted(members_.begin(), members_.end(), is_before)) {
    std::sort(members_.begin(), members_.end(), is_before);
  }
  for (ScoredMember* member : members_) result_.tree_.Insert(member);
  members_.clear();
  return std::move(result_);
}

}  // namespace norn
