#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/families/core_kinds.h"
#include "engine/families/hashes/hash_value.h"
#include "engine/types/rebuild.h"

namespace norn {
namespace {

HashReader AllOf(const Entry& entry) { return HashReader(entry, INT64_MIN); }

std::string_view HashEncoding(const Entry& entry) { return AllOf(entry).EncodingName(); }

void MixHash(const Entry& entry, DatasetDigest& digest) {
  AllOf(entry).ForEach([&](const HashField& field) {
    PackedScratch scratch;
    DatasetDigest one;
    one.Mix(field.name.View(scratch));
    one.Mix(field.value.View(scratch));
    if (field.deadline_ms != Field::kNoDeadline) one.Xor("!!hexpire!!");
    digest.Xor(one.bytes());
  });
}

void EmitHash(const Entry& entry, EmitCommand emit) {
  RebuildDigits digits;
  RebuildCommand command("HSET", entry.key(), 2, emit);
  AllOf(entry).ForEach([&](const HashField& field) {
    command.Add(digits.Of(field.name));
    command.Add(digits.Of(field.value));
  });
  command.Finish();
  size_t deadlines = 0;
  AllOf(entry).ForEach([&](const HashField& field) {
    if (field.deadline_ms == Field::kNoDeadline) return;
    if (NORN_PLANTED("rewritten-deadlines") && ++deadlines > kRebuildElementsMax) return;
    const Int64Text deadline(field.deadline_ms);
    const std::string_view words[] = {"HPEXPIREAT", entry.key(), deadline.view(),
                                      "FIELDS",     "1",         digits.Of(field.name)};
    emit(words);
  });
}

}  // namespace

const ValueKind kHashKind = {ValueType::kHash, "hash",   HashEncoding,
                             MixHash,          EmitHash, &persist::kHashCodec};

}  // namespace norn
