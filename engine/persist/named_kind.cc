#include <bit>
#include <utility>

#include <fmt/format.h>

#include "engine/persist/dump_payload.h"
#include "engine/persist/foreign_types.h"
#include "engine/persist/module_id.h"
#include "engine/persist/rdb_format.h"
#include "engine/persist/value_codec.h"
#include "engine/types/named_object.h"

namespace norn::persist {
namespace {

// As a module's value stands in a snapshot: each part behind its kind, and an end.
class ModuleWriter final : public ValueWriter {
 public:
  ModuleWriter(std::string_view key, RdbOutput& out) : key_(key), out_(out) {}

  void Unsigned(uint64_t value) override {
    out_.Length(kRdbModuleUnsigned);
    out_.Length(value);
  }
  // Valkey: modules' signed numbers are marked as unsigned ones, and refused with a mark of their own.
  void Signed(int64_t value) override { Unsigned(static_cast<uint64_t>(value)); }
  void Float(float value) override {
    out_.Length(kRdbModuleFloat);
    out_.LittleEndian(std::bit_cast<uint32_t>(value), 4);
  }
  void Double(double value) override {
    out_.Length(kRdbModuleDouble);
    out_.LittleEndian(std::bit_cast<uint64_t>(value), 8);
  }
  void String(std::string_view bytes) override {
    out_.Length(kRdbModuleString);
    out_.String(bytes);
  }
  std::string_view key() const override { return key_; }
  bool is_paced() const override { return out_.is_paced(); }
  void NoteWork(size_t bytes) override { out_.NoteWork(bytes); }
  void BeginString(size_t bytes) override {
    out_.Length(kRdbModuleString);
    out_.Length(bytes);
  }
  void StringPart(std::string_view bytes) override { out_.Raw(bytes); }

 private:
  std::string_view key_;
  RdbOutput& out_;
};

class ModuleReader final : public ValueReader {
 public:
  ModuleReader(std::string_view type, RdbInput& in) : type_(type), in_(in) {}

  bool ok() const override { return in_.ok(); }
  void Fail(std::string_view what) override {
    in_.Fail(fmt::format("damaged value of type {}: {}", type_, what));
  }
  uint64_t Unsigned() override { return Expect(kRdbModuleUnsigned) ? in_.Length() : 0; }
  int64_t Signed() override { return static_cast<int64_t>(Unsigned()); }
  float Float() override {
    if (!Expect(kRdbModuleFloat)) return 0;
    return std::bit_cast<float>(static_cast<uint32_t>(in_.LittleEndian(4)));
  }
  double Double() override {
    return Expect(kRdbModuleDouble) ? std::bit_cast<double>(in_.LittleEndian(8)) : 0;
  }
  std::string_view String() override {
    return Expect(kRdbModuleString) ? in_.String() : std::string_view();
  }
  std::optional<ZeroedBlock> Block() override {
    if (!Expect(kRdbModuleString)) return std::nullopt;
    std::optional<ZeroedBlock> placed;
    const std::string_view text = in_.String([&placed](size_t size_bytes) {
      placed = ZeroedBlock::Make(size_bytes);
      return placed ? placed->data() : nullptr;
    });
    if (placed && in_.ok()) return placed;
    return ZeroedBlock::CopyOf(text, in_.pace());
  }
  WorkPace& pace() override { return in_.pace(); }
  void End() { Expect(kRdbModuleEof); }

 private:
  bool Expect(RdbModuleOpcode kind) {
    const uint64_t found = in_.Length();
    if (in_.ok() && found != kind) Fail("other data than this build expects");
    return in_.ok();
  }

  std::string_view type_;
  RdbInput& in_;
};

bool Reads(uint8_t rdb_type) { return rdb_type == kRdbTypeModule2; }

uint8_t TypeOf(const Entry&, int) { return kRdbTypeModule2; }

void EncodeObject(const NamedObject& object, std::string_view key, RdbOutput& out) {
  out.Length(ModuleId(object.type().name, object.type().version));
  ModuleWriter writer(key, out);
  object.Save(writer);
  out.Length(kRdbModuleEof);
}

void Encode(const Entry& entry, uint8_t, RdbOutput& out) {
  EncodeObject(NamedObjectOf(entry), entry.key(), out);
}

std::optional<DetachedValue> Decode(uint8_t, RdbInput& in, const TypeRules& rules) {
  const uint64_t offset = in.offset();
  const uint64_t id = in.Length();
  if (!in.ok()) return std::nullopt;
  const std::string name = ModuleName(id);
  const NamedType* type = FindNamedType(name);
  if (name == kVectorSetType.name) in.Unsupported(offset, UnsupportedText(kVectorSetType) + ",");
  if (type == nullptr) {
    in.Unsupported(offset,
                   fmt::format("value of the module type '{}', which this build lacks", name));
    return std::nullopt;
  }
  if (!type->Reads(ModuleVersion(id))) {
    in.Unsupported(offset, TooNewText(name, ModuleVersion(id)) + ",");
    return std::nullopt;
  }
  ModuleReader reader(name, in);
  std::unique_ptr<NamedObject> object = type->load(ModuleVersion(id), reader, rules);
  reader.End();
  if (!in.ok() || object == nullptr) return std::nullopt;
  return DetachedValue::OfObject(ValueType::kNamed, std::move(object));
}

constexpr ValueCodec kCodec = {Reads, TypeOf, Encode, Decode};

std::string_view EncodingName(const Entry& entry) { return NamedObjectOf(entry).encoding_name(); }

void Mix(const Entry& entry, DatasetDigest& digest) { NamedObjectOf(entry).MixInto(digest); }

void Emit(const Entry& entry, EmitCommand emit) {
  NamedObjectOf(entry).EmitRebuild(entry.key(), emit);
}

}  // namespace
}  // namespace norn::persist

namespace norn {

void EmitRestore(const NamedObject& object, std::string_view key, EmitCommand emit) {
  ByteBuffer payload;
  payload.Append(static_cast<char>(persist::kRdbTypeModule2));
  persist::RdbOutput out(payload, nullptr);
  persist::EncodeObject(object, key, out);
  persist::AppendDumpFooter(0, persist::RdbEncodeOptions().version, payload);
  const std::string_view words[] = {"RESTORE", key, "0", payload.view()};
  emit(words);
}

const ValueKind kNamedKind = {
    ValueType::kNamed, "", persist::EncodingName, persist::Mix, persist::Emit, &persist::kCodec};

}  // namespace norn
