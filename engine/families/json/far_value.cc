#include "engine/families/json/far_value.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <new>
#include <utility>

#include "engine/base/allocation.h"
#include "engine/base/value_block.h"

namespace norn::json {

void* Heap::New(size_t bytes) {
  void* block = AllocateValueBlock(AllocationBytes(bytes));
  used_bytes_ += AllocationBytes(bytes);
  ++blocks_;
  return block;
}

void Heap::Free(void* block, size_t bytes) {
  std::free(block);
  used_bytes_ -= AllocationBytes(bytes);
  --blocks_;
}

void* Heap::Resize(void* block, size_t from_bytes, size_t to_bytes) {
  const size_t from = AllocationBytes(from_bytes);
  const size_t to = AllocationBytes(to_bytes);
  if (from == to) return block;
  void* moved = std::realloc(block, to);
  CHECK(moved != nullptr);
  used_bytes_ += to - from;
  return moved;
}

Piece NewPiece(Heap& heap, std::string_view bytes, size_t items) {
  Piece piece = {static_cast<char*>(heap.New(bytes.size())), static_cast<uint32_t>(bytes.size()),
                 static_cast<uint32_t>(items)};
  std::memcpy(piece.data, bytes.data(), bytes.size());
  return piece;
}

void FreePiece(Heap& heap, const Piece& piece) { heap.Free(piece.data, piece.size_bytes); }

void Splice(Heap& heap, Piece* piece, size_t at, size_t removed, std::string_view bytes) {
  CHECK(at + removed <= piece->size_bytes);
  const size_t size = piece->size_bytes - removed + bytes.size();
  const size_t behind = piece->size_bytes - at - removed;
  const auto resize = [&] {
    piece->data = static_cast<char*>(heap.Resize(piece->data, piece->size_bytes, size));
  };
  if (bytes.size() > removed) resize();
  std::memmove(piece->data + at + bytes.size(), piece->data + at + removed, behind);
  if (bytes.size() < removed) resize();
  if (!bytes.empty()) std::memcpy(piece->data + at, bytes.data(), bytes.size());
  piece->size_bytes = static_cast<uint32_t>(size);
}

FarText* NewText(Heap& heap, Kind kind, std::string_view text) {
  void* block = heap.New(sizeof(FarText) + text.size());
  auto* value = new (block) FarText{{kind}, text.size()};
  std::memcpy(value + 1, text.data(), text.size());
  return value;
}

FarText* AppendText(Heap& heap, FarText* text, std::string_view more) {
  const size_t old_bytes = sizeof(FarText) + text->size_bytes;
  auto* const grown = static_cast<FarText*>(heap.Resize(text, old_bytes, old_bytes + more.size()));
  std::ranges::copy(more, reinterpret_cast<char*>(grown) + old_bytes);
  grown->size_bytes += more.size();
  return grown;
}

FarTree* NewTree(Heap& heap, Kind kind) {
  return new (heap.New(sizeof(FarTree))) FarTree{{kind}, {}};
}

void AddPiece(Heap& heap, FarTree* tree, std::string_view bytes, size_t items) {
  tree->pieces.push_back(NewPiece(heap, bytes, items));
  tree->items += items;
}

FarTree* NewTree(Heap& heap, Kind kind, std::string_view bytes) {
  FarTree* tree = NewTree(heap, kind);
  const char* at = bytes.data();
  const char* const end = at + bytes.size();
  while (at != end) {
    const char* const begin = at;
    size_t items = 0;
    while (at != end) {
      const char* next = at;
      if (kind == Kind::kObject) TakeKey(&next);
      next = Behind(next);
      if (items > 0 && static_cast<size_t>(next - begin) > kPieceBytesMax) break;
      at = next;
      ++items;
    }
    AddPiece(heap, tree, {begin, static_cast<size_t>(at - begin)}, items);
  }
  return tree;
}

void FreeFar(Heap& heap, std::vector<FarValue*>* values, size_t effort) {
  for (; !values->empty() && effort > 0; --effort) {
    FarValue* const value = values->back();
    if (value->kind < Kind::kArray) {
      values->pop_back();
      heap.Free(value, sizeof(FarText) + static_cast<FarText*>(value)->size_bytes);
      continue;
    }
    auto* const tree = static_cast<FarTree*>(value);
    if (tree->pieces.empty()) {
      values->pop_back();
      tree->~FarTree();
      heap.Free(tree, sizeof(FarTree));
      continue;
    }
    const Piece piece = tree->pieces.back();
    tree->pieces.pop_back();
    FindFar(piece.bytes(), values);
    FreePiece(heap, piece);
  }
}

void FindFar(std::string_view bytes, std::vector<FarValue*>* found) {
  const char* const end = bytes.data() + bytes.size();
  for (const char* at = bytes.data(); at != end;) {
    const uint8_t token = TokenAt(at);
    if (token == kFarToken) found->push_back(const_cast<FarValue*>(Value(at).far()));
    at = token == kArrayToken || token == kObjectToken ? at + kHeadBytes : Behind(at);  // V2
  }
}

void FreeWithin(Heap& heap, std::string_view bytes) {
  std::vector<FarValue*> found;
  FindFar(bytes, &found);
  FreeFar(heap, &found);
}

namespace {

// A copy whose pieces still name the original's far values.
FarValue* ShallowCopy(Heap& heap, const FarValue& value) {
  if (value.kind < Kind::kArray) {
    return NewText(heap, value.kind, static_cast<const FarText&>(value).view());
  }
  const auto& tree = static_cast<const FarTree&>(value);
  FarTree* copy = NewTree(heap, value.kind);
  copy->pieces.reserve(tree.pieces.size());
  for (const Piece& piece : tree.pieces) AddPiece(heap, copy, piece.bytes(), piece.items);
  return copy;
}

}  // namespace

void CopyWithin(Heap& heap, char* bytes, size_t size) {
  std::vector<std::pair<char*, size_t>> left = {{bytes, size}};
  while (!left.empty()) {
    auto [at, rest] = left.back();
    left.pop_back();
    for (char* const end = at + rest; at != end;) {
      const uint8_t token = TokenAt(at);
      if (token == kFarToken) {
        const FarValue* copy = ShallowCopy(heap, *Value(at).far());
        std::memcpy(at + 1, &copy, kFarTokenBytes - 1);
        if (copy->kind >= Kind::kArray) {
          for (const Piece& piece : static_cast<const FarTree*>(copy)->pieces) {
            left.emplace_back(piece.data, piece.size_bytes);
          }
        }
      }
      at = token == kArrayToken || token == kObjectToken ? at + kHeadBytes
                                                         : const_cast<char*>(Behind(at));
    }
  }
}

namespace {

// Moves the piece's bytes and the blocks of the far values that it names, but not their pieces.
void MovePiece(Piece& piece, BlockMover& mover) {
  piece.data = mover.Move(piece.data, AllocationBytes(piece.size_bytes));
  mover.NoteCopy(piece.size_bytes);
  for (const char* at = piece.data; at != piece.data + piece.size_bytes;) {
    const uint8_t token = TokenAt(at);
    auto* const far = token == kFarToken ? const_cast<FarValue*>(Value(at).far()) : nullptr;
    if (far != nullptr && far->kind >= Kind::kArray) {
      mover.Move(static_cast<FarTree*>(far)->pieces);
    } else if (far != nullptr) {
      auto* const text = static_cast<FarText*>(far);
      const FarValue* const moved =
          mover.Move(text, AllocationBytes(sizeof(FarText) + text->size_bytes));
      std::memcpy(const_cast<char*>(at) + 1, &moved, kFarTokenBytes - 1);
    }
    at = token == kArrayToken || token == kObjectToken ? at + kHeadBytes : Behind(at);
  }
}

}  // namespace

// The cursor has a depth, and for each level the number of a far value in its piece and of a piece in that value. It names the
// piece that is moved next.
bool MoveWithin(Piece& root, MoveCursor& cursor, BlockMover& mover) {
  const uint64_t depth = cursor[0];
  Piece* piece = &root;
  std::vector<FarValue*> found;
  for (uint64_t level = 1; level <= depth; ++level) {
    found.clear();
    FindFar(piece->bytes(), &found);
    mover.NoteCopy(piece->size_bytes);
    const auto pieces_of = [&found](size_t far) {
      return found[far]->kind < Kind::kArray ? 0 : static_cast<FarTree*>(found[far])->pieces.size();
    };
    uint64_t far = cursor[2 * level - 1];
    uint64_t index = cursor[2 * level];
    for (; far < found.size() && index >= pieces_of(far); ++far) index = 0;
    if (far >= found.size()) {
      if (level == 1) return true;
      cursor[0] = level - 1;
      ++cursor[2 * level - 2];
      return false;
    }
    cursor[2 * level - 1] = far;
    cursor[2 * level] = index;
    piece = &static_cast<FarTree*>(found[far])->pieces[index];
  }
  MovePiece(*piece, mover);
  cursor[0] = depth + 1;
  cursor[2 * depth + 1] = 0;
  cursor[2 * depth + 2] = 0;
  return false;
}

Items::Items(Value container) : keyed_(container.kind() == Kind::kObject) {
  if (const FarValue* far = container.far()) {
    const std::vector<Piece>& pieces = static_cast<const FarTree*>(far)->pieces;
    piece_ = pieces.data();
    last_ = piece_ + pieces.size();
  } else {
    CHECK(container.IsContainer());
    next_ = container.token() + kHeadBytes;
    end_ = next_ + BodyBytes(container.token());
  }
}

bool Items::TakePiece() {
  if (piece_ == last_) return false;
  next_ = piece_->data;
  end_ = next_ + piece_->size_bytes;
  ++piece_;
  return true;
}

size_t CountItems(Value container) {
  if (const FarValue* far = container.far()) return static_cast<const FarTree*>(far)->items;
  size_t count = 0;
  for (Items items(container); items.Next();) ++count;
  return count;
}

namespace {

static_assert(kPieceBytesMax + kNearBytesMax + 64 < 1U << MemberIndex::kOffsetBits);
constexpr size_t kIndexedItemsMin = 16;

std::unique_ptr<MemberIndex> MakeIndex(const FarTree& tree) {
  auto index = std::make_unique<MemberIndex>(tree.items);
  for (size_t piece = 0; piece < tree.pieces.size(); ++piece) {
    index->InsertPiece(piece);
    index->Put({.piece = piece}, tree.pieces[piece].bytes());
  }
  return index;
}

}  // namespace

PieceStart FarTree::FindPiece(size_t item) const {
  CHECK(!pieces.empty());
  CHECK(item <= items);
  if (item < recent.first_item / 2) recent = {};
  if (item > (recent.first_item + items) / 2)
    recent = {.piece = pieces.size(), .first_item = items};
  while (recent.piece == pieces.size() || recent.first_item > item) {
    recent.first_item -= pieces[--recent.piece].items;
  }
  while (recent.piece + 1 < pieces.size() &&
         item - recent.first_item >= pieces[recent.piece].items) {
    recent.first_item += pieces[recent.piece++].items;
  }
  return recent;
}

std::optional<MemberPosition> FarTree::FindPosition(uint32_t key) const {
  const bool may_index = items >= kIndexedItemsMin && pieces.size() < MemberIndex::kPiecesMax;
  // The index is built at the second search, because one search costs less without it.
  if (index == nullptr && may_index && std::exchange(was_searched, true)) index = MakeIndex(*this);
  if (index != nullptr) return index->Find(key);
  for (size_t piece = 0; piece < pieces.size(); ++piece) {
    const std::string_view bytes = pieces[piece].bytes();
    for (const char* at = bytes.data(); at != bytes.data() + bytes.size(); at = Behind(at)) {
      const auto offset = static_cast<size_t>(at - bytes.data());
      if (TakeKey(&at) == key) return MemberPosition{.piece = piece, .offset = offset};
    }
  }
  return std::nullopt;
}

Value FindMember(Value object, uint32_t key) {
  if (const auto* tree = static_cast<const FarTree*>(object.far())) {
    const std::optional<MemberPosition> position = tree->FindPosition(key);
    if (!position) return Value();
    const char* at = tree->pieces[position->piece].data + position->offset;
    CHECK(TakeKey(&at) == key);
    return Value(at);
  }
  for (Items items(object); items.Next();) {
    if (items.key() == key) return items.value();
  }
  return Value();
}

Value FindElement(Value array, size_t index) {
  const char* at = array.token() + kHeadBytes;
  if (const auto* tree = static_cast<const FarTree*>(array.far())) {
    const PieceStart start = tree->FindPiece(index);
    at = tree->pieces[start.piece].data;
    index -= start.first_item;
  }
  for (; index > 0; --index) at = Behind(at);
  return Value(at);
}

}  // namespace norn::json
