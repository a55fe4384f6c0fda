#pragma once
// Dictionary: gives dense ids to pairs of a text and a tag, and keeps a value with each. Ids of removed entries are used again.
// References and keys are valid until the next change.

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/container/inlined_vector.h"
#include "absl/hash/hash.h"
#include "engine/base/allocation.h"
#include "engine/base/hash.h"
#include "engine/search/base/sparse_array.h"

namespace norn::search::text {

template <typename Value>
class Dictionary {
 public:
  // Many tables, so that growing one is a short pause.
  static constexpr size_t kTables = 256;

  using Id = uint32_t;
  struct Key {
    std::string_view text;
    uint32_t tag;

    friend bool operator==(const Key&, const Key&) = default;
  };

  Dictionary() = default;
  Dictionary(const Dictionary&) = delete;
  Dictionary& operator=(const Dictionary&) = delete;

  std::optional<Id> Find(Key key) const {
    const Table* const table = tables_[TableOf(key)].get();
    if (table == nullptr) return std::nullopt;
    const auto found = table->find(key);
    return found == table->end() ? std::nullopt : std::optional(*found);
  }

  // Requires that the key is new. Its value is a default one.
  Id Add(Key key) {
    const Id id = entries_.LowestFree();
    entries_.Add(id).text.assign(key.text.begin(), key.text.end());
    entries_[id].tag = key.tag;
    std::unique_ptr<Table>& table = tables_[TableOf(key)];
    if (table == nullptr) table = std::make_unique<Table>(0, Hash{this}, Equal{this});
    table->insert(id);
    entry_bytes_ += BytesOf(key);
    return id;
  }

  void Remove(Id id) {
    Table& table = *tables_[TableOf(key(id))];
    table.erase(id);
    if (table.size() * 4 < table.capacity()) table.rehash(0);
    entry_bytes_ -= BytesOf(key(id));
    entries_.Erase(id);
  }

  // Destroys the entry with the highest id. After it, only destruction is allowed.
  void FreeLast() { entries_.Erase(id_limit() - 1); }

  // Moves the entry's own blocks, and the table with that number. Returns its value, or null if there is none.
  Value* Move(Id id, Mover& mover) {
    if (id < kTables && tables_[id] != nullptr) mover.MoveTable(*tables_[id]);
    Entry* const entry = entries_.Move(id, mover);
    if (entry == nullptr) return nullptr;
    mover.Move(entry->text);
    return &entry->value;
  }

  // These three require an id in use.
  Key key(Id id) const {
    const Entry& entry = entries_[id];
    return {{entry.text.data(), entry.text.size()}, entry.tag};
  }
  Value& operator[](Id id) { return entries_[id].value; }
  const Value& operator[](Id id) const { return entries_[id].value; }

  size_t size() const { return entries_.size(); }
  Id id_limit() const { return entries_.limit(); }
  // Returns the lowest id in use from `id` on, or id_limit().
  Id NextFrom(Id id) const { return entries_.NextFrom(id); }
  size_t UsedBytes() const { return entries_.UsedBytes() + entry_bytes_; }

 private:
  static constexpr size_t kInlineBytes = 16;
  static constexpr size_t kTableBytesPerEntry = 10;

  struct Entry {
    absl::InlinedVector<char, kInlineBytes> text;
    uint32_t tag = 0;
    Value value;
  };
  struct Hash {
    using is_transparent = void;
    size_t operator()(Key key) const { return absl::HashOf(key.text, key.tag); }
    size_t operator()(Id id) const { return (*this)(dictionary->key(id)); }
    const Dictionary* dictionary;
  };
  struct Equal {
    using is_transparent = void;
    bool operator()(Id a, Id b) const { return a == b; }
    bool operator()(Id id, Key key) const { return dictionary->key(id) == key; }
    const Dictionary* dictionary;
  };
  using Table = absl::flat_hash_set<Id, Hash, Equal>;

  static size_t TableOf(Key key) { return HashBytes(key.text, 0) % kTables; }
  static size_t BytesOf(Key key) {
    const size_t bytes = key.text.size();
    return kTableBytesPerEntry + (bytes > kInlineBytes ? AllocationBytes(bytes) : 0);
  }

  SparseArray<Entry> entries_;
  std::array<std::unique_ptr<Table>, kTables> tables_;  // each is made on first use
  size_t entry_bytes_ = 0;
};

}  // namespace norn::search::text
