#pragma once
// Labels of values, and the inverted index that finds a database's values by them.
//
//   postings_   hash of (room, kitchen) -> 0 2 5        numbers of members, ascending
//   members_    0 "temp:1"   1 -   2 "temp:7" ...       a removed member leaves a gap
//
// Removal does not touch the postings. The index is rebuilt when gaps outnumber members, which keeps it amortised constant.

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "absl/functional/function_ref.h"

namespace norn {

class Entry;

struct Label {
  std::string_view name;
  std::string_view value;
};

// Labels in the order of their addition, in one allocation.
class LabelSet {
 public:
  class Iterator {
   public:
    explicit Iterator(const char* at) : at_(at) {}
    Label operator*() const {
      uint32_t sizes[2];
      std::memcpy(sizes, at_, sizeof(sizes));
      const char* const name = at_ + sizeof(sizes);
      return {{name, sizes[0]}, {name + sizes[0], sizes[1]}};
    }
    Iterator& operator++() {
      const std::string_view value = (**this).value;
      at_ = value.data() + value.size();
      return *this;
    }
    bool operator==(const Iterator&) const = default;

   private:
    const char* at_;
  };

  void Add(Label label);
  // Returns the first value with this name, or "".
  std::string_view ValueOf(std::string_view name) const;
  size_t Count() const;
  bool empty() const { return bytes_.empty(); }
  size_t bytes() const { return bytes_.size(); }
  Iterator begin() const { return Iterator(bytes_.data()); }
  Iterator end() const { return Iterator(bytes_.data() + bytes_.size()); }

 private:
  std::string bytes_;  // for each label: two sizes of 4 bytes, the name, the value
};

// A second base of objects that have labels.
class Labelled {
 public:
  const LabelSet& labels() const { return labels_; }
  // Requires that the object has no key, or a call through Db::ChangeLabels.
  void set_labels(const LabelSet& labels) { labels_ = labels; }

 protected:
  ~Labelled() = default;

 private:
  friend class LabelIndex;

  LabelSet labels_;
  mutable size_t member_ = 0;  // its number in the index, while it has a key and labels
};

class LabelIndex {
 public:
  using Visit = absl::FunctionRef<void(std::string_view key, const Labelled& value)>;

  explicit LabelIndex(uint64_t hash_seed) : hash_seed_(hash_seed) {}
  // Leaves `other` empty.
  LabelIndex(LabelIndex&& other) noexcept;

  // Both ignore values without labels.
  void Add(const Entry& entry);
  void Remove(const Entry& entry);
  // The value of `entry` is a copy of the one that was added, and takes its place.
  void NoteMoved(const Entry& entry);

  // Returns an upper bound of the values with this label.
  size_t Estimate(Label label) const;
  // Visits every value with this label, and after a hash collision others. Like VisitAll, it includes expired keys and those of
  // cleared slots that are not freed yet. `visit` must not change the database.
  void VisitCandidates(Label label, Visit visit) const;
  void VisitAll(Visit visit) const;

  uint64_t UsedBytes() const { return used_bytes_; }

 private:
  struct Indexed {
    std::string key;
    const Labelled* value;  // null: a gap
  };

  uint64_t HashOf(Label label) const;
  void Insert(Indexed member);

  const uint64_t hash_seed_;
  std::vector<Indexed> members_;
  std::unordered_map<uint64_t, std::vector<uint32_t>> postings_;  // never iterated
  size_t gaps_ = 0;
  uint64_t used_bytes_ = 0;
};

}  // namespace norn
