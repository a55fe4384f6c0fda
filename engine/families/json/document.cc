#include "engine/families/json/document.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "engine/base/plant.h"
#include "engine/base/varint.h"
#include "engine/families/json/document_image.h"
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

std::unique_ptr<NamedObject> Document::OfImage(std::string_view image) {
  auto document = std::make_unique<Document>();
  const char* at = image.data();
  document->keys_kept_ = static_cast<uint32_t>(TakeVarint(at));
  FreePiece(document->heap_, document->root_);
  document->root_ = ReadImage({at, image.data() + image.size()}, document->heap_, &document->keys_);
  return document;
}

// DropUnusedKeys needs keys_kept_, or the unused keys of a document that often becomes cold would stay for ever.
void Document::AppendImage(ByteBuffer& out) const {
  char kept[kVarintBytesMax];
  out.Append(std::string_view(kept, PutVarint(keys_kept_, kept)));
  json::AppendImage(root_, keys_, out);
}

size_t Document::EncodedBytesMax() const { return kVarintBytesMax + ImageBytesMax(heap_, keys_); }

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

size_t Document::AppendToString(const Place& place, std::string_view more) {
  const Spot spot = Locate(place);
  char* const token = PieceOf(spot).data + spot.at;
  const Value old(token);
  CHECK(old.kind() == Kind::kString);
  const size_t length = old.String().size() + more.size();
  if (old.far() == nullptr) {
    Replace(place, PackedString(std::string(old.String()).append(more)));
    return length;
  }
  const FarValue* const grown =
      AppendText(heap_, static_cast<FarText*>(const_cast<FarValue*>(old.far())), more);
  std::memcpy(token + 1, static_cast<const void*>(&grown), kFarTokenBytes - 1);
  return length;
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
      spot.tree->index.reset();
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
    const Kind kind = Value(PieceOf(spot).data + spot.at).kind();
    EnterAt(&spot, first);
    count -= EraseItems(spot, kind, count);
  }
}

size_t Document::EraseItems(const Spot& spot, Kind container, size_t count) {
  const Piece& piece = PieceOf(spot);
  const bool of_tree = spot.heads.empty();
  // To the end of the piece, or of the container in it.
  const char* const end =
      of_tree ? piece.data + piece.size_bytes : Behind(piece.data + spot.heads.back());
  const char* const begin = piece.data + spot.at;
  const char* at = begin;
  size_t erased = 0;
  for (; erased < count && at != end; ++erased) {
    if (container == Kind::kObject) {
      const uint32_t key = TakeKey(&at);
      if (of_tree && spot.tree->index != nullptr) spot.tree->index->Erase(key);
    }
    at = Behind(at);
  }
  CHECK(erased > 0);
  const auto bytes = static_cast<size_t>(at - begin);
  FreeWithin(heap_, {begin, bytes});
  Change(spot, spot.at, bytes, {});
  if (of_tree) NoteErased(spot, erased);
  return erased;
}

bool Document::EraseAt(const Place& place) {
  if (place.empty() || !Find(place)) return false;
  Spot spot = Locate(Place(place.begin(), place.end() - 1));
  const Kind kind = Value(PieceOf(spot).data + spot.at).kind();
  CHECK(Enter(&spot, place.back()));
  if (kind == Kind::kObject) {  // a member begins with its key
    std::string key;
    AppendKey(&key, place.back());
    spot.at -= key.size();
  }
  EraseItems(spot, kind, 1);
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
  const FarValue* const far = container.far();
  if (far == nullptr) {
    const Value member = FindMember(container, step);
    if (!member) return false;
    spot->heads.push_back(spot->at);
    spot->at += static_cast<size_t>(member.token() - token);
    return true;
  }
  auto* const tree = static_cast<FarTree*>(const_cast<FarValue*>(far));
  const std::optional<MemberPosition> position = tree->FindPosition(step);
  if (!position) return false;
  const char* const data = tree->pieces[position->piece].data;
  const char* value = data + position->offset;
  TakeKey(&value);
  *spot = {tree, position->piece, {}, static_cast<size_t>(value - data), position->offset};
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
  const PieceStart start = tree->FindPiece(index);
  const Piece& piece = tree->pieces[start.piece];
  const size_t at =
      index == tree->items
          ? piece.size_bytes
          : static_cast<size_t>(skip(piece.data, index - start.first_item) - piece.data);
  *spot = {tree, start.piece, {}, at, at};
}

// ---- the bytes ----

void Document::Change(const Spot& spot, size_t at, size_t removed, std::string_view bytes) {
  Piece& piece = PieceOf(spot);
  Splice(heap_, &piece, at, removed, bytes);
  for (const size_t head : spot.heads) {
    char* const token = piece.data + head;
    SetBodyBytes(token, BodyBytes(token) + bytes.size() - removed);
  }
  if (spot.tree != nullptr && spot.tree->index != nullptr && removed != bytes.size()) {
    spot.tree->index->Put({.piece = spot.piece, .offset = spot.item}, piece.bytes());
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
  FarTree& tree = *spot.tree;
  tree.pieces.insert(tree.pieces.begin() + static_cast<ptrdiff_t>(spot.piece) + 1, second);
  if (tree.recent.piece > spot.piece) tree.recent = {};
  if (tree.pieces.size() >= MemberIndex::kPiecesMax) tree.index.reset();
  if (tree.index == nullptr) return;
  tree.index->InsertPiece(spot.piece + 1);
  tree.index->Put({.piece = spot.piece + 1}, second.bytes());
}

// Pieces that have become small are joined, so that many changes leave few of them.
void Document::NoteErased(const Spot& spot, size_t items) {
  FarTree& tree = *spot.tree;
  tree.items -= items;
  if (tree.recent.piece > spot.piece) tree.recent = {};
  if (tree.index != nullptr && tree.index->IsSparse()) tree.index.reset();
  Piece& piece = tree.pieces[spot.piece];
  piece.items -= static_cast<uint32_t>(items);
  size_t gone = spot.piece;
  if (piece.items > 0) {
    if (++gone == tree.pieces.size()) return;
    const Piece& next = tree.pieces[gone];
    if (piece.size_bytes + next.size_bytes >= kPieceBytesMax / 2) return;
    Change({&tree, spot.piece, {}, piece.size_bytes, piece.size_bytes}, piece.size_bytes, 0,
           next.bytes());
    piece.items += next.items;
  }
  FreePiece(heap_, tree.pieces[gone]);
  tree.pieces.erase(tree.pieces.begin() + static_cast<ptrdiff_t>(gone));
  if (tree.index != nullptr) tree.index->ErasePiece(gone);
}

}  // namespace norn::json
