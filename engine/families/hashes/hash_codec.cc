// Hashes: a listpack as it is, or the fields one by one, with their deadlines if there are any.

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/families/core_kinds.h"
#include "engine/families/hashes/hash_value.h"
#include "engine/persist/rdb_format.h"
#include "engine/persist/value_codec.h"
#include "engine/persist/ziplist.h"

namespace norn::persist {
namespace {

bool HasTemplate(uint8_t rdb_type) {
  return rdb_type >= kRdbTypeHashTemplatePacked && rdb_type <= kRdbTypeHashTemplateArrayRef;
}

bool Reads(uint8_t rdb_type) {
  return rdb_type == kRdbTypeHash || rdb_type == kRdbTypeHashZipmap ||
         rdb_type == kRdbTypeHashZiplist || rdb_type == kRdbTypeHashListpack ||
         rdb_type == kRdbTypeHash2 || rdb_type == kRdbTypeHashRedis ||
         rdb_type == kRdbTypeHashListpackRedis || HasTemplate(rdb_type);
}

HashReader All(const Entry& entry) { return HashReader(entry, INT64_MIN); }

// Valkey: fields with deadlines are of version 80. They are written so in every version but that of Redis 7.4, which has them in its
// own way: an older reader then refuses the file instead of keeping for ever what was to go.
uint8_t TypeOf(const Entry& entry, int rdb_version) {
  const HashReader reader = All(entry);
  if (reader.has_deadlines()) {
    return rdb_version == kRdbVersionRedisMax ? kRdbTypeHashRedis : kRdbTypeHash2;
  }
  return reader.is_listpack() && rdb_version >= kRdbVersionListpacks ? kRdbTypeHashListpack
                                                                     : kRdbTypeHash;
}

int64_t EarliestDeadline(const HashReader& reader, RdbOutput& out) {
  int64_t earliest_ms = INT64_MAX;
  reader.ForEach([&](const HashField& field) {
    out.NoteWork(sizeof(field));
    if (field.deadline_ms != Field::kNoDeadline) {
      earliest_ms = std::min(earliest_ms, field.deadline_ms);
    }
  });
  return earliest_ms;
}

// Redis 7.4 has a field's deadline before its name: 0 for none, else 1 for the earliest of the hash, and so on in ms.
uint64_t DistanceOf(int64_t deadline_ms, int64_t earliest_ms) {
  if (deadline_ms == Field::kNoDeadline) return 0;
  return static_cast<uint64_t>(deadline_ms - earliest_ms) + 1;
}

void Encode(const Entry& entry, uint8_t rdb_type, RdbOutput& out) {
  const HashReader reader = All(entry);
  if (rdb_type == kRdbTypeHashListpack) return out.String(reader.packed());
  const bool redis = rdb_type == kRdbTypeHashRedis;
  const int64_t earliest_ms = redis ? EarliestDeadline(reader, out) : 0;
  if (redis) out.LittleEndian(static_cast<uint64_t>(earliest_ms), 8);
  out.Length(reader.size());
  reader.ForEach([&](const HashField& field) {
    PackedScratch scratch;
    if (redis) out.Length(DistanceOf(field.deadline_ms, earliest_ms));
    out.String(field.name.View(scratch));
    out.String(field.value.View(scratch));
    if (rdb_type == kRdbTypeHash2) out.LittleEndian(static_cast<uint64_t>(field.deadline_ms), 8);
  });
}

int64_t DeadlineAfter(int64_t earliest_ms, RdbInput& in) {
  const uint64_t distance = in.Length();
  if (distance == 0) return Field::kNoDeadline;
  if (earliest_ms < 0 || distance > static_cast<uint64_t>(INT64_MAX - earliest_ms)) {
    in.Fail("a field's deadline is no time");
    return Field::kNoDeadline;
  }
  return earliest_ms + static_cast<int64_t>(distance) - 1;
}

// Adds fields to a new hash. While that is packed their TTLs are collected, since each change of one copies the whole hash.
class FieldLoader {
 public:
  explicit FieldLoader(HashWriter& writer) : writer_(writer) {}

  // Returns false if the field is there already.
  bool Add(std::string_view name, std::string_view value, int64_t deadline_ms) {
    if (writer_.is_table()) return writer_.Set(name, value, deadline_ms);
    if (deadline_ms != Field::kNoDeadline) deadlines_.emplace_back(name, deadline_ms);
    return writer_.Set(name, value);
  }
  void Finish() { writer_.SetDeadlines(deadlines_); }

