#include "scenarios/tools/explain/entry/json_fields.h"

#include <cstdint>

#include "engine/base/plain_text.h"

namespace norn::scenarios {
namespace {

class Reader {
 public:
  explicit Reader(std::string_view text) : rest_(text) {}

  char Next() const { return rest_.empty() ? '\0' : rest_[0]; }
  void Skip() { rest_.remove_prefix(rest_.empty() ? 0 : 1); }
  void SkipBlanks() {
    while (Next() == ' ' || Next() == '\t' || Next() == '\n' || Next() == '\r') Skip();
  }

  // From its opening quote.
  std::string String() {
    std::string text;
    for (Skip(); Next() != '"' && !rest_.empty(); Skip()) {
      if (Next() != '\\') {
        text += Next();
        continue;
      }
      Skip();
      Escape(text);
    }
    Skip();
    return text;
  }

  // A number, a word, or something with an inside, which is passed over.
  std::string Other() {
    std::string text;
    int depth = 0;
    while (!rest_.empty() && (depth > 0 || (Next() != ',' && Next() != '}'))) {
      if (Next() == '"') {
        String();
        continue;
      }
      depth += Next() == '{' || Next() == '[' ? 1 : Next() == '}' || Next() == ']' ? -1 : 0;
      text += Next();
      Skip();
    }
    return text;
  }

 private:
  uint32_t Hex4() {
    uint32_t value = 0;
    for (int i = 0; i < 4; ++i) {
      Skip();
      const char c = Next();
      value = value << 4 | static_cast<uint32_t>(c <= '9' ? c - '0' : (c | 0x20) - 'a' + 10) % 16;
    }
    return value;
  }

  void Escape(std::string& text) {
    constexpr std::string_view kNames = "nrtbf", kBytes = "\n\r\t\b\f";
    if (const size_t known = kNames.find(Next()); known != std::string_view::npos) {
      text += kBytes[known];
    } else if (Next() != 'u') {
      text += Next();
    } else {
      uint32_t point = Hex4();
      if (point >= 0xd800 && point < 0xdc00 && rest_.substr(1, 2) == "\\u") {
        Skip();
        Skip();
        point = 0x10000 + ((point - 0xd800) << 10) + (Hex4() - 0xdc00) % 0x400;
      }
      AppendUtf8(point, text);
    }
  }

  std::string_view rest_;
};

}  // namespace

JsonFields::JsonFields(std::string_view text) {
  Reader reader(text);
  reader.SkipBlanks();
  if (reader.Next() != '{') return;
  do {
    reader.Skip();
    reader.SkipBlanks();
    if (reader.Next() != '"') return;
    std::string name = reader.String();
    reader.SkipBlanks();
    if (reader.Next() != ':') return;
    reader.Skip();
    reader.SkipBlanks();
    fields_.emplace_back(std::move(name), reader.Next() == '"' ? reader.String() : reader.Other());
    reader.SkipBlanks();
  } while (reader.Next() == ',');
}

std::optional<std::string> JsonFields::Find(std::string_view name) const {
  for (const auto& [known, value] : fields_) {
    if (known == name) return value;
  }
  return std::nullopt;
}

}  // namespace norn::scenarios
