#include "engine/families/json/path_value.h"

#include "engine/families/json/json_access.h"
#include "engine/families/json/printer.h"

namespace norn::json {

const Document* DocumentOf(const Entry& entry) {
  return static_cast<const Document*>(FindObjectOf(entry, kDocumentType));
}

bool IsValidPath(std::string_view path) { return ParsePath(path).error.empty(); }

std::vector<Value> ValuesAt(const Document& document, std::string_view path) {
  Found found;
  if (!FindValues(document, path, PathRules::kValkey, &found, nullptr).empty()) return {};
  return std::move(found.values);
}

std::string TextOf(const Document& document, Value value) {
  std::string text;
  Print(value, document.keys(), {}, &text);
  return text;
}

}  // namespace norn::json
