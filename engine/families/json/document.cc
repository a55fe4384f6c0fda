#include "engine/families/json/document.h"

#include <algorithm>
#include <utility>

#include "engine/base/plant.h"
#include "engine/families/json/document_type.h"
#include "engine/families/json/printer.h"

namespace norn::json {

Document::Document() : root_(NewPiece(heap_, kNullBytes, 1)) {}

std::unique_ptr<Document> Document::Of(std::string_view text, size_t depth_max, ParseResult* result,
                                       const WorkPace& pace) {
  auto document = std::make_unique<Document>();
  Packed packed;
  *result = document->Parse(text, depth_max, &packed, pace);
  if (*result != ParseResult::kOk) return nullptr;
  document->Replace({}, packed.bytes);
  document->keys_.DropSpareRoom();
  document->keys_kept_ = static_cast<uint32_t>(document->keys_.size());
  return document;
}

Document::~Document() { FreeSome(SIZE_MAX); }

const NamedType& Document::type() const { return kDocumentType; }

void Document::Save(ValueWriter& out) const { SaveDocument(*this, out); }

void Document::MixInto(DatasetDigest& digest) const { DigestDocument(*this, digest); }

void Document::EmitRebuild(std::string_view key, EmitCommand emit) const {
  EmitDocument(*this, key, emit);
}

std::unique_ptr<Object> Document::Copy() const {
  auto copy = std::make_unique<Document>();
  copy->keys_ = keys_;
  copy->keys_kept_ = keys_kept_;
  Splice(copy->heap_, &copy->root_, 0, copy->root_.size_bytes, root_.bytes());
  CopyWithin(copy->heap_, copy->root_.data, copy->root_.size_bytes);
  return copy;
}

bool Document::MoveSome(MoveCursor& cursor, BlockMover& mover) {
  return IsCopiedToMove() || MoveWithin(root_, cursor, mover);
}

bool Document::FreeSome(size_t effort) {
  if (dying_ == nullptr) {
    dying_ = std::make_unique<std::vector<FarValue*>>();
    FindFar(root_.bytes(), dying_.get());
    FreePiece(heap_, root_);
  }
  FreeFar(heap_, dying_.get(), effort);
  return dying_->empty();
}

Value Document::Find(const Place& place) const {
  Value value = root();
  for (const uint32_t step : place) {
    if (value.kind() == Kind::kObject) {
      value = FindMember(value, step);
    } else if (value.kind() == Kind::kArray && step < CountItems(value)) {
      value = FindElement(value, step);
    } else {
      return Value();
    }
    if (!value) return value;
  }
  return value;
}

// ---- changes ----

ParseResult Document::Parse(std::string_view text, size_t depth_max, Packed* packed,
                            const WorkPace& pace) {
  const size_t keys = keys_.size();
  Packer packer(heap_, keys_);
  const ParseResult result = json::Parse(text, depth_max, packer, pace);
  if (result != ParseResult::kOk) {
    keys_.Truncate(keys);
    return result;
  }
  packed->depth = packer.depth_max();
  packed->bytes = packer.Take();
  return result;
}

void Document::Pack(absl::FunctionRef<bool(Packer& packer)> give) {
  Packer packer(heap_, keys_);
  if (give(packer)) Replace({}, packer.Take());
}

std::string Document::CopyOf(const std::string& packed) {
  std::string copy = packed;
  CopyWithin(heap_, copy.data(), copy.size());
  return copy;
}

std::string Document::PackedString(std::string_view text) {
  Packer packer(heap_, keys_);
  packer.String(text);
  return packer.Take();
}

void Document::Replace(const Place& place, std::string_view packed) {
  const Spot spot = Locate(place);
  const char* const old = PieceOf(spot).data + spot.at;
  const auto old_bytes = static_cast<size_t>(Behind(old) - old);
  FreeWithin(heap_, {old, old_bytes});
  Change(spot, spot.at, old_bytes, packed);
  Settle(spot);
}

void Document::SetMember(const Place& object, uint32_t key, std::string_view packed) {
  Place member = object;
  member.push_back(key);
  if (Find(member)) return Replace(member, packed);
  std::string item;
  AppendKey(&item, key);
  item += packed;
  InsertItem(object, CountItems(Find(object)), item);
}

void Document::InsertElement(const Place& array, size_t index, std::string_view packed) {
  InsertItem(array, index, packed);
}

void Document::InsertItem(const Place& container, size_t index, std::string_view item) {
  Spot spot = Locate(container);
  EnterAt(&spot, index);
  if (spot.heads.empty()) {
    if (spot.tree->pieces.empty()) {
      spot.tree->DropIndex();
      return AddPiece(heap_, spot.tree, item, 1);
    }
    ++PieceOf(spot).items;
    ++spot.tree->items;
  }
  Change(spot, spot.at, 0, item);
  Settle(spot);
}

void Document::Erase(const Place& container, size_t first, size_t count) {
  while (count > 0) {
    Spot spot = Locate(container);
    const bool keyed = Value(PieceOf(spot).data + spot.at).kind() == Kind::kObject;
    EnterAt(&spot, first);
    const Piece& piece = PieceOf(spot);
    // To the end of the piece, or of the container in it.
    const char* const end =
        spot.heads.empty() ? piece.data + piece.size_bytes : Behind(piece.data + spot.heads.back());
    const char* const begin = piece.data + spot.at;
    const char* at = begin;
    size_t erased = 0;
    for (; erased < count && at != end; ++erased) {
      if (keyed) TakeKey(&at);
      at = Behind(at);
    }
    CHECK(erased > 0);
    const auto bytes = static_cast<size_t>(at - begin);
    FreeWithin(heap_, {begin, bytes});
    Change(spot, spot.at, bytes, {});
    if (spot.heads.empty()) NoteErased(spot, erased);
    count -= erased;
  }
}

bool Document::EraseAt(const Place& place) {
  if (place.empty() || !Find(place)) return false;
  const Place container(place.begin(), place.end() - 1);
  size_t index = place.back();
  if (Items items(Find(container)); items.keyed()) {
    for (index = 0; items.Next() && items.key() != place.back();) ++index;
  }
  Erase(container, index, 1);
  return true;
}

void Document::DropUnusedKeys() {
  constexpr size_t kKeysMin = 64;
  // A look at the whole document pays once their names may be a good part of it.
  if (keys_.size() < 2 * std::max<size_t>(kKeysMin, keys_kept_)) return;
  if (keys_.UsedBytes() < heap_.used_bytes() / 8) return;
  std::string text;
  Print(root(), keys_, {}, &text);
  ParseResult result;
  const std::unique_ptr<Document> again = Of(text, kAnyDepth, &result);
  CHECK(again != nullptr);
  std::swap(heap_, again->heap_);
  std::swap(root_, again->root_);
  std::swap(keys_, again->keys_);
  keys_kept_ = again->keys_kept_;
}

// ---- where ----

Document::Spot Document::Locate(const Place& place) {
  Spot spot;
  for (const uint32_t step : place) CHECK(Enter(&spot, step));
  return spot;
}

bool Document::Enter(Spot* spot, uint32_t step) {
  const char* const token = PieceOf(*spot).data + spot->at;
  const Value container(token);
  if (container.kind() == Kind::kArray) {
    EnterAt(spot, step);
    return true;
  }
  const Value member = FindMember(container, step);
  if (!member) return false;
  const FarValue* const far = container.far();
  if (far == nullptr) {
    spot->heads.push_back(spot->at);
    spot->at += static_cast<size_t>(member.token() - token);
    return true;
  }
  auto* const tree = static_cast<FarTree*>(const_cast<FarValue*>(far));
  size_t index = 0;
  while (member.token() < tree->pieces[index].data ||
         member.token() >= tree->pieces[index].data + tree->pieces[index].size_bytes) {
    ++index;
  }
  *spot = {tree, index, {}, static_cast<size_t>(member.token() - tree->pieces[index].data)};
  return true;
}

void Document::EnterAt(Spot* spot, size_t index) {
  const char* const token = PieceOf(*spot).data + spot->at;
  const Value container(token);
  const bool keyed = container.kind() == Kind::kObject;
  const auto skip = [keyed](const char* at, size_t items) {
    for (; items > 0; --items) {
      if (keyed) TakeKey(&at);
      at = Behind(at);
    }
    return at;
  };
  const FarValue* const far = container.far();
  if (far == nullptr) {
    spot->heads.push_back(spot->at);
    spot->at += static_cast<size_t>(skip(token + kHeadBytes, index) - token);
    return;
  }
  auto* const tree = static_cast<FarTree*>(const_cast<FarValue*>(far));
  CHECK(index <= tree->items);
  if (tree->pieces.empty()) {
    *spot = {tree, 0, {}, 0};
    return;
  }
  size_t piece = 0;
  if (index < tree->items / 2) {
    while (index >= tree->pieces[piece].items) index -= tree->pieces[piece++].items;
  } else {
    size_t begin = tree->items;  // of the piece
    for (piece = tree->pieces.size(); begin > index || piece == tree->pieces.size();) {
      begin -= tree->pieces[--piece].items;
    }
    index -= begin;
  }
  *spot = {tree, piece, {}, 0};
  const char* const data = tree->pieces[piece].data;
  spot->at = static_cast<size_t>(skip(data, index) - data);
}

// ---- the bytes ----

void Document::Change(const Spot& spot, size_t at, size_t removed, std::string_view bytes) {
  Piece& piece = PieceOf(spot);
  if (spot.tree != nullptr && removed != bytes.size()) spot.tree->DropIndex();
  Splice(heap_, &piece, at, removed, bytes);
  for (const size_t head : spot.heads) {
    char* const token = piece.data + head;
    SetBodyBytes(token, BodyBytes(token) + bytes.size() - removed);
  }
}

// V1, F2: what has become too long goes elsewhere, the innermost first.
void Document::Settle(const Spot& spot) {
  for (Spot around = spot; !around.heads.empty();) {
    const size_t head = around.heads.back();
    around.heads.pop_back();
    const char* const token = PieceOf(spot).data + head;
    const size_t body = BodyBytes(token);
    if (body <= kNearBytesMax) continue;
    std::string moved;
    AppendFar(&moved, NewTree(heap_, Value(token).kind(), {token + kHeadBytes, body}));
    Change(around, head, kHeadBytes + body, moved);
  }
  const Piece& piece = PieceOf(spot);
  if (spot.tree != nullptr && piece.size_bytes > kPieceBytesMax && piece.items > 1) {
    SplitPiece(spot);
  }
}

void Document::SplitPiece(const Spot& spot) {
  Piece& piece = PieceOf(spot);
  const char* at = piece.data;
  size_t items = 0;
  do {
    if (spot.tree->kind == Kind::kObject) TakeKey(&at);
    at = Behind(at);
    ++items;
  } while (items + 1 < piece.items && static_cast<size_t>(at - piece.data) < piece.size_bytes / 2);
  const auto kept = static_cast<size_t>(at - piece.data);
  const Piece second = NewPiece(heap_, piece.bytes().substr(kept), piece.items - items);
  Splice(heap_, &piece, kept, piece.size_bytes - kept, {});
  if (!NORN_PLANTED("split-count")) piece.items = static_cast<uint32_t>(items);
  spot.tree->pieces.insert(spot.tree->pieces.begin() + static_cast<ptrdiff_t>(spot.piece) + 1,
                           second);
}

// Pieces that have become small are joined, so that many changes leave few of them.
void Document::NoteErased(const Spot& spot, size_t items) {
  std::vector<Piece>& pieces = spot.tree->pieces;
  spot.tree->items -= items;
  Piece& piece = pieces[spot.piece];
  piece.items -= static_cast<uint32_t>(items);
  const auto at = pieces.begin() + static_cast<ptrdiff_t>(spot.piece);
  if (piece.items == 0) {
    FreePiece(heap_, piece);
    pieces.erase(at);
  } else if (spot.piece + 1 < pieces.size() &&
             piece.size_bytes + at[1].size_bytes < kPieceBytesMax / 2) {
    Splice(heap_, &piece, piece.size_bytes, 0, at[1].bytes());
    piece.items += at[1].items;
    FreePiece(heap_, at[1]);
    pieces.erase(at + 1);
  }
}

}  // namespace norn::json
