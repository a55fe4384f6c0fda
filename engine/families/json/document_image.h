#pragma once
// The image of a document: its key table and its packed bytes, as a cold value's record has them
// (engine/tier/rules.md). Unlike the text, an image is no longer than the document's memory.
//
//     | number of keys | each key's name | root piece | each far value, in the order of its token |
//
//     a name, a far text     length, bytes
//     a piece                number of items, length, bytes; the addresses in its far tokens mean nothing
//     a far value            kind, then a text, or the number of pieces and each piece
//
// All numbers are varints. An image does not outlive its process, so it has no version.

#include <cstddef>
#include <string_view>

#include "engine/base/byte_buffer.h"
#include "engine/families/json/far_value.h"
#include "engine/families/json/key_table.h"

namespace norn::json {

// Returns an upper bound for the length of the image of a document with this heap and these keys.
size_t ImageBytesMax(const Heap& heap, const KeyTable& keys);

void AppendImage(const Piece& root, const KeyTable& keys, ByteBuffer& out);

// Returns the root piece. Requires bytes that AppendImage has written, and an empty `keys`.
Piece ReadImage(std::string_view image, Heap& heap, KeyTable* keys);

}  // namespace norn::json
