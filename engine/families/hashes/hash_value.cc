#include "engine/families/hashes/hash_value.h"

#include <algorithm>
#include <vector>

#include "engine/base/check.h"
#include "engine/types/compact_form.h"

namespace norn {
namespace {

HashField AsHashField(const Field& field) {
  return {PackedValue::Text(field.name()), PackedValue::Text(field.value()), field.deadline_ms()};
}

static_assert(TimedListpack::kNoExpiry == Field::kNoDeadline);

// Returns the expiry times of all fields, in order.
std::vector<int64_t> TimesOfFields(const TimedListpack& hash) {
  std::vector<int64_t> times_ms(ListpackView(hash.listpack()).Count() / 2);
  TimedListpack::Times times(hash);
  for (int64_t& time_ms : times_ms) time_ms = times.Next();
  return times_ms;
}

size_t LongestText(const ValuePlace& place) {
  size_t longest_bytes = 0;
  HashReader(place, INT64_MIN).ForEach([&](const HashField& field) {
    longest_bytes = std::max({longest_bytes, field.name.Length(), field.value.Length()});
  });
  return longest_bytes;
}

// Returns how many fields come before the position.
size_t FieldsBefore(const ListpackView& view, ListpackView::Position position) {
  size_t fields = 0;
  for (auto at = view.first(); at != position; at = view.Next(view.Next(at))) ++fields;
  return fields;
}

}  // namespace

// ---- HashReader ----

HashReader::HashReader(const Object* object, std::string_view packed, int64_t expired_up_to_ms)
    : packed_(object == nullptr ? TimedListpack(packed) : TimedListpack()),
      table_(object == nullptr ? nullptr : &TableObject::Of(*object).table),
      expired_up_to_ms_(expired_up_to_ms) {}

HashReader::HashReader(const Entry& entry, int64_t expired_up_to_ms)
    : HashReader(entry.IsPacked() ? nullptr : entry.object(),
                 entry.IsPacked() ? entry.packed() : std::string_view(), expired_up_to_ms) {
  CHECK(entry.type() == ValueType::kHash);
}

HashReader::HashReader(const ValuePlace& place, int64_t expired_up_to_ms)
    : HashReader(place.object(), place.object() == nullptr ? place.bytes() : std::string_view(),
                 expired_up_to_ms) {}

size_t HashReader::size() const {
  return is_table() ? table_->size() : ListpackView(packed()).Count() / 2;
}

bool HashReader::HasFieldWithoutTtl() const {
  if (is_table()) return table_->DeadlineCount() < table_->size();
  TimedListpack::Times times(packed_);
  for (size_t left = size(); left > 0; --left) {
    if (times.Next() == Field::kNoDeadline) return true;
  }
  return false;
}

bool HashReader::Hides(const Field& field) const {
  return field.has_deadline() && Hides(field.deadline_ms());
}

std::optional<HashField> HashReader::Find(std::string_view name) const {
  if (is_table()) {
    const Field* field = table_->Find(name);
    if (field == nullptr || Hides(*field)) return std::nullopt;
    return AsHashField(*field);
  }
  const ListpackView view(packed());
  const ListpackView::Position at = view.Find(name, view.first(), 1);
  if (at == view.end()) return std::nullopt;
  const int64_t deadline_ms = packed_.TimeAt(at);
  if (Hides(deadline_ms)) return std::nullopt;
  return HashField{view.At(at), view.At(view.Next(at)), deadline_ms};
}

void HashReader::ForEach(absl::FunctionRef<void(const HashField& field)> visit) const {
  if (is_table()) {
    table_->ForEach([&](const Field& field) {
      if (!Hides(field)) visit(AsHashField(field));
    });
    return;
  }
  const ListpackView view(packed());
  TimedListpack::Times times(packed_);
  for (auto at = view.first(); at != view.end();) {
    const PackedValue name = view.Take(at);
    const HashField field{name, view.Take(at), times.Next()};
    if (!Hides(field.deadline_ms)) visit(field);
  }
}

std::optional<HashField> HashReader::RandomPacked(Prng& prng) const {
  if (!Hides(packed_.earliest_ms())) {
    const ListpackView view(packed());
    const auto at = view.Seek(static_cast<int64_t>(2 * prng.Below(size())));
    return HashField{view.At(at), view.At(view.Next(at)), packed_.TimeAt(at)};
  }
  std::optional<HashField> drawn;
  size_t seen = 0;
  ForEach([&](const HashField& field) {
    if (prng.Below(++seen) == 0) drawn = field;
  });
  return drawn;
}

std::optional<HashField> HashReader::Random(Prng& prng) const {
  if (!is_table()) return RandomPacked(prng);
  // Where expired fields stay a while, one is soon found that does not; else the first that there is.
  constexpr int kTriesMax = 64;
  for (int i = 0; i < kTriesMax; ++i) {
    const Field& field = *table_->Random(prng);
    if (!Hides(field)) return AsHashField(field);
  }
  std::optional<HashField> first;
  ForEach([&](const HashField& field) {
    if (!first) first = field;
  });
  return first;
}

uint64_t HashReader::Scan(uint64_t cursor, size_t count,
                          absl::FunctionRef<void(const HashField& field)> visit) const {
  if (is_table()) {
    return table_->Scan(cursor, count, [&](const Field& field) {
      if (!Hides(field)) visit(AsHashField(field));
    });
  }
  ForEach(visit);
  return 0;
}

// ---- HashWriter ----

size_t HashWriter::size() const {
  return place_->exists() ? HashReader(*place_, INT64_MIN).size() : 0;
}

bool HashWriter::Fits(size_t fields, size_t longest_bytes) const {
  return fields <= static_cast<size_t>(rules_.options.hash_max_listpack_entries) &&
         longest_bytes <= static_cast<size_t>(rules_.options.hash_max_listpack_value);
}

void HashWriter::Expect(size_t fields) {
  const bool fits = Fits(fields, 0);
  if (place_->exists()) {
    if (!fits && !is_table()) BecomeTable();
  } else if (fits) {
    place_->Create(Listpack::Empty());
  } else {
    place_->Unpack(std::make_unique<TableObject>(rules_.hash_seed));
  }
}

bool HashWriter::Set(std::string_view name, std::string_view value, int64_t deadline_ms) {
  if (!place_->exists()) place_->Create(Listpack::Empty());
  const size_t compact_max = CompactBytesMax(rules_.options.hash_max_listpack_value);
  if (!is_table() && !Fits(0, std::max(name.size(), value.size()))) {
    const bool is_small = place_->bytes().size() + name.size() + value.size() <= compact_max;
    is_small ? MakeCompact(*place_) : BecomeTable();
  }
  bool added = false;
  if (is_table()) {
    place_->Change([&](Object& object) { added = table(object).Set(name, value, deadline_ms); });
  } else {
    const size_t bytes_before = HashReader(*place_, INT64_MIN).packed().size();
    added = SetPacked(name, value, deadline_ms);
    const HashReader hash(*place_, INT64_MIN);
    // Only a hash below that size can have taken a long text.
    const bool outgrows =
        !hash.is_listpack() && bytes_before <= compact_max && hash.packed().size() > compact_max;
    if ((added && !Fits(hash.size(), 0)) || (outgrows && !Fits(0, LongestText(*place_)))) {
      BecomeTable();
    }
  }
  place_->NoteChanges(1);
  return added;
}

// A change of TTLs replaces all bytes in one step, so that the keyspace never sees fields and times that do not match.
bool HashWriter::SetPacked(std::string_view name, std::string_view value, int64_t deadline_ms) {
  const TimedListpack hash(place_->bytes());
  const ListpackView view(hash.listpack());
  const ListpackView::Position at = view.Find(name, view.first(), 1);
  const bool is_new = at == view.end();
  const auto write = [&](PackedBytes& bytes) {
    is_new ? Listpack(bytes).Append({name, value}) : Listpack(bytes).Replace(view.Next(at), value);
  };
  if (deadline_ms == (is_new ? Field::kNoDeadline : hash.TimeAt(at))) {
    ListpackInPlace bytes(*place_);
    write(bytes);
  } else {
    std::vector<int64_t> times_ms = TimesOfFields(hash);
    (is_new ? times_ms.emplace_back() : times_ms[FieldsBefore(view, at)]) = deadline_ms;
    PackedBlock bytes(hash.listpack());
    write(bytes);
    place_->Pack(TimedListpack::Encode(bytes.bytes(), times_ms));
  }
  return is_new;
}

bool HashWriter::SetDeadline(std::string_view name, int64_t deadline_ms) {
  if (!place_->exists()) return false;
  if (is_table()) {
    bool found = false;
    place_->Change([&](Object& object) { found = table(object).SetDeadline(name, deadline_ms); });
    if (found) place_->NoteChanges(1);
    return found;
  }
  const TimedListpack hash(place_->bytes());
  const ListpackView view(hash.listpack());
  const ListpackView::Position at = view.Find(name, view.first(), 1);
  if (at == view.end()) return false;
  if (hash.is_plain() && deadline_ms == Field::kNoDeadline) return true;
  std::vector<int64_t> times_ms = TimesOfFields(hash);
  times_ms[FieldsBefore(view, at)] = deadline_ms;
  place_->Pack(TimedListpack::Encode(hash.listpack(), times_ms));
  place_->NoteChanges(1);
  return true;
}

void HashWriter::SetDeadlines(
    std::span<const std::pair<std::string, int64_t>> names_and_deadlines) {
  if (names_and_deadlines.empty()) return;
  if (is_table()) {
    place_->Change([&](Object& object) {
      for (const auto& [name, deadline_ms] : names_and_deadlines) {
        CHECK(table(object).SetDeadline(name, deadline_ms));
      }
    });
    return place_->NoteChanges(1);
  }
  const TimedListpack hash(place_->bytes());
  const ListpackView view(hash.listpack());
  std::vector<int64_t> times_ms = TimesOfFields(hash);
  // Names mostly come in the order of the hash, so each search begins at the last one found.
  ListpackView::Position at = view.first();
  size_t index = 0;
  for (const auto& [name, deadline_ms] : names_and_deadlines) {
    const PackedValue wanted(name);
    for (size_t passed = 1; !(view.At(at) == wanted); ++passed) {
      CHECK(passed < times_ms.size());
      index = (index + 1) % times_ms.size();
      at = index == 0 ? view.first() : view.Skip(at, 2);
    }
    times_ms[index] = deadline_ms;
  }
  place_->Pack(TimedListpack::Encode(hash.listpack(), times_ms));
  place_->NoteChanges(1);
}

bool HashWriter::Erase(std::string_view name) {
  if (!place_->exists()) return false;
  if (is_table()) {
    bool erased = false;
    place_->Change([&](Object& object) { erased = table(object).Erase(name); });
    if (erased) NoteErased();
    return erased;
  }
  const TimedListpack hash(place_->bytes());
  const ListpackView view(hash.listpack());
  const ListpackView::Position at = view.Find(name, view.first(), 1);
  if (at == view.end()) return false;
  if (hash.earliest_ms() == Field::kNoDeadline) {
    ListpackInPlace bytes(*place_);
    Listpack(bytes).Erase(at, 2);
  } else {
    std::vector<int64_t> times_ms = TimesOfFields(hash);
    times_ms.erase(times_ms.begin() + static_cast<ptrdiff_t>(FieldsBefore(view, at)));
    PackedBlock bytes(hash.listpack());
    Listpack(bytes).Erase(at, 2);
    place_->Pack(TimedListpack::Encode(bytes.bytes(), times_ms));
  }
  NoteErased();
  return true;
}

// Erasing the place is a change of its own.
void HashWriter::NoteErased() { size() == 0 ? place_->Erase() : place_->NoteChanges(1); }

bool HashWriter::EraseDue(int64_t now_ms, size_t lines,
                          absl::FunctionRef<void(std::string_view)> visit) {
  if (!place_->exists()) return true;
  if (!is_table()) {
    EraseDuePacked(now_ms, visit);
    return true;
  }
  size_t erased = 0;
  bool round_ends = false;
  place_->Change([&](Object& object) {
    round_ends = table(object).EraseDue(now_ms, lines, [&](const Field& field) {
      visit(field.name());
      ++erased;
    });
  });
  if (erased > 0) NoteErased();
  return round_ends || !place_->exists();
}

void HashWriter::EraseDuePacked(int64_t now_ms, absl::FunctionRef<void(std::string_view)> visit) {
  const TimedListpack hash(place_->bytes());
  if (hash.earliest_ms() == Field::kNoDeadline || hash.earliest_ms() > now_ms) return;
  PackedBlock kept(Listpack::Empty());
  std::vector<int64_t> times_ms;
  HashReader(*place_, INT64_MIN).ForEach([&](const HashField& field) {
    if (field.deadline_ms != Field::kNoDeadline && field.deadline_ms <= now_ms) {
      PackedScratch scratch;
      return visit(field.name.View(scratch));
    }
    Listpack(kept).Append({field.name, field.value});
    times_ms.push_back(field.deadline_ms);
  });
  if (times_ms.empty()) return place_->Erase();
  place_->Pack(TimedListpack::Encode(kept.bytes(), times_ms));
  place_->NoteChanges(1);
}

void HashWriter::BecomeTable() {
  auto object = std::make_unique<TableObject>(rules_.hash_seed);
  HashReader(*place_, INT64_MIN).ForEach([&](const HashField& field) {
    PackedScratch of_name, of_value;
    CHECK(
        object->table.Set(field.name.View(of_name), field.value.View(of_value), field.deadline_ms));
  });
  place_->Unpack(std::move(object));
}

void HashWriter::TakePacked(std::string_view bytes) {
  place_->Create(bytes);
  if (!Fits(size(), LongestText(*place_))) BecomeTable();
}

}  // namespace norn
