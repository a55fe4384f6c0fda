#pragma once
// KeyReader: a hash or a JSON document as an index sees it. Lives under the token of the key's shard, and changes nothing.

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/families/hashes/hash_value.h"
#include "engine/families/json/path_value.h"
#include "engine/search/document.h"
#include "engine/search/request.h"

namespace norn::search {

// Tells by the type alone whether an index could have the key, so a cold value need not be read.
inline bool MayBeDocument(const Entry& entry) {
  return entry.type() == ValueType::kHash || entry.type() == ValueType::kNamed;
}

class KeyReader {
 public:
  // A hash's fields with a deadline up to `expired_up_to_ms` are not there.
  KeyReader(const Definition& definition, const Entry& entry, int64_t expired_up_to_ms);

  // Whether the key has the index's type and passes its FILTER. The other calls require that.
  bool IsMember() const;
  // Whether its values can change without a write.
  bool has_field_deadlines() const { return hash_ && hash_->has_deadlines(); }

  // InvalidArgument: a field has a value of the wrong kind, which keeps the key out of the index.
  absl::StatusOr<Document> Read() const;
  // Returns what its LANGUAGE_FIELD says, if that is a known language.
  std::optional<text::Language> ReadLanguage() const;
  // Adds the values of one field. Returns false if one is of the wrong kind.
  bool ReadField(const Field& field, FieldValues* values) const {
    return hash_ ? ReadHashField(field, values) : ReadJsonField(field, values);
  }

  // Loads a source of kind kDocument. Of a JSON path it takes the first value, or with `all_values` all of them as an array's text.
  // A path can name one value many times: the text is cut short if `pace` refuses its bytes, which do not stay taken.
  Value Load(const Source& source, bool all_values, Pace* pace = nullptr) const;
  // Appends every field of a hash, or the whole JSON document as "$".
  void LoadAll(bool all_values, NamedValues* out) const;

 private:
  int64_t NextReviewMs() const;
  std::optional<double> ReadScore() const;
  bool ReadHashField(const Field& field, FieldValues* values) const;
  bool ReadJsonField(const Field& field, FieldValues* values) const;

  const Definition& definition_;
  const Entry& entry_;
  std::optional<HashReader> hash_;
  const json::Document* json_ = nullptr;
};

}  // namespace norn::search
