#pragma once
// TagIndex: the tags of one field. Each distinct text has an id while a document has it, and a NumberIndex holds the ids.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/number_index.h"

namespace norn::search {

struct TagPattern {
  enum class Kind : uint8_t { kExact, kPrefix, kSuffix, kInfix, kWildcard };
  Kind kind = Kind::kExact;
  std::string text = {};
};

class TagIndex {
 public:
  void Set(DocId doc, std::span<const std::string> tags);

  const NumberIndex& ids() const { return ids_; }
  // Returns null if the document has no tag.
  const std::string* FirstOf(DocId doc) const;
  uint32_t id_limit() const { return by_id_.limit(); }
  // Appends the ids of the tags that match.
  void Find(const TagPattern& pattern, std::vector<uint32_t>* ids, Pace& pace) const;
  // Returns the distinct tags in ascending order.
  std::vector<std::string> All(Pace& pace) const;

  size_t UsedBytes() const { return ids_.UsedBytes() + by_id_.UsedBytes() + text_bytes_; }
  // As NumberIndex::Move.
  bool Move(uint32_t number, Mover& mover);

 private:
  struct Tag {
    uint32_t id;
    uint32_t uses;
  };
  using Tags = std::map<std::string, Tag, std::less<>>;

  uint32_t Acquire(const std::string& text);
  void Release(uint32_t id);

  Tags tags_;
  SparseArray<Tags::iterator> by_id_;
  NumberIndex ids_;
  size_t text_bytes_ = 0;
};

}  // namespace norn::search
