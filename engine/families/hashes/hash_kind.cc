#include <utility>
#include <vector>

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

// One walk: a second one for a few deadlines would go far without a command, and so without a pause.
void EmitHash(const Entry& entry, EmitCommand emit) {
  RebuildDigits digits;
  RebuildCommand command("HSET", entry.key(), 2, emit);
  std::vector<HashField> timed;
  size_t deadlines = 0;
  const auto finish = [&] {
    command.Finish();
    for (const HashField& field : std::exchange(timed, {})) {
      if (NORN_PLANTED("rewritten-deadlines") && ++deadlines > kRebuildElementsMax) return;
      const Int64Text deadline(field.deadline_ms);
      const std::string_view words[] = {"HPEXPIREAT", entry.key(), deadline.view(),
                                        "FIELDS",     "1",         digits.Of(field.name)};
      emit(words);
    }
  };
  AllOf(entry).ForEach([&](const HashField& field) {
    command.Add(digits.Of(field.name));
    command.Add(digits.Of(field.value));
    if (field.deadline_ms != Field::kNoDeadline) timed.push_back(field);
    if (timed.size() == kRebuildElementsMax) finish();
  });
  finish();
}

}  // namespace

const ValueKind kHashKind = {ValueType::kHash, "hash",   HashEncoding,
                             MixHash,          EmitHash, &persist::kHashCodec};

}  // namespace norn
