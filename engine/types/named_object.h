#pragma once
// Values of types beyond the six of Valkey's core. Such a type names itself: every path through the server (TYPE, SCAN, snapshots,
// the log, digests, COPY, DUMP) asks the object, and knows no more of it than this.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "engine/base/byte_buffer.h"
#include "engine/base/work_pace.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/object.h"
#include "engine/structs/zeroed_block.h"
#include "engine/types/dataset_digest.h"
#include "engine/types/type_rules.h"
#include "engine/types/value_types.h"

namespace norn {

// Where a value is written: the five kinds of data that a module's value consists of in a snapshot, each marked with its kind.
class ValueWriter {
 public:
  virtual ~ValueWriter() = default;
  virtual void Unsigned(uint64_t value) = 0;
  virtual void Signed(int64_t value) = 0;
  virtual void Float(float value) = 0;
  virtual void Double(double value) = 0;
  virtual void String(std::string_view bytes) = 0;
  // Returns the key of the value, for a format that repeats it.
  virtual std::string_view key() const { return {}; }

  // Whether any call may park or throw, so that others have their turn during a long value.
  virtual bool is_paced() const { return false; }
  // Counts work that writes nothing, as that of writing so many bytes.
  virtual void NoteWork(size_t) {}
  // A string of so many bytes, which the next calls of StringPart give. Both require is_paced().
  virtual void BeginString(size_t) { CHECK(is_paced()); }
  virtual void StringPart(std::string_view) { CHECK(is_paced()); }
};

// Where it is read from, in the same order. After the first failure every call returns zero or nothing and reads no more.
class ValueReader {
 public:
  virtual ~ValueReader() = default;
  virtual bool ok() const = 0;
  // `what` is wrong with the value.
  virtual void Fail(std::string_view what) = 0;
  virtual uint64_t Unsigned() = 0;
  virtual int64_t Signed() = 0;
  virtual float Float() = 0;
  virtual double Double() = 0;
  // Valid until the next call.
  virtual std::string_view String() = 0;
  // Returns a String in a block of its own, without a second copy of a long one. nullopt: there is no memory for it.
  virtual std::optional<ZeroedBlock> Block() { return ZeroedBlock::CopyOf(String(), pace()); }

  // Counts the work of a loader beyond its reading. That may park or throw, and so may each call above.
  virtual WorkPace& pace() { return unpaced_; }

 private:
  WorkPace unpaced_;
};

class NamedObject;

// One constant a type. engine/families/catalog/catalog.h lists them.
struct NamedType {
  // Nine characters of A-Z a-z 0-9 - _: what TYPE replies and snapshots say.
  std::string_view name;
  // Of what Save writes, 0 to 1023.
  int version = 0;
  // Reads what Save wrote, now or in an earlier version, or what another server wrote under this name. Null after Fail.
  std::unique_ptr<NamedObject> (*load)(int version, ValueReader& in, const TypeRules& rules);
  // Tells whether `load` knows a version other than `version`. Null: it knows no other.
  bool (*reads_other)(int version) = nullptr;
  // Reads what NamedObject::AppendImage wrote. Null: the type's values never leave memory
  // (engine/tier/rules.md). Values that do must have no labels and name no keys.
  std::unique_ptr<NamedObject> (*read_image)(std::string_view image) = nullptr;

  // A value of any other version is too new, which is not damage.
  bool Reads(int stored) const {
    return stored == version || (reads_other != nullptr && reads_other(stored));
  }
};

class NamedObject : public Object {
 public:
  virtual const NamedType& type() const = 0;
  // As OBJECT ENCODING replies it.
  virtual std::string_view encoding_name() const { return "raw"; }
  ObjectSums Sums() const override { return {.type = &type(), .objects = 1, .bytes = UsedBytes()}; }
  virtual void Save(ValueWriter& out) const = 0;
  // Appends the value in a form that only this process reads, of at most EncodedBytesMax. Requires
  // NamedType::read_image.
  virtual void AppendImage(ByteBuffer& /*out*/) const { CHECK(type().read_image != nullptr); }
  // Adds what is equal for equal values, whatever their form.
  virtual void MixInto(DatasetDigest& digest) const = 0;
  // Commands that make the value again where `key` is not, of modest length each.
  virtual void EmitRebuild(std::string_view key, EmitCommand emit) const = 0;
  // Whether EmitRebuild is one command of any length. A large value then goes as RESTORE, whose payload is made in pieces.
  virtual bool RebuildsByRestore() const { return false; }
};

// The command RESTORE with the value as DUMP gives it: EmitRebuild of a type that has no command of its own for that.
void EmitRestore(const NamedObject& object, std::string_view key, EmitCommand emit);

// Every type of this kind.
std::span<const NamedType* const> NamedTypes();
// Null: this build has no such type.
const NamedType* FindNamedType(std::string_view name);

// Both require entry.type() == ValueType::kNamed. Only the second takes a cold entry.
const NamedObject& NamedObjectOf(const Entry& entry);
const NamedType& NamedTypeOf(const Entry& entry);
// The value of `entry` if it is of `type`, else null.
const NamedObject* FindObjectOf(const Entry& entry, const NamedType& type);

// As TYPE replies it.
std::string_view TypeNameOf(const Entry& entry);

// The values of one type, as SCAN's option TYPE takes them.
struct TypeFilter {
  ValueType type;
  const NamedType* named = nullptr;  // of kNamed

  bool Has(const Entry& entry) const {
    return entry.type() == type && (named == nullptr || &NamedTypeOf(entry) == named);
  }
};
// By its name, in any case. nullopt: this build has no such type.
std::optional<TypeFilter> TypeFilterOf(std::string_view name);

}  // namespace norn
