#pragma once
// The forms of a document outside memory: in snapshots, in the log and in digests. kDocumentType loads the first.

#include <string_view>

#include "engine/families/json/document.h"

namespace norn::json {

// Writes it as valkey-json does. It must not change while `out` pauses.
void SaveDocument(const Document& document, ValueWriter& out);
// Emits commands that build it at `key`. A large array or object takes several.
void EmitDocument(const Document& document, std::string_view key, EmitCommand emit);
// Adds the digest that valkey-json computes.
void DigestDocument(const Document& document, DatasetDigest& digest);

}  // namespace norn::json
