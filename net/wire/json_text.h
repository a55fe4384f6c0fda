#pragma once
// Writes JSON with RapidJSON:  JsonObject({{"seed", 7}, {"zones", JsonArray(zones)}}).text()
//
// The result may stand inside a <script> of an HTML page: it never holds <, > or &. In a string, each byte of invalid UTF-8 or of a control
// character but the newline becomes the four characters \xNN. The only whitespace is a line break between the objects or arrays of an array.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace norn::net {

class JsonText;
// In the order of the output. The keys are not copied.
using JsonMembers = std::vector<std::pair<std::string_view, JsonText>>;

// One serialized value. Null, booleans, integers and strings convert to it; a double needs JsonFixed.
class JsonText {
 public:
  JsonText(std::nullptr_t);
  JsonText(std::string_view text);
  JsonText(const std::string& text) : JsonText(std::string_view(text)) {}
  JsonText(const char* text) : JsonText(std::string_view(text)) {}
  template <std::integral T>
  JsonText(T value) {
    using Wide = std::conditional_t<std::is_signed_v<T>, int64_t, uint64_t>;
    Write(static_cast<std::conditional_t<std::is_same_v<T, bool>, bool, Wide>>(value));
  }

  const std::string& text() const { return text_; }

 private:
  friend JsonText JsonFixed(double value, int decimals);
  friend JsonText JsonArray(const std::vector<JsonText>& elements);
  friend JsonText JsonObject(const JsonMembers& members);

  JsonText() = default;
  void Write(bool value);
  void Write(int64_t value);
  void Write(uint64_t value);

  std::string text_;
};

// A number with exactly that many decimals.
JsonText JsonFixed(double value, int decimals);
JsonText JsonObject(const JsonMembers& members);
JsonText JsonArray(const std::vector<JsonText>& elements);

template <typename Range, typename ToJson = std::identity>
JsonText JsonArray(const Range& range, ToJson to_json = {}) {
  std::vector<JsonText> elements;
  for (const auto& element : range) elements.emplace_back(std::invoke(to_json, element));
  return JsonArray(elements);
}

// Text inside HTML, outside of tags. A page may be printed to a terminal, so control characters other than newline and tab become '?'.
std::string HtmlText(std::string_view text);

}  // namespace norn::net