 private:
  HashWriter& writer_;
  std::vector<std::pair<std::string, int64_t>> deadlines_;
};

void DecodeFields(uint8_t rdb_type, RdbInput& in, HashWriter& writer) {
  const bool redis = rdb_type == kRdbTypeHashRedis;
  const int64_t earliest_ms = redis ? static_cast<int64_t>(in.LittleEndian(8)) : 0;
  const uint64_t fields = in.Length();
  std::string name;
  FieldLoader loader(writer);
  for (uint64_t i = 0; i < fields && in.ok(); ++i) {
    int64_t deadline_ms = redis ? DeadlineAfter(earliest_ms, in) : Field::kNoDeadline;
    name = in.String();
    const std::string_view value = in.String();
    if (rdb_type == kRdbTypeHash2) deadline_ms = static_cast<int64_t>(in.LittleEndian(8));
    if (!in.ok()) return;
    if (deadline_ms < Field::kNoDeadline) return in.Fail("a field's deadline is no time");
    if (i == 0) writer.Expect(fields);
    if (!loader.Add(name, value, deadline_ms)) in.Fail("a hash has a field twice");
  }
  loader.Finish();
}

// Pairs, and no name twice.
bool IsHash(std::string_view listpack) {
  const ListpackView view(listpack);
  std::set<std::string> names;
  for (auto at = view.first(); at != view.end(); at = view.Skip(at, 2)) {
    if (view.Next(at) == view.end() || !names.insert(view.At(at).ToString()).second) return false;
  }
  return true;
}

void DecodePacked(uint8_t rdb_type, RdbInput& in, HashWriter& writer) {
  const std::string_view bytes = in.String();
  if (!in.ok()) return;
  PackedBlock listpack(Listpack::Empty());
  bool valid = true;
  if (rdb_type == kRdbTypeHashZiplist) {
    valid = AppendZiplist(bytes, listpack);
  } else if (rdb_type == kRdbTypeHashZipmap) {
    valid = AppendZipmap(bytes, listpack);
  } else {
    valid = ListpackIsValid(bytes);
    if (valid) listpack.Assign(bytes);
  }
  if (!valid || !IsHash(listpack.bytes())) return in.Fail("a damaged packed hash");
  if (!ListpackView(listpack.bytes()).empty()) writer.TakePacked(listpack.bytes());
}

// Redis 7.4: the earliest deadline, which is one of those that follow; then names, values and deadlines in turn, 0 for none.
void DecodeTimedPacked(RdbInput& in, HashWriter& writer) {
  in.LittleEndian(8);
  const std::string bytes(in.String());
  if (!in.ok()) return;
  if (!ListpackIsValid(bytes)) return in.Fail("a damaged packed hash");
  const ListpackView view(bytes);
  FieldLoader loader(writer);
  for (auto at = view.first(); at != view.end();) {
    const auto value_at = view.Next(at);
    const auto deadline_at = view.Skip(at, 2);
    if (value_at == view.end() || deadline_at == view.end()) {
      return in.Fail("a damaged packed hash");
    }
    const PackedValue deadline = view.At(deadline_at);
    if (!deadline.is_integer() || deadline.integer() < 0) {
      return in.Fail("a field's deadline is no time");
    }
    PackedScratch name, value;
    const int64_t deadline_ms = deadline.integer() == 0 ? Field::kNoDeadline : deadline.integer();
    if (!loader.Add(view.At(at).View(name), view.At(value_at).View(value), deadline_ms)) {
      return in.Fail("a hash has a field twice");
    }
    at = view.Next(deadline_at);
  }
  loader.Finish();
}

std::vector<std::string> ReadPackedStrings(RdbInput& in) {
  const std::string_view bytes = in.String();
  if (in.ok() && !ListpackIsValid(bytes)) in.Fail("a damaged packed hash");
  if (!in.ok()) return {};
  std::vector<std::string> strings;
  const ListpackView view(bytes);
  for (auto at = view.first(); at != view.end(); at = view.Next(at))
    strings.push_back(view.At(at).ToString());
  return strings;
}

std::vector<std::string> ReadTemplateNames(RdbInput& in) {
  constexpr uint64_t kAsListpack = 0;
  constexpr uint64_t kAsStrings = 1;
  const uint64_t format = in.Length();
  if (format == kAsListpack) return ReadPackedStrings(in);
  if (format == kAsStrings) return in.Strings();
  in.Unsupported(in.offset(), "a hash template whose field names have an unknown format");
  return {};
}

// Redis 8.10 (github.com/redis/redis/pull/15364). By type:
//
//   29  names, listpack of a template id and the values      30  that listpack alone
//   31  names, a string for each value                       32  template id, a string for each value
void DecodeWithTemplate(uint8_t rdb_type, RdbInput& in, HashWriter& writer) {
  const bool is_packed = rdb_type <= kRdbTypeHashTemplatePackedRef;
  const bool has_names =
      rdb_type == kRdbTypeHashTemplatePacked || rdb_type == kRdbTypeHashTemplateArray;
  const auto own_names = has_names ? ReadTemplateNames(in) : std::vector<std::string>();
  const auto packed = is_packed ? ReadPackedStrings(in) : std::vector<std::string>();
  if (is_packed && packed.empty()) return in.Fail("a damaged packed hash");
  const std::vector<std::string>* names = &own_names;
  if (!has_names) {
    const std::optional<uint64_t> id = is_packed ? ParseUint64(packed[0]) : in.Length();
    const auto found = id ? in.hash_templates().find(*id) : in.hash_templates().end();
    if (found == in.hash_templates().end()) return in.Fail("a hash with an unknown template");
    names = &found->second;
  }
  if (names->empty() || (is_packed && packed.size() != names->size() + 1)) {
    return in.Fail("a hash that does not fit its template");
  }
  for (size_t i = 0; i < names->size() && in.ok(); ++i) {
    const std::string_view value = is_packed ? std::string_view(packed[i + 1]) : in.String();
    if (in.ok() && !writer.Set((*names)[i], value)) in.Fail("a hash has a field twice");
  }
}

std::optional<DetachedValue> Decode(uint8_t rdb_type, RdbInput& in, const TypeRules& rules) {
  LoosePlace place;
  HashWriter writer(place, rules);
  if (HasTemplate(rdb_type)) {
    DecodeWithTemplate(rdb_type, in, writer);
  } else if (rdb_type == kRdbTypeHashListpackRedis) {
    DecodeTimedPacked(in, writer);
  } else if (rdb_type == kRdbTypeHash || rdb_type == kRdbTypeHash2 ||
             rdb_type == kRdbTypeHashRedis) {
    DecodeFields(rdb_type, in, writer);
  } else {
    DecodePacked(rdb_type, in, writer);
  }
  if (!place.exists()) return std::nullopt;
  return place.Take(ValueType::kHash);
}

}  // namespace

const ValueCodec kHashCodec = {Reads, TypeOf, Encode, Decode};

}  // namespace norn::persist
