#pragma once
// Estimates the memory that an index needs for a document, before the document is written.
//
// Words and tags dominate: a distinct one costs about 200 bytes, however short it is. The estimate
// assumes that the index has none of them yet, and includes what indexing needs only for a while.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "engine/search/definition.h"
#include "engine/search/document.h"

namespace norn::search {

// No estimate exceeds the length of its input by more than this factor.
inline constexpr uint64_t kIndexBytesPerByteMax = 128;

// Returns the estimate for the arguments of a command that writes a key of the index. For an index
// of hashes, a value is an argument that follows a field's name. For an index of JSON, the values
// are found in the arguments' text by the last name of each field's path.
uint64_t IndexBytesOfArgs(const Definition& definition, std::span<const std::string_view> args);

// Returns the estimate for a document that is already read.
uint64_t IndexBytesOfDocument(const Definition& definition, const Document& document);

}  // namespace norn::search
