#pragma once
// Values that are too big to lie among others: a long string is a block of its own, a long array or object is cut into pieces that
// can be changed without moving the rest.
//
//   F1  What a document keeps comes from its Heap and returns there: what that says is what the document costs.
//       The indexes of big objects do not count, because reading makes them.
//   F2  A piece has at least one item, and is at most kPieceBytesMax long unless that is a single item.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/families/json/member_index.h"
#include "engine/families/json/packed_value.h"
#include "engine/structs/block_mover.h"

namespace norn::json {

inline constexpr size_t kPieceBytesMax = 4096;

// Counts what a document has allocated.
class Heap {
 public:
  size_t used_bytes() const { return used_bytes_; }
  size_t blocks() const { return blocks_; }

  void* New(size_t bytes);
  void Free(void* block, size_t bytes);
  void* Resize(void* block, size_t from_bytes, size_t to_bytes);

 private:
  size_t used_bytes_ = 0;
  size_t blocks_ = 0;
};

// Packed bytes of whole items.
struct Piece {
  char* data = nullptr;
  uint32_t size_bytes = 0;
  uint32_t items = 0;

  std::string_view bytes() const { return {data, size_bytes}; }
};

Piece NewPiece(Heap& heap, std::string_view bytes, size_t items);
void FreePiece(Heap& heap, const Piece& piece);
// Puts `bytes` in the place of the `removed` ones at `at`.
void Splice(Heap& heap, Piece* piece, size_t at, size_t removed, std::string_view bytes);

struct FarValue {
  Kind kind;
};

// A string, or a number of very many digits.
struct FarText : FarValue {
  size_t size_bytes;

  std::string_view view() const { return {reinterpret_cast<const char*>(this + 1), size_bytes}; }
};

// A piece, and the number of items in the pieces before it.
struct PieceStart {
  size_t piece = 0;
  size_t first_item = 0;
};

// An array or an object.
struct FarTree : FarValue {
  // Returns the piece that has the item, or the last piece for `items`. It walks from the nearest of both ends and `recent`, so visiting
  // the items in order takes constant time for each. Requires a piece.
  PieceStart FindPiece(size_t item) const;
  // Of an object. nullopt: it has no such member.
  std::optional<MemberPosition> FindPosition(uint32_t key) const;

  std::vector<Piece> pieces;
  size_t items = 0;
  // The last result of FindPiece. A change of the number of items or pieces before it must reset it.
  mutable PieceStart recent = {};
  // Of an object; null until it is worth it. Each change must update or drop it.
  mutable std::unique_ptr<MemberIndex> index = {};
  mutable bool was_searched = false;
};

FarText* NewText(Heap& heap, Kind kind, std::string_view text);
// Returns the text's new address.
FarText* AppendText(Heap& heap, FarText* text, std::string_view more);
FarTree* NewTree(Heap& heap, Kind kind);
void AddPiece(Heap& heap, FarTree* tree, std::string_view bytes, size_t items);
// The container whose body is `bytes`.
FarTree* NewTree(Heap& heap, Kind kind, std::string_view bytes);

// Frees what is in `values` and all within them, about `effort` blocks of it. Afterwards `values` holds what is left.
void FreeFar(Heap& heap, std::vector<FarValue*>* values, size_t effort = SIZE_MAX);
// Adds the far values that `bytes` name.
void FindFar(std::string_view bytes, std::vector<FarValue*>* found);
// Frees all far values that `bytes` name.
void FreeWithin(Heap& heap, std::string_view bytes);
// Puts copies in the place of the far values that `bytes` name.
void CopyWithin(Heap& heap, char* bytes, size_t size);

// Moves some of the far values that `root` names and of all within them (structs/block_mover.h); true at the end.
bool MoveWithin(Piece& root, MoveCursor& cursor, BlockMover& mover);

// The values in an array or an object, in order.
class Items {
 public:
  explicit Items(Value container);

  // False: there is no further one.
  bool Next() {
    if (next_ == end_ && !TakePiece()) return false;
    if (keyed_) key_ = TakeKey(&next_);
    value_ = next_;
    next_ = Behind(next_);
    return true;
  }
  uint32_t key() const { return key_; }
  Value value() const { return Value(value_); }
  bool keyed() const { return keyed_; }

 private:
  bool TakePiece();

  const char* next_ = nullptr;
  const char* end_ = nullptr;
  const char* value_ = nullptr;
  const Piece* piece_ = nullptr;  // the next one
  const Piece* last_ = nullptr;
  uint32_t key_ = 0;
  bool keyed_;
};

size_t CountItems(Value container);
// Of an object; an empty value: it has none.
Value FindMember(Value object, uint32_t key);
// Of an array. Requires index < CountItems.
Value FindElement(Value array, size_t index);

}  // namespace norn::json
