#include "engine/search/index_cost.h"

#include <algorithm>
#include <string>
#include <vector>

#include "engine/base/hash.h"
#include "engine/search/text/analyzer.h"

namespace norn::search {
namespace {

constexpr uint64_t kBytesPerDistinctTerm = 200;
// For each occurrence of a word or tag, and for each number of an array.
constexpr uint64_t kBytesPerOccurrence = 32;
// The copies of a value: in the queued document, and in the index.
constexpr uint64_t kCopiesOfValue = 2;

// Adds up the cost of one document's values.
class CostSum {
 public:
  // `text_bytes` is about the length of all values together.
  CostSum(const Definition& definition, size_t text_bytes)
      : definition_(definition), seen_(2 * text_bytes + 1) {}

  uint64_t bytes() const { return bytes_; }

  void AddValue(const Field& field, std::string_view value) {
    bytes_ += kBytesPerOccurrence + kCopiesOfValue * value.size();
    if (field.type == FieldType::kTag) AddTags(field, value);
    if (!field.has_words()) return;
    const text::Analyzer& analyzer = *definition_.text.analyzer;
    for (text::Tokenizer tokenizer(analyzer, value); tokenizer.Next();) AddTerm(tokenizer.word());
  }

  // Distinct terms are counted by one bit for each hash, which misses at most an eighth of them.
  void AddTerm(std::string_view term) {
    bytes_ += kBytesPerOccurrence;
    auto bit = seen_[HashBytes(term, 0) % seen_.size()];
    if (!bit) bytes_ += kBytesPerDistinctTerm;
    bit = true;
  }

 private:
  void AddTags(const Field& field, std::string_view value) {
    for (size_t begin = 0; begin < value.size();) {
      const size_t end = field.separator
                             ? std::min(value.find(*field.separator, begin), value.size())
                             : value.size();
      AddTerm(value.substr(begin, end - begin));
      begin = end + 1;
    }
  }

  const Definition& definition_;
  std::vector<bool> seen_;
  uint64_t bytes_ = 0;
};

// Returns the last member name of a JSON path, or "" if the path has none.
std::string_view LastNameOf(std::string_view path) {
  constexpr std::string_view kSyntax = "$.[]*'\"?@()<>=!&|:,";
  while (true) {
    const size_t last = path.find_last_not_of(kSyntax);
    if (last == std::string_view::npos) return {};
    const size_t begin = path.find_last_of(kSyntax, last) + 1;  // 0 if there is none
    const std::string_view name = path.substr(begin, last + 1 - begin);
    if (name.find_first_not_of("-0123456789 ") != std::string_view::npos) return name;
    path = path.substr(0, begin);
  }
}

// Returns the position of the quote that ends the JSON string whose contents begin at `begin`.
size_t EndOfJsonString(std::string_view json, size_t begin) {
  size_t at = begin;
  while (at < json.size() && json[at] != '"') at += json[at] == '\\' ? 2 : 1;
  return std::min(at, json.size());
}

// Adds the scalars of a JSON text that lie within members called `name`, or all if `name` is empty.
// The text need not be valid.
void AddJsonValues(const Field& field, std::string_view name, std::string_view json, CostSum& sum) {
  int64_t depth = 0;
  constexpr int64_t kOutside = INT64_MIN;
  int64_t member_depth = kOutside;  // of the member called `name` that is being read
  for (size_t at = 0; at < json.size(); ++at) {
    const bool counts = name.empty() || member_depth != kOutside;
    const char next = json[at];
    if (next == '"') {
      const size_t end = EndOfJsonString(json, at + 1);
      const std::string_view text = json.substr(at + 1, end - at - 1);
      const size_t behind = json.find_first_not_of(" \t\r\n", end + 1);
      const bool is_name = behind != std::string_view::npos && json[behind] == ':';
      if (is_name && !counts && text == name) member_depth = depth;
      if (!is_name && counts) sum.AddValue(field, text);
      at = end;
    } else if (next == '{' || next == '[') {
      ++depth;
    } else if (next == ',' || next == '}' || next == ']') {
      if (member_depth == depth) member_depth = kOutside;
      if (next != ',') --depth;
      if (counts && field.type == FieldType::kNumeric) sum.AddValue(field, {});
    }
  }
}

bool IsJsonValue(std::string_view arg) {
  const size_t first = arg.find_first_not_of(" \t\r\n");
  return first != std::string_view::npos &&
         std::string_view("{[\"").find(arg[first]) != std::string_view::npos;
}

void AddJsonArgs(const Field& field, std::span<const std::string_view> args, CostSum& sum) {
  std::string_view name = LastNameOf(field.identifier);
  // A command whose path names the member writes nothing but values of the field.
  const auto names_member = [name](std::string_view arg) {
    return !IsJsonValue(arg) && LastNameOf(arg) == name;
  };
  if (args.size() > 2 && std::ranges::any_of(args.subspan(2), names_member)) name = {};
  for (const std::string_view arg : args) {
    if (IsJsonValue(arg)) AddJsonValues(field, name, arg, sum);
  }
}

}  // namespace

uint64_t IndexBytesOfArgs(const Definition& definition, std::span<const std::string_view> args) {
  size_t text_bytes = 0;
  for (const std::string_view arg : args) text_bytes += arg.size();
  CostSum sum(definition, text_bytes);
  for (const Field& field : definition.fields) {
    if (definition.json) AddJsonArgs(field, args, sum);
    for (size_t at = 1; !definition.json && at < args.size(); ++at) {
      if (args[at - 1] == field.identifier) sum.AddValue(field, args[at]);
    }
  }
  return sum.bytes();
}

uint64_t IndexBytesOfDocument(const Definition& definition, const Document& document) {
  CostSum sum(definition, document.Bytes());
  for (size_t at = 0; at < document.fields.size(); ++at) {
    for (const std::string& tag : document.fields[at].tags) sum.AddTerm(tag);
    for (const std::string& text : document.fields[at].texts)
      sum.AddValue(definition.fields[at], text);
  }
  return sum.bytes() + document.Bytes();
}

}  // namespace norn::search
