#pragma once
// What other families may see of JSON documents: the values at a path.

#include <string>
#include <string_view>
#include <vector>

#include "engine/families/json/document.h"
#include "engine/keyspace/entry.h"

namespace norn::json {

// Returns null if the entry holds something else.
const Document* DocumentOf(const Entry& entry);

bool IsValidPath(std::string_view path);
// Returns no value where the path is wrong or leads nowhere. The values die with the next change of the document.
std::vector<Value> ValuesAt(const Document& document, std::string_view path);

// Prints the value as the shortest JSON text.
std::string TextOf(const Document& document, Value value);

}  // namespace norn::json
