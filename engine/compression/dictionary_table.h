#pragma once
// A node's dictionaries. Active ones compress new values. When there are too many, the least chosen one retires: only its decoder stays,
// for as long as values need it. Not thread-safe, but a DictionarySet is immutable.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "engine/compression/substring_filter.h"
#include "engine/compression/value_codec.h"

namespace norn::compression {

// Below this match, two texts are taken for unrelated.
inline constexpr int kRelatedPercentMin = 12;

struct Dictionary {
  std::unique_ptr<ZstdDictionary> zstd;
  SubstringFilter filter;  // of its content
};

using DictionarySet = std::vector<std::shared_ptr<const Dictionary>>;  // oldest first

struct DictionaryMatch {
  const ZstdDictionary* dictionary = nullptr;  // null: none is related
  int percent = 0;
};

DictionaryMatch BestMatch(const DictionarySet& set, const SubstringProbes& probes);

class DictionaryTable {
 public:
  const std::shared_ptr<const DictionarySet>& active() const { return set_; }
  size_t size() const { return active_.size() + retired_.size(); }
  size_t UsedBytes() const;

  void NoteChosen(const ZstdDictionary* dictionary, size_t bytes);
  // A node that loads the values must do with the active ones, so few more may be retired.
  bool HasRoom(size_t active_max) const {
    return size() < active_max + std::max<size_t>(active_max, 14);
  }
  // Requires HasRoom.
  void Adopt(std::shared_ptr<const Dictionary> dictionary, size_t active_max);
  // Frees those that no value needs, unless they were chosen since the last call.
  void FreeUnused();
  void RetireAll();

 private:
  struct Active {
    std::shared_ptr<const Dictionary> dictionary;
    uint64_t chosen_bytes = 0;  // halved at each adoption
    bool was_chosen = true;
  };
  struct Retired {
    std::weak_ptr<const ValueDecoder> decoder;
    size_t used_bytes = 0;
  };

  void Retire(std::vector<Active>::iterator active);
  void Publish();

  std::vector<Active> active_;
  std::vector<Retired> retired_;
  std::shared_ptr<const DictionarySet> set_ = std::make_shared<DictionarySet>();
};

}  // namespace norn::compression
