#pragma once
// Document: what an index keeps of one key.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/definition.h"

namespace norn::search {

struct FieldValues {
  bool present = false;
  std::vector<double> numbers;     // NUMERIC; GEO: latitude and longitude of each point
  std::vector<std::string> tags;   // TAG
  std::vector<std::string> texts;  // TEXT
  std::string bytes;  // VECTOR: the stored form of each; SORTABLE TAG and TEXT: what it sorts by
};

struct Document {
  static constexpr int64_t kNeverExpires = INT64_MAX;
  // Of all TEXT fields together.
  static constexpr size_t kTextBytesMax = 64 << 20;
  // Of the vectors of one field.
  static constexpr size_t kVectorBytesMax = 64 << 20;

  std::vector<FieldValues> fields;  // in the order of the definition
  int64_t deadline_ms = kNeverExpires;
  int64_t review_ms = kNeverExpires;  // when a field of its hash expires that it depends on
  std::optional<double> score = {};   // finite and not negative
  std::optional<text::Language> language = {};

  // Returns a hash of the fields, by which a reader tells whether the index has their current values.
  uint64_t Fingerprint() const;
  // Of its values.
  size_t Bytes() const;
};

// Adds a hash's value, or a JSON string. Returns false if it is no value of the field's type.
bool AddText(const Field& field, std::string_view text, FieldValues* values);

}  // namespace norn::search
