#pragma once
// A JSON document: packed bytes (packed_value.h), cut where they are many (far_value.h), and the table of its keys.
//
//   root ──► | 05 len | k0 v | k1 v | k2 03 ●|        one small piece
//                                           │
//                                           ▼
//                              array: | piece ● | piece ● | piece ● |     4 KB of items each
//                                          │
//                                          ▼
//                                     | 05 len k3 v k4 v | 05 len k3 v k4 v | ...
//
// A change moves the bytes of one piece, corrects the lengths of what lies around it there, and cuts what has become too long.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/families/json/far_value.h"
#include "engine/families/json/key_table.h"
#include "engine/families/json/parser.h"
#include "engine/types/named_object.h"

namespace norn::json {

// The way to a value from the root: the number of a key in each object, the index in each array.
using Place = std::vector<uint32_t>;

// Packed bytes that are to become part of a document, and how deep they are.
struct Packed {
  std::string bytes;
  size_t depth = 0;
};

// null, packed.
inline constexpr std::string_view kNullBytes = {"\0", 1};

class Document final : public NamedObject {
 public:
  // null
  Document();
  // Made of `text`; null where the result is not kOk.
  static std::unique_ptr<Document> Of(std::string_view text, size_t depth_max, ParseResult* result,
                                      const WorkPace& pace = {});
  // Requires the bytes of AppendImage.
  static std::unique_ptr<NamedObject> OfImage(std::string_view image);
  Document(const Document&) = delete;
  Document& operator=(const Document&) = delete;
  ~Document() override;

  Value root() const { return Value(root_.data); }
  const KeyTable& keys() const { return keys_; }
  // Empty: nothing stands there (any more).
  Value Find(const Place& place) const;

  // ---- changes ----
  // What is parsed or copied belongs to the caller until it is given to one of the functions below, or dropped.
  ParseResult Parse(std::string_view text, size_t depth_max, Packed* packed,
                    const WorkPace& pace = {});
  // Becomes what `give` gives to the packer, unless the answer is false.
  void Pack(absl::FunctionRef<bool(Packer& packer)> give);
  std::string CopyOf(const std::string& packed);
  std::string PackedString(std::string_view text);
  void Drop(const std::string& packed) { FreeWithin(heap_, packed); }

  uint32_t KeyOf(std::string_view name) { return keys_.FindOrAdd(name); }
  // Requires a value at `place`.
  void Replace(const Place& place, std::string_view packed);
  // Requires a string at `place`. Returns its new length.
  size_t AppendToString(const Place& place, std::string_view more);
  // Requires an object there. Behind its members if it has none of that key.
  void SetMember(const Place& object, uint32_t key, std::string_view packed);
  // Requires an array there, and index <= CountItems.
  void InsertElement(const Place& array, size_t index, std::string_view packed);
  // Requires that there are so many items.
  void Erase(const Place& container, size_t first, size_t count);
  // False: nothing stands there.
  bool EraseAt(const Place& place);
  // Keys of members that are gone, once they are many: the document is made again without them. To be called after a command.
  void DropUnusedKeys();

  // ---- NamedObject ----
  const NamedType& type() const override;
  void Save(ValueWriter& out) const override;
  void AppendImage(ByteBuffer& out) const override;
  size_t EncodedBytesMax() const override;
  void MixInto(DatasetDigest& digest) const override;
  void EmitRebuild(std::string_view key, EmitCommand emit) const override;
  size_t UsedBytes() const override {
    return sizeof(*this) + heap_.used_bytes() + keys_.UsedBytes();
  }
  std::unique_ptr<Object> Copy() const override;
  size_t FreeEffort() const override { return heap_.blocks(); }
  bool FreeSome(size_t effort) override;
  bool MoveSome(MoveCursor& cursor, BlockMover& mover) override;

 private:
  // A piece, and the arrays and objects in it that lie around what is to change, the outermost first.
  struct Spot {
    FarTree* tree = nullptr;  // null: the piece is the root's
    size_t piece = 0;
    std::vector<size_t> heads;
    size_t at = 0;    // the value's token
    size_t item = 0;  // the offset of the tree's item that the value is, or lies in
  };

  Piece& PieceOf(const Spot& spot) {
    return spot.tree == nullptr ? root_ : spot.tree->pieces[spot.piece];
  }
  Spot Locate(const Place& place);
  // Goes on to an item, by its key or index. False: there is none.
  bool Enter(Spot* spot, uint32_t step);
  // Goes on to where the item `index` of the container begins, or would.
  void EnterAt(Spot* spot, size_t index);
  void InsertItem(const Place& container, size_t index, std::string_view item);
  // Erases up to `count` items from `spot` on, as far as they are in its piece. Returns how many.
  size_t EraseItems(const Spot& spot, Kind container, size_t count);
  void Change(const Spot& spot, size_t at, size_t removed, std::string_view bytes);
  void Settle(const Spot& spot);
  void SplitPiece(const Spot& spot);
  void NoteErased(const Spot& spot, size_t items);

  Heap heap_;
  Piece root_;  // one value
  KeyTable keys_;
  uint32_t keys_kept_ = 0;  // as many as there were when unused ones were dropped
  std::unique_ptr<std::vector<FarValue*>> dying_;
};

extern const NamedType kDocumentType;

}  // namespace norn::json
