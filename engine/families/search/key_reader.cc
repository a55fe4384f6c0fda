#include "engine/families/search/key_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/search/args.h"
#include "engine/search/letters.h"

namespace norn::search {
namespace {

bool AddJsonScalar(const Field& field, json::Value value, FieldValues* values) {
  if (value.kind() == json::Kind::kNull) return true;
  if (field.type == FieldType::kNumeric) {
    if (!value.IsNumber()) return false;
    values->present = true;
    values->numbers.push_back(value.Double());
    return true;
  }
  if (value.kind() == json::Kind::kString) return AddText(field, value.String(), values);
  if (field.type != FieldType::kTag || value.IsContainer()) return false;
  if (value.IsBool())
    return AddText(field, value.kind() == json::Kind::kTrue ? "true" : "false", values);
  json::NumberScratch scratch;
  return AddText(field, value.NumberText(scratch), values);
}

// Both return false unless they have read up to `count_max` numbers, and nothing else.
bool ReadJsonNumbers(json::Value array, size_t count_max, std::vector<double>* numbers) {
  for (json::Items items(array); items.Next();) {
    if (!items.value().IsNumber() || numbers->size() == count_max) return false;
    numbers->push_back(items.value().Double());
  }
  return true;
}

// Valkey: a vector may be the text of an array.
bool ReadSpelledNumbers(std::string_view text, size_t count_max, std::vector<double>* numbers) {
  text = Trimmed(text);
  if (!text.starts_with('[') || !text.ends_with(']')) return false;
  for (size_t begin = 1; begin < text.size();) {
    const size_t end = std::min(text.find(',', begin), text.size() - 1);
    const std::optional<double> number = ParseDouble(Trimmed(text.substr(begin, end - begin)));
    if (!number || numbers->size() == count_max) return false;
    numbers->push_back(*number);
    begin = end + 1;
  }
  return true;
}

bool AddJsonVector(const Field& field, json::Value value, FieldValues* values) {
  if (value.kind() == json::Kind::kNull) return true;
  const size_t dimensions = field.vector.dimensions;
  std::vector<double> numbers;
  numbers.reserve(dimensions);
  const bool is_read =
      value.kind() == json::Kind::kString
          ? ReadSpelledNumbers(value.String(), dimensions, &numbers)
          : value.kind() == json::Kind::kArray && ReadJsonNumbers(value, dimensions, &numbers);
  const std::optional<std::string> stored =
      is_read ? field.vector.space().FromNumbers(numbers) : std::nullopt;
  if (!stored) return false;
  values->present = true;
  values->bytes += *stored;
  return values->bytes.size() <= Document::kVectorBytesMax;
}

bool HasLiveField(const HashReader& hash) {
  bool has_field = hash.HasFieldWithoutTtl();
  for (uint64_t cursor = 0; !has_field;) {
    cursor = hash.Scan(cursor, 1, [&](const HashField&) { has_field = true; });
    if (cursor == 0) break;
  }
  return has_field;
}

absl::Status WrongValue(const Field& field) {
  std::string expected(kFieldTypeNames[static_cast<size_t>(field.type)]);
  if (field.type == FieldType::kVector) {
    expected += fmt::format(" of {} finite {} elements", field.vector.dimensions,
                            kElementNames[static_cast<size_t>(field.vector.element)]);
  }
  return absl::InvalidArgumentError(
      fmt::format("Field {} is not a valid {}", Quoted(field.name), expected));
}

}  // namespace

KeyReader::KeyReader(const Definition& definition, const Entry& entry, int64_t expired_up_to_ms)
    : definition_(definition), entry_(entry) {
  if (definition.json) {
    json_ = json::DocumentOf(entry);
  } else if (entry.type() == ValueType::kHash) {
    hash_.emplace(entry, expired_up_to_ms);
  }
}

bool KeyReader::IsMember() const {
  if (json_ == nullptr && !hash_) return false;
  if (has_field_deadlines() && !HasLiveField(*hash_)) return false;
  if (!definition_.filter) return true;
  std::vector<Value> row;
  for (const std::string& name : definition_.filter_properties) {
    Source source{.name = {}, .identifier = name};
    if (const std::optional<size_t> field = definition_.FindField(name)) {
      source.identifier = definition_.fields[*field].identifier;
      source.numeric = definition_.fields[*field].type == FieldType::kNumeric;
    }
    row.push_back(name == "__key" ? Value::Text(std::string(entry_.key())) : Load(source, false));
  }
  return definition_.filter->Evaluate(row).IsTrue();
}

bool KeyReader::ReadHashField(const Field& field, FieldValues* values) const {
  const std::optional<HashField> found = hash_->Find(field.identifier);
  PackedScratch scratch;
  return !found || AddText(field, found->value.View(scratch), values);
}

bool KeyReader::ReadJsonField(const Field& field, FieldValues* values) const {
  for (const json::Value value : json::ValuesAt(*json_, field.identifier)) {
    if (field.type == FieldType::kVector) {
      if (!AddJsonVector(field, value, values)) return false;
    } else if (value.kind() != json::Kind::kArray) {
      if (!AddJsonScalar(field, value, values)) return false;
    } else {
      for (json::Items items(value); items.Next();) {
        if (!AddJsonScalar(field, items.value(), values)) return false;
      }
    }
  }
  return true;
}

absl::StatusOr<Document> KeyReader::Read() const {
  Document document;
  if (entry_.has_deadline()) document.deadline_ms = entry_.deadline_ms();
  document.fields.resize(definition_.fields.size());
  size_t text_bytes = 0;
  for (size_t i = 0; i < document.fields.size(); ++i) {
    const Field& field = definition_.fields[i];
    if (!ReadField(field, &document.fields[i])) return WrongValue(field);
    for (const std::string& text : document.fields[i].texts) text_bytes += 1 + text.size();
    if (text_bytes > Document::kTextBytesMax) {
      return absl::InvalidArgumentError(
          fmt::format("The TEXT fields have more than {} MB", Document::kTextBytesMax >> 20));
    }
  }
  document.review_ms = NextReviewMs();
  document.score = ReadScore();
  document.language = ReadLanguage();
  return document;
}

int64_t KeyReader::NextReviewMs() const {
  int64_t review_ms = Document::kNeverExpires;
  if (!has_field_deadlines()) return review_ms;
  bool has_field = false;
  const auto deadline_of = [](const HashField& field) {
    return field.deadline_ms == kNoDeadline ? Document::kNeverExpires : field.deadline_ms;
  };
  const auto add = [&](std::string_view name) {
    const std::optional<HashField> found = hash_->Find(name);
    if (found) review_ms = std::min(review_ms, deadline_of(*found));
    has_field |= found.has_value();
  };
  for (const Field& field : definition_.fields) add(field.identifier);
  for (const std::string& name : definition_.filter_properties) add(name);
  add(definition_.score_field);
  add(definition_.language_field);
  if (has_field || hash_->HasFieldWithoutTtl()) return review_ms;
  // The key ends with its last field.
  int64_t last_ms = INT64_MIN;
  hash_->ForEach([&](const HashField& field) { last_ms = std::max(last_ms, deadline_of(field)); });
  return last_ms;
}

std::optional<double> KeyReader::ReadScore() const {
  if (definition_.score_field.empty()) return std::nullopt;
  const Value value =
      Load({.name = {}, .identifier = definition_.score_field, .numeric = true}, false);
  if (value.kind != Value::Kind::kNumber || std::isinf(value.number)) return std::nullopt;
  return value.number > 0 ? value.number : 0;
}

std::optional<text::Language> KeyReader::ReadLanguage() const {
  if (definition_.language_field.empty()) return std::nullopt;
  return text::FindLanguage(
      Load({.name = {}, .identifier = definition_.language_field}, false).text);
}

Value KeyReader::Load(const Source& source, bool all_values, Pace* pace) const {
  if (hash_) {
    const std::optional<HashField> found = hash_->Find(source.identifier);
    if (!found) return {};
    std::string text = found->value.ToString();
    const std::optional<double> number = source.numeric ? ParseDouble(text) : std::nullopt;
    return number ? Value::Number(*number, std::move(text)) : Value::Text(std::move(text));
  }
  const std::vector<json::Value> values = json::ValuesAt(*json_, source.identifier);
  if (values.empty()) return {};
  if (all_values) {
    std::string text;
    Pace unlimited;
    Claim claim(pace != nullptr ? *pace : unlimited);
    for (const json::Value value : values) {
      if (!claim.Set(text.size())) break;
      text += (text.empty() ? "[" : ",") + json::TextOf(*json_, value);
    }
    return Value::Text(text + "]");
  }
  const json::Value first = values[0];
  if (first.kind() == json::Kind::kNull) return Value::Null();
  if (first.kind() == json::Kind::kString) return Value::Text(std::string(first.String()));
  std::string text = json::TextOf(*json_, first);
  return first.IsNumber() ? Value::Number(first.Double(), std::move(text))
                          : Value::Text(std::move(text));
}

void KeyReader::LoadAll(bool all_values, NamedValues* out) const {
  if (!hash_) {
    out->emplace_back("$", Load({.name = {}, .identifier = "$"}, all_values));
    return;
  }
  hash_->ForEach([&](const HashField& field) {
    out->emplace_back(field.name.ToString(), Value::Text(field.value.ToString()));
  });
}

}  // namespace norn::search
