#pragma once
// Values that are found by any text that begins with their prefix, in a time that depends on the number of distinct prefix lengths
// and not on the number of prefixes.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "absl/hash/hash.h"
#include "absl/strings/string_view.h"
#include "engine/base/check.h"
#include "engine/base/glob.h"
#include "engine/base/pattern_slot.h"

namespace norn {

// Debian's Abseil has its own string_view, so its default hash accepts no std::string_view.
struct NameHash {
  using is_transparent = void;
  size_t operator()(std::string_view name) const {
    return absl::HashOf(absl::string_view(name.data(), name.size()));
  }
};

// Each prefix has a row of values with distinct keys.
template <typename Key, typename Value>
class PrefixIndex {
 public:
  // Returns the value, which is made if it is missing.
  Value& Add(std::string_view prefix, const Key& key) {
    const auto [row, is_new] = rows_.try_emplace(prefix);
    if (is_new) ++lengths_[prefix.size()];
    return row->second[key];
  }

  // Requires: it was added.
  void Remove(std::string_view prefix, const Key& key) {
    const auto row = rows_.find(prefix);
    CHECK(row != rows_.end() && row->second.erase(key) == 1);
    if (!row->second.empty()) return;
    const auto length = lengths_.find(prefix.size());
    rows_.erase(row);
    if (rows_.size() < rows_.capacity() / kSparseFactor) rows_.rehash(0);
    if (--length->second == 0) lengths_.erase(length);
  }

  bool empty() const { return rows_.empty(); }

  // Calls visit(prefix, key, value) for each prefix of `text`: shorter prefixes first, then by key. `visit` must not change the index.
  template <typename Visit>
  void ForEachPrefixOf(std::string_view text, Visit visit) const {
    for (const auto& [length, count] : lengths_) {
      if (length > text.size()) return;
      const auto row = rows_.find(text.substr(0, length));
      if (row == rows_.end()) continue;
      for (const auto& [key, value] : row->second) visit(std::string_view(row->first), key, value);
    }
  }

 private:
  using Row = std::map<Key, Value>;
  // The table shrinks when it has this many times more slots than prefixes.
  static constexpr size_t kSparseFactor = 16;

  absl::flat_hash_map<std::string, Row, NameHash, std::equal_to<>> rows_;  // never iterated
  absl::btree_map<size_t, size_t> lengths_;  // how many prefixes have each
};

// Glob patterns by the literal text that they begin with. A pattern and its value must stay in place until Remove.
template <typename Value>
class PatternIndex {
 public:
  void Add(std::string_view pattern, const Value& value) {
    index_.Add(LiteralPrefix(pattern), pattern) = &value;
  }
  void Remove(std::string_view pattern) { index_.Remove(LiteralPrefix(pattern), pattern); }

  // Calls visit(pattern, value) for each pattern that matches `text`.
  template <typename Visit>
  void ForEachMatch(std::string_view text, Visit visit) const {
    index_.ForEachPrefixOf(text,
                           [&](std::string_view, std::string_view pattern, const Value* value) {
                             if (GlobMatch(pattern, text)) visit(pattern, *value);
                           });
  }

 private:
  static std::string_view LiteralPrefix(std::string_view pattern) {
    constexpr size_t kPrefixBytesMax = 128;  // bounds the number of lengths
    return LiteralPrefixOf(pattern).substr(0, kPrefixBytesMax);
  }

  PrefixIndex<std::string_view, const Value*> index_;
};

}  // namespace norn
