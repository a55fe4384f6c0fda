#pragma once
// A value without a key: on its way between keys (RENAME, COPY, MOVE across databases and shards), or just read from a file.
// It owns its block or object, and carries the access bits along.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "engine/compression/dictionary_refs.h"
#include "engine/keyspace/entry.h"

namespace norn {

class WorkPace;

class DetachedValue {
 public:
  DetachedValue() = default;
  // Stored as Db::SetString would: as an integer when canonical.
  static DetachedValue String(std::string_view value);
  // The same; a long one is copied in pieces.
  static DetachedValue String(std::string_view value, WorkPace& pace);
  // A long string, whose bytes the caller writes to `*bytes`.
  static DetachedValue UnsetString(size_t size_bytes, char** bytes);
  static DetachedValue Integer(int64_t value);
  // A listpack or intset that is a value of that type, or the bytes of a string as they are.
  static DetachedValue Packed(ValueType type, std::string_view bytes);
  static DetachedValue OfObject(ValueType type, std::unique_ptr<Object> object);
  // A compressed string is expanded.
  static DetachedValue CopyOf(const Entry& entry);
  // Takes over the block or object of an entry, which the caller must then free without it. A compressed string stays so: expanding it
  // could take a thousand times its memory, in a command that is never refused.
  static DetachedValue TakeFrom(const Entry& entry);
  DetachedValue(DetachedValue&& other) noexcept;
  DetachedValue& operator=(DetachedValue&& other) noexcept;
  ~DetachedValue();

  ValueType type() const { return type_; }
  uint32_t access() const { return access_; }
  void set_access(uint32_t access) { access_ = access; }
  // Dies with the value.
  ValueView View() const;
  // Call once an entry has taken the block or object of View().
  void Release() { encoding_ = Encoding::kEmbedded; }

 private:
  explicit DetachedValue(const ValueView& owned, uint32_t access = 0);

  ValueType type_ = ValueType::kString;
  Encoding encoding_ = Encoding::kEmbedded;
  bool modified_ = false;
  uint32_t access_ = 0;
  std::string embedded_;
  uint64_t word_ = 0;
  std::unique_ptr<compression::DictionaryRefs> dictionary_;  // null unless it is compressed
};

}  // namespace norn
