#pragma once
// A JSON text that a tool reads, with lookups by path. It is built on RapidJSON's reader, because GCC 16 and clang 22 refuse the
// document.h of Debian's RapidJSON.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace norn::scenarios {

// A path is "/NAME" or "/INDEX" for each level, as in "/faults/0/name". The path of the whole value is "".
class JsonInput {
 public:
  // Nullopt: the text is not one JSON value. Its strings need not be UTF-8.
  static std::optional<JsonInput> Parse(std::string_view text);

  bool Has(std::string_view path) const { return Find(path) != nullptr; }
  bool IsFalse(std::string_view path) const;
  // These return nullopt if the value is missing, or of another type.
  std::optional<std::string> String(std::string_view path) const;
  std::optional<std::string> NumberAsWritten(std::string_view path) const;
  std::optional<size_t> ArraySize(std::string_view path) const;

 private:
  enum class Type : uint8_t { kNull, kFalse, kTrue, kNumber, kString, kArray, kObject };
  struct Node {
    Type type = Type::kNull;
    std::string text = {};
    std::map<std::string, size_t, std::less<>> children = {};  // places in nodes_, by name or index
  };
  class Builder;

  const Node* Find(std::string_view path) const;
  const Node* Find(std::string_view path, Type type) const;

  std::vector<Node> nodes_;  // the whole value first
};

}  // namespace norn::scenarios
