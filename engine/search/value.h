#pragma once
// Value: what expressions compute and rows of results hold.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace norn::search {

struct Value {
  // kAbsent: the document has no such field. Replies leave it out, while kNull is replied.
  enum class Kind : uint8_t { kAbsent, kNull, kNumber, kText, kList };

  static Value Null() { return {.kind = Kind::kNull}; }
  // `written` is how a document spells the number; replies keep that.
  static Value Number(double number, std::string written = {}) {
    return {.kind = Kind::kNumber, .number = number, .text = std::move(written)};
  }
  static Value Text(std::string text) { return {.kind = Kind::kText, .text = std::move(text)}; }
  static Value List(std::vector<Value> list) {
    return {.kind = Kind::kList, .list = std::move(list)};
  }

  bool is_nil() const { return kind <= Kind::kNull; }
  bool is_text() const { return kind == Kind::kText; }
  bool IsTrue() const;
  // Converts text that spells a number; empty text is 0.
  std::optional<double> ToNumber() const;
  // Prints a number with 12 digits, or with all if it is an integer. Returns "" for nil and lists.
  std::string ToText() const;
  size_t UsedBytes() const { return sizeof(Value) + HeldBytes(); }
  // What it has outside of itself.
  size_t HeldBytes() const { return text.size() + (list.empty() ? 0 : ListBytes()); }
  size_t ListBytes() const;

  Kind kind = Kind::kAbsent;
  bool is_map = false;  // a list of names and values in turn, as replies show it
  double number = 0;
  std::string text = {};
  std::vector<Value> list = {};
};

using NamedValues = std::vector<std::pair<std::string, Value>>;

// Orders all values: numbers (NaN last), texts, lists, nil. Returns a negative number, 0 or a positive one.
int Compare(const Value& a, const Value& b);
// The same for a sort in either direction, where nil always comes last.
int CompareForSort(const Value& a, const Value& b, bool descending);

struct ValueLess {
  bool operator()(const Value& a, const Value& b) const { return Compare(a, b) < 0; }
};

}  // namespace norn::search
