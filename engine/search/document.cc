#include "engine/search/document.h"

#include <algorithm>
#include <bit>

#include "engine/base/hash.h"
#include "engine/base/number.h"
#include "engine/search/letters.h"
#include "engine/search/point.h"
#include "engine/search/text/unicode.h"

namespace norn::search {
namespace {

void AddTags(const Field& field, std::string_view text, FieldValues* values) {
  for (size_t begin = 0; begin <= text.size();) {
    const size_t end =
        field.separator ? std::min(text.find(*field.separator, begin), text.size()) : text.size();
    const std::string_view tag = Trimmed(text.substr(begin, end - begin));
    if (!tag.empty() || field.index_empty) {
      values->tags.push_back(field.case_sensitive ? std::string(tag) : text::Folded(tag));
    }
    begin = end + 1;
  }
}

}  // namespace

uint64_t Document::Fingerprint() const {
  uint64_t hash = std::bit_cast<uint64_t>(score.value_or(-1));
  if (language) hash ^= 1 + static_cast<uint64_t>(*language);
  for (const FieldValues& values : fields) {
    hash = HashBytes(values.bytes, hash + (values.present ? 1 : 0));
    if (!values.numbers.empty()) {
      hash = HashBytes({reinterpret_cast<const char*>(values.numbers.data()),
                        values.numbers.size() * sizeof(double)},
                       hash);
    }
    for (const std::string& tag : values.tags) hash = HashBytes(tag, hash);
    for (const std::string& text : values.texts) hash = HashBytes(text, hash);
  }
  return hash;
}

size_t Document::Bytes() const {
  size_t bytes = 0;
  for (const FieldValues& values : fields) {
    bytes += values.bytes.size() + values.numbers.size() * sizeof(double);
    for (const std::string& tag : values.tags) bytes += sizeof(tag) + tag.size();
    for (const std::string& text : values.texts) bytes += sizeof(text) + text.size();
  }
  return bytes;
}

bool AddText(const Field& field, std::string_view text, FieldValues* values) {
  const bool first = !values->present;
  values->present = true;
  if (field.type == FieldType::kNumeric) {
    const std::optional<double> number = ParseDouble(text);
    if (number) values->numbers.push_back(*number);
    return number.has_value();
  }
  if (field.type == FieldType::kGeo) {
    const std::optional<Point> point = ParsePoint(text);
    if (point) values->numbers.insert(values->numbers.end(), {point->latitude, point->longitude});
    return point.has_value();
  }
  if (field.type == FieldType::kVector) {
    values->bytes = field.vector.space().FromBlob(text).value_or("");
    return !values->bytes.empty();
  }
  if (field.type == FieldType::kTag) AddTags(field, text, values);
  if (field.has_words()) values->texts.emplace_back(text);
  if (field.sortable && first) {
    values->bytes =
        field.unnormalized || field.case_sensitive ? std::string(text) : text::Folded(text);
  }
  return true;
}

}  // namespace norn::search
