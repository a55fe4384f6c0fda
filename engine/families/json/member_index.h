#pragma once
// MemberIndex: finds the members of a large object by their keys. It is a hash table with linear probing that follows the object's changes.
//
//   M1  A slot names a piece by an id that stays while pieces before it come and go. So a change updates only the slots of one piece.
//   M2  At most three quarters of the slots are used.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace norn::json {

// The place of a member's key in the pieces of an object.
struct MemberPosition {
  size_t piece = 0;
  size_t offset = 0;
};

class MemberIndex {
 public:
  static constexpr uint32_t kOffsetBits = 13;
  static constexpr size_t kPiecesMax = size_t{1} << (32 - kOffsetBits);

  // Makes room for so many members.
  explicit MemberIndex(size_t members);

  std::optional<MemberPosition> Find(uint32_t key) const;
  // Tells whether so many members are gone that a new index would be much smaller.
  bool IsSparse() const;

  // Records the members of a piece, from the one at `first` on. `bytes` are the whole piece.
  void Put(MemberPosition first, std::string_view bytes);
  // Requires that the key is recorded.
  void Erase(uint32_t key);
  // A piece has been inserted at this position; Put must follow. Requires fewer than kPiecesMax pieces.
  void InsertPiece(size_t piece);
  // Requires that no recorded member is in it.
  void ErasePiece(size_t piece);

 private:
  static constexpr uint32_t kNoKey = UINT32_MAX;

  struct Slot {
    uint32_t key = kNoKey;
    uint32_t place = 0;  // the piece's id, and below it kOffsetBits of the offset
  };

  size_t HomeOf(uint32_t key) const;
  // Returns the key's slot, or the free one that it would get.
  size_t SlotOf(uint32_t key) const;
  void Grow();
  void RenumberFrom(size_t piece);

  std::vector<Slot> slots_;  // a power of two
  size_t members_ = 0;
  std::vector<uint32_t> ids_;     // by piece
  std::vector<uint32_t> pieces_;  // by id
  std::vector<uint32_t> free_ids_;
};

}  // namespace norn::json
