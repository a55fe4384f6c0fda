#include "engine/families/json/document_image.h"

#include <cstring>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/varint.h"

namespace norn::json {
namespace {

void PutImageNumber(uint64_t number, ByteBuffer& out) {
  char bytes[kVarintBytesMax];
  out.Append(std::string_view(bytes, PutVarint(number, bytes)));
}

void PutImageText(std::string_view text, ByteBuffer& out) {
  PutImageNumber(text.size(), out);
  out.Append(text);
}

std::string_view TakeImageText(const char*& at) {
  const size_t size = TakeVarint(at);
  at += size;
  return {at - size, size};
}

// Adds the places of the piece's far tokens to `tokens`.
void FindFarTokens(const Piece& piece, std::vector<char*>* tokens) {
  for (char* at = piece.data; at != piece.data + piece.size_bytes;) {
    const uint8_t token = TokenAt(at);
    if (token == kFarToken) tokens->push_back(at);
    at = token == kArrayToken || token == kObjectToken ? at + kHeadBytes  // V2 of packed_value.h
                                                       : const_cast<char*>(Behind(at));
  }
}

}  // namespace

size_t ImageBytesMax(const Heap& heap, const KeyTable& keys) {
  constexpr size_t kNumberBytesOfBlock = 8;
  // A name's length takes at most one byte more here than in the table.
  return kVarintBytesMax + keys.UsedBytes() + keys.size() + heap.used_bytes() +
         kNumberBytesOfBlock * heap.blocks();
}

void AppendImage(const Piece& root, const KeyTable& keys, ByteBuffer& out) {
  PutImageNumber(keys.size(), out);
  for (uint32_t key = 0; key < keys.size(); ++key) PutImageText(keys.Name(key), out);
  std::vector<char*> tokens;
  const auto put_piece = [&](const Piece& piece) {
    PutImageNumber(piece.items, out);
    PutImageText(piece.bytes(), out);
    FindFarTokens(piece, &tokens);
  };
  put_piece(root);
  for (size_t next = 0; next < tokens.size(); ++next) {  // the loop adds further tokens
    const FarValue& value = *Value(tokens[next]).far();
    PutImageNumber(static_cast<uint64_t>(value.kind), out);
    if (value.kind < Kind::kArray) {
      PutImageText(static_cast<const FarText&>(value).view(), out);
      continue;
    }
    const std::vector<Piece>& pieces = static_cast<const FarTree&>(value).pieces;
    PutImageNumber(pieces.size(), out);
    for (const Piece& piece : pieces) put_piece(piece);
  }
}

Piece ReadImage(std::string_view image, Heap& heap, KeyTable* keys) {
  CHECK(keys->size() == 0);
  const char* at = image.data();
  for (size_t count = TakeVarint(at); count > 0; --count) keys->FindOrAdd(TakeImageText(at));
  keys->DropSpareRoom();
  std::vector<char*> tokens;
  const auto take_piece = [&] {
    const size_t items = TakeVarint(at);
    const Piece piece = NewPiece(heap, TakeImageText(at), items);
    FindFarTokens(piece, &tokens);
    return piece;
  };
  const auto take_far_value = [&]() -> const FarValue* {
    const auto kind = static_cast<Kind>(TakeVarint(at));
    if (kind < Kind::kArray) return NewText(heap, kind, TakeImageText(at));
    FarTree* const tree = NewTree(heap, kind);
    tree->pieces.resize(TakeVarint(at));
    for (Piece& piece : tree->pieces) {
      piece = take_piece();
      tree->items += piece.items;
    }
    return tree;
  };
  const Piece root = take_piece();
  for (size_t next = 0; next < tokens.size(); ++next) {  // the loop adds further tokens
    const FarValue* const value = take_far_value();
    std::memcpy(tokens[next] + 1, static_cast<const void*>(&value), kFarTokenBytes - 1);
  }
  CHECK(at == image.data() + image.size());
  return root;
}

}  // namespace norn::json
