#pragma once
// Cold values as the keyspace knows them (engine/tier/rules.md): which values may leave memory, how
// they are encoded, and how they are read apart from their keys.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/base/byte_buffer.h"
#include "engine/base/ids.h"
#include "engine/keyspace/detached_value.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/object_sums.h"
#include "engine/tier/tier_file.h"

namespace norn {

// Encodes objects, which the keyspace cannot do itself. Any thread may call it.
class ColdCodec {
 public:
  // The bytes around an object's encoding, such as its type, its count of elements and a checksum.
  static constexpr size_t kFrameBytesMax = 32;

  virtual ~ColdCodec() = default;

  // Returns the tag by which a cold entry remembers this type, or nullopt if its values stay.
  virtual std::optional<uint8_t> TagOf(const NamedType& type) const = 0;
  virtual const NamedType& TypeOfTag(uint8_t tag) const = 0;
  // Appends at most Object::EncodedBytesMax and kFrameBytesMax together.
  virtual void Encode(const Entry& entry, ByteBuffer& out) const = 0;
  // Returns the value as an object again, however small it is. Requires a payload of Encode.
  virtual DetachedValue Decode(std::string_view payload, uint64_t hash_seed) const = 0;
};

// Requires entry.IsCold().
inline tier::ColdAddress AddressOf(const Entry& entry) {
  CHECK(entry.IsCold());
  return tier::ColdAddress(entry.value().word);
}

// The file and the codec of one node. Its keyspaces and its copies share it.
class ColdStore {
 public:
  // `env`, `size_bytes` and `on_unreadable` are those of tier::TierFile. `codec` outlives the store.
  ColdStore(env::Env* env, uint64_t size_bytes, tier::TierFile::OnUnreadable on_unreadable,
            const ColdCodec& codec, uint64_t hash_seed);

  tier::TierFile& file() { return file_; }
  const ColdCodec& codec() const { return codec_; }

  // Returns the sizes of any value in memory that the file can take, however short it is.
  Movable SizesOf(const Entry& entry) const;
  // Returns the sizes of a value outside its entry that may become cold.
  Movable MovableOutside(const Entry& entry) const;
  // Returns what a cold value of a named type adds to the sums of INFO.
  ObjectSums SumsOf(const Entry& cold) const;

  // Appends the value's record to `records`. Requires SizesOf(entry).
  void AppendRecord(const Entry& entry, std::string* records) const;
  DetachedValue Decode(const tier::Record& record, ValueType type) const;
  // Reads the value of a cold entry while the thread waits.
  DetachedValue ReadNow(const Entry& cold);

 private:
  tier::TierFile file_;
  const ColdCodec& codec_;
  const uint64_t hash_seed_;
  const size_t value_bytes_max_;
};

// A cold entry apart from its table. Its record stays readable whatever happens to the key.
struct ColdValue {
  // Returns the entry's value as its key has it now. Requires the entry's lock.
  static ColdValue Of(ColdStore& store, DbIndex db, const Entry& cold);

  // Calls `visit` with an entry that equals the original, but has the value in memory.
  void Visit(std::string_view key, const DetachedValue& value,
             absl::FunctionRef<void(const Entry&)> visit) const;

  tier::ColdRef ref;
  int64_t deadline_ms;
  DbIndex db;
  uint32_t access;
  ValueType type;
  bool modified;
};

// Cold values that are read together, in the order of the file.
class ColdBatch {
 public:
  // `store` outlives the batch. It may be null if nothing is added.
  explicit ColdBatch(ColdStore* store) : store_(store) {}

  // Requires the entry's lock.
  void Add(DbIndex db, const Entry& cold);
  // Takes over all values of `other`.
  void TakeFrom(ColdBatch& other);
  bool empty() const { return values_.empty(); }
  // The sum of the records' lengths.
  uint64_t bytes() const { return bytes_; }
  // Returns the memory that reading takes at most, if the caller keeps no value.
  uint64_t ReadingBytes() const;
  // Tells whether the batch has enough values to find their neighbours in the file.
  bool IsFull() const;

  // Both read all values, and empty the batch. Neither needs a lock. The callback may park if
  // `reading` allows that.
  using TakeValue = absl::FunctionRef<void(const ColdValue&, std::string_view key, DetachedValue)>;
  void ReadValues(tier::Reading reading, TakeValue take);
  void ReadEntries(tier::Reading reading, absl::FunctionRef<void(DbIndex, const Entry&)> visit);

 private:
  ColdStore* store_;
  std::vector<ColdValue> values_;
  uint64_t bytes_ = 0;
  uint64_t largest_bytes_ = 0;  // of one record and its decoded value together
};

// Passes entries on to a visitor that needs their values. Cold values are read in batches, while
// the thread waits, and stay cold. So the visitor gets them later than the others.
class ValueVisitor {
 public:
  using Visit = absl::FunctionRef<void(const Entry&)>;
  // `store` may be null if no entry is cold. `visit` outlives this object.
  ValueVisitor(ColdStore* store, Visit visit) : batch_(store), visit_(visit) {}

  void operator()(const Entry& entry);
  // Visits the entries that are still waiting. Required after the last entry.
  void Finish();

 private:
  ColdBatch batch_;
  Visit visit_;
};

}  // namespace norn
