#include "engine/families/json/member_index.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "engine/base/check.h"
#include "engine/families/json/packed_value.h"

namespace norn::json {
namespace {

constexpr size_t kMemberSlotsMin = 32;

}  // namespace

MemberIndex::MemberIndex(size_t members)
    : slots_(std::bit_ceil(std::max(kMemberSlotsMin, members + members / 2))) {}

size_t MemberIndex::HomeOf(uint32_t key) const {
  return (key * uint64_t{0x9e3779b97f4a7c15} >> 32) & (slots_.size() - 1);
}

size_t MemberIndex::SlotOf(uint32_t key) const {
  size_t at = HomeOf(key);
  while (slots_[at].key != key && slots_[at].key != kNoKey) at = (at + 1) & (slots_.size() - 1);
  return at;
}

std::optional<MemberPosition> MemberIndex::Find(uint32_t key) const {
  const Slot& slot = slots_[SlotOf(key)];
  if (slot.key == kNoKey) return std::nullopt;
  return MemberPosition{.piece = pieces_[slot.place >> kOffsetBits],
                        .offset = slot.place & ((1U << kOffsetBits) - 1)};
}

bool MemberIndex::IsSparse() const {
  return slots_.size() > kMemberSlotsMin && members_ < slots_.size() / 8;
}

void MemberIndex::Put(MemberPosition first, std::string_view bytes) {
  const uint32_t id = ids_[first.piece];
  const char* const end = bytes.data() + bytes.size();
  for (const char* at = bytes.data() + first.offset; at != end; at = Behind(at)) {
    const auto offset = static_cast<uint32_t>(at - bytes.data());
    CHECK(offset < 1U << kOffsetBits);
    if (4 * (members_ + 1) > 3 * slots_.size()) Grow();  // M2
    const uint32_t key = TakeKey(&at);
    Slot& slot = slots_[SlotOf(key)];
    if (slot.key == kNoKey) ++members_;
    slot = {.key = key, .place = id << kOffsetBits | offset};
  }
}

void MemberIndex::Grow() {
  const std::vector<Slot> old = std::exchange(slots_, std::vector<Slot>(2 * slots_.size()));
  for (const Slot& slot : old) {
    if (slot.key != kNoKey) slots_[SlotOf(slot.key)] = slot;
  }
}

// Later keys of the same run move back, so that no search ends early at the hole (Knuth, volume 3, algorithm 6.4R).
void MemberIndex::Erase(uint32_t key) {
  const size_t mask = slots_.size() - 1;
  size_t hole = SlotOf(key);
  CHECK(slots_[hole].key == key);
  for (size_t at = (hole + 1) & mask; slots_[at].key != kNoKey; at = (at + 1) & mask) {
    if (((at - HomeOf(slots_[at].key)) & mask) < ((at - hole) & mask)) continue;
    slots_[hole] = slots_[at];
    hole = at;
  }
  slots_[hole] = {};
  --members_;
}

void MemberIndex::InsertPiece(size_t piece) {
  CHECK(ids_.size() < kPiecesMax);
  if (free_ids_.empty()) {
    free_ids_.push_back(static_cast<uint32_t>(pieces_.size()));
    pieces_.push_back(0);
  }
  ids_.insert(ids_.begin() + static_cast<ptrdiff_t>(piece), free_ids_.back());
  free_ids_.pop_back();
  RenumberFrom(piece);
}

void MemberIndex::ErasePiece(size_t piece) {
  free_ids_.push_back(ids_[piece]);
  ids_.erase(ids_.begin() + static_cast<ptrdiff_t>(piece));
  RenumberFrom(piece);
}

void MemberIndex::RenumberFrom(size_t piece) {
  for (; piece < ids_.size(); ++piece) pieces_[ids_[piece]] = static_cast<uint32_t>(piece);
}

}  // namespace norn::json
