#include "net/wire/json_text.h"

#include <fmt/format.h>

// RapidJSON adds to the null pointer of an empty stack, which the sanitizer takes for an overflow.
#ifdef __clang__
#pragma clang attribute push(__attribute__((no_sanitize("pointer-overflow"))), apply_to = function)
#endif
#include <rapidjson/writer.h>

#include "engine/base/one_line.h"
#include "engine/base/plain_text.h"
#ifdef __clang__
#pragma clang attribute pop
#endif

namespace norn::net {
namespace {

// A rapidjson::Writer that appends to a string.
class JsonWriter {
 public:
  using Ch = char;

  explicit JsonWriter(std::string& out) : out_(out), writer_(*this) {}

  auto* operator->() { return &writer_; }

  // The writer's output stream. JSON has these three characters only inside strings.
  void Put(char c) {
    if (c == '<' || c == '>' || c == '&') {
      out_ += fmt::format("\\u{:04x}", static_cast<uint8_t>(c));
    } else {
      out_ += c;
    }
  }
  void Flush() {}

  void String(std::string_view text) {
    std::string shown;
    while (!text.empty()) {
      const size_t bytes = Utf8CharacterBytes(text);
      const bool is_kept = text[0] == '\n' || (bytes > 0 && LeadingControlBytes(text) == 0);
      if (is_kept) shown += text.substr(0, bytes);
      if (!is_kept) shown += fmt::format("\\x{:02x}", static_cast<uint8_t>(text[0]));
      text.remove_prefix(is_kept ? bytes : 1);
    }
    writer_.String(shown.data(), static_cast<rapidjson::SizeType>(shown.size()));
  }

  // The type only tells the writer that this is not a key.
  void Raw(std::string_view json) {
    writer_.RawValue(json.data(), json.size(), rapidjson::kObjectType);
  }

 private:
  // A type of its own, so that the linker cannot take the stack's code from a file without the pragma above.
  struct Allocator : rapidjson::CrtAllocator {};

  std::string& out_;
  rapidjson::Writer<JsonWriter, rapidjson::UTF8<>, rapidjson::UTF8<>, Allocator> writer_;
};

}  // namespace

JsonText::JsonText(std::nullptr_t) {
  JsonWriter { text_ } -> Null();
}
JsonText::JsonText(std::string_view text) { JsonWriter{text_}.String(text); }
void JsonText::Write(bool value) {
  JsonWriter { text_ } -> Bool(value);
}
void JsonText::Write(int64_t value) {
  JsonWriter { text_ } -> Int64(value);
}
void JsonText::Write(uint64_t value) {
  JsonWriter { text_ } -> Uint64(value);
}

// RapidJSON's Double would truncate, and drop trailing zeros.
JsonText JsonFixed(double value, int decimals) {
  JsonText json;
  json.text_ = fmt::format("{:.{}f}", value, decimals);
  return json;
}

JsonText JsonObject(const JsonMembers& members) {
  JsonText json;
  JsonWriter writer(json.text_);
  writer->StartObject();
  for (const auto& [key, value] : members) {
    writer.String(key);
    writer.Raw(value.text());
  }
  writer->EndObject();
  return json;
}

JsonText JsonArray(const std::vector<JsonText>& elements) {
  JsonText json;
  JsonWriter writer(json.text_);
  writer->StartArray();
  for (const JsonText& element : elements) {
    const std::string& text = element.text();
    const bool new_line = &element != &elements[0] && (text[0] == '{' || text[0] == '[');
    writer.Raw(new_line ? "\n" + text : text);
  }
  writer->EndArray();
  return json;
}

std::string HtmlText(std::string_view text) {
  std::string html;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    const size_t control_bytes = c == '\n' || c == '\t' ? 0 : LeadingControlBytes(text.substr(at));
    if (control_bytes > 0) {
      html += '?';
      at += control_bytes - 1;
      continue;
    }
    switch (c) {
      case '<':
        html += "&lt;";
        break;
      case '>':
        html += "&gt;";
        break;
      case '&':
        html += "&amp;";
        break;
      case '"':
        html += "&quot;";
        break;
      default:
        html += c;
    }
  }
  return html;
}

}  // namespace norn::net
