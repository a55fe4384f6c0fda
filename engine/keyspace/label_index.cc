#include "engine/keyspace/label_index.h"

#include <utility>

#include "engine/base/check.h"
#include "engine/base/hash.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/object.h"

namespace norn {
namespace {

// A hash table node, its bucket, and the smallest vector.
constexpr uint64_t kPostingListBytes = 64;
// So many take about a millisecond.
constexpr size_t kRebuiltMembersMax = 2048;

const Labelled* LabelledOf(const Entry& entry) {
  const auto* const value = dynamic_cast<const Labelled*>(entry.object());
  return value == nullptr || value->labels().empty() ? nullptr : value;
}

}  // namespace

void LabelSet::Add(Label label) {
  const uint32_t sizes[2] = {static_cast<uint32_t>(label.name.size()),
                             static_cast<uint32_t>(label.value.size())};
  bytes_.append(reinterpret_cast<const char*>(sizes), sizeof(sizes));
  bytes_.append(label.name).append(label.value);
}

std::string_view LabelSet::ValueOf(std::string_view name) const {
  for (const Label label : *this) {
    if (label.name == name) return label.value;
  }
  return {};
}

size_t LabelSet::Count() const {
  size_t count = 0;
  for (Iterator at = begin(); at != end(); ++at) ++count;
  return count;
}

LabelIndex::LabelIndex(LabelIndex&& other) noexcept
    : hash_seed_(other.hash_seed_),
      members_(std::exchange(other.members_, {})),
      postings_(std::exchange(other.postings_, {})),
      gaps_(std::exchange(other.gaps_, 0)),
      used_bytes_(std::exchange(other.used_bytes_, 0)) {}

uint64_t LabelIndex::HashOf(Label label) const {
  return HashBytes(label.value, HashBytes(label.name, hash_seed_));
}

void LabelIndex::Add(const Entry& entry) {
  if (const Labelled* value = LabelledOf(entry)) Insert({std::string(entry.key()), value});
}

void LabelIndex::Insert(Indexed member) {
  const auto number = static_cast<uint32_t>(members_.size());
  member.value->member_ = number;
  for (const Label label : member.value->labels()) {
    std::vector<uint32_t>& list = postings_[HashOf(label)];
    if (!list.empty() && list.back() == number) continue;
    used_bytes_ += sizeof(number) + (list.empty() ? kPostingListBytes : 0);
    list.push_back(number);
  }
  used_bytes_ += sizeof(member) + member.key.size();
  members_.push_back(std::move(member));
}

void LabelIndex::Remove(const Entry& entry) {
  const Labelled* const value = LabelledOf(entry);
  if (value == nullptr) return;
  CHECK(value->member_ < members_.size() && members_[value->member_].value == value);
  members_[value->member_].value = nullptr;
  if (2 * ++gaps_ <= members_.size()) return;
  LabelIndex old(std::move(*this));
  for (Indexed& member : old.members_) {
    if (member.value != nullptr) Insert(std::move(member));
  }
}

void LabelIndex::NoteMoved(const Entry& entry) {
  const Labelled* const value = LabelledOf(entry);
  if (value == nullptr) return;
  CHECK(value->member_ < members_.size() && members_[value->member_].key == entry.key());
  Indexed& member = members_[value->member_];
  std::string(entry.key()).swap(member.key);  // its block moves too
  member.value = value;
  // The lists of members that are gone hold pages too. A small index is rebuilt without them.
  if (gaps_ > 0 && members_.size() <= kRebuiltMembersMax) {
    LabelIndex old(std::move(*this));
    for (Indexed& kept : old.members_) {
      if (kept.value != nullptr) Insert(std::move(kept));
    }
    return;
  }
  // A short list moves with its last member.
  for (const Label label : value->labels()) {
    const auto list = postings_.find(HashOf(label));
    if (list->second.back() != value->member_ || list->second.size() > kRebuiltMembersMax) continue;
    std::vector<uint32_t> numbers = list->second;
    postings_.erase(list);
    postings_.emplace(HashOf(label), std::move(numbers));
  }
}

size_t LabelIndex::Estimate(Label label) const {
  const auto list = postings_.find(HashOf(label));
  return list == postings_.end() ? 0 : list->second.size();
}

void LabelIndex::VisitCandidates(Label label, Visit visit) const {
  const auto list = postings_.find(HashOf(label));
  if (list == postings_.end()) return;
  for (const uint32_t number : list->second) {
    const Indexed& member = members_[number];
    if (member.value != nullptr) visit(member.key, *member.value);
  }
}

void LabelIndex::VisitAll(Visit visit) const {
  for (const Indexed& member : members_) {
    if (member.value != nullptr) visit(member.key, *member.value);
  }
}

}  // namespace norn
