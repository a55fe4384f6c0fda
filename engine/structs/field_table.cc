#include "engine/structs/field_table.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <new>

#include "engine/base/allocation.h"
#include "engine/base/check.h"
#include "engine/base/value_block.h"
#include "engine/base/varint.h"
#include "engine/structs/block_mover.h"

namespace norn {
namespace {

char* CopyText(std::string_view text, char* out) {
  if (!text.empty()) std::memcpy(out, text.data(), text.size());
  return out + text.size();
}

// A long value always has room for a deadline, so that giving it one copies nothing.
bool HasRoomForDeadline(bool has_deadline, size_t value_bytes) {
  constexpr size_t kLongValueBytes = 4096;
  return has_deadline || value_bytes >= kLongValueBytes;
}

// The allocator's smallest class holds a member of up to six bytes.
size_t FieldAllocationBytes(size_t bytes) { return bytes <= 8 ? 8 : AllocationBytes(bytes); }

}  // namespace

// ---- Field ----

Field* Field::New(const Parts& parts) {
  const bool has_value = !parts.value.empty();
  const bool has_deadline = parts.deadline_ms != kNoDeadline;
  const bool has_room = HasRoomForDeadline(has_deadline, parts.value.size());
  const size_t bytes = 1 + VarintBytes(parts.name.size()) +
                       (has_value ? VarintBytes(parts.value.size()) : 0) + (has_room ? 8 : 0) +
                       parts.name.size() + parts.value.size();
  void* memory = AllocateValueBlock(FieldAllocationBytes(bytes));
  Field* field = new (memory) Field;
  field->head_ =
      static_cast<uint8_t>((has_value ? kHasValue : 0) | (has_deadline ? kHasDeadline : 0));
  char* out = PutVarint(parts.name.size(), static_cast<char*>(memory) + 1);
  if (has_value) out = PutVarint(parts.value.size(), out);
  if (has_room) {
    std::memcpy(out, &parts.deadline_ms, sizeof(parts.deadline_ms));
    out += sizeof(parts.deadline_ms);
  }
  out = CopyText(parts.name, out);
  out = CopyText(parts.value, out);
  CHECK(out == static_cast<char*>(memory) + bytes);
  return field;
}

void Field::Free(Field* field) { std::free(field); }

Field::Parts Field::Read() const {
  Parts parts;
  const char* at = reinterpret_cast<const char*>(this) + 1;
  const size_t name_bytes = TakeVarint(at);
  const size_t value_bytes = (head_ & kHasValue) != 0 ? TakeVarint(at) : 0;
  if (HasRoomForDeadline(has_deadline(), value_bytes)) {
    std::memcpy(&parts.deadline_ms, at, sizeof(parts.deadline_ms));
    at += sizeof(parts.deadline_ms);
  }
  parts.name = {at, name_bytes};
  parts.value = {at + name_bytes, value_bytes};
  return parts;
}

size_t Field::AllocatedBytes() const {
  const Parts parts = Read();
  const char* end = parts.value.data() + parts.value.size();
  return FieldAllocationBytes(static_cast<size_t>(end - reinterpret_cast<const char*>(this)));
}

// A value of the same length goes over the old one.
bool Field::OverwriteValue(std::string_view value) {
  const Parts parts = Read();
  if (parts.value.size() != value.size()) return false;
  CopyText(value, const_cast<char*>(parts.value.data()));
  return true;
}

// ---- FieldTable ----

FieldTable::FieldTable(const FieldTable& other) : table_(other.table_.traits()) {
  other.ForEach([this](const Field& field) {
    const Field::Parts parts = field.Read();
    Insert(parts, table_.traits().Hash(field));
  });
}

FieldTable::~FieldTable() { FreeSome(SIZE_MAX); }

void FieldTable::Insert(const Field::Parts& parts, uint64_t hash) {
  Field* field = Field::New(parts);
  field_bytes_ += field->AllocatedBytes();
  LowerBound(parts.deadline_ms);
  table_.Insert(field, hash, field->has_deadline());
  NoteMoves();
}

void FieldTable::Replace(Table::Found found, const Field::Parts& parts) {
  Field* field = Field::New(parts);
  field_bytes_ += field->AllocatedBytes();
  field_bytes_ -= found.item->AllocatedBytes();
  LowerBound(parts.deadline_ms);
  table_.Replace(found.at, field, field->has_deadline());
  Field::Free(found.item);
}

void FieldTable::EraseAt(Table::Found found) {
  field_bytes_ -= found.item->AllocatedBytes();
  table_.Erase(found.at);
  NoteMoves();
  Field::Free(found.item);
}

void FieldTable::LowerBound(int64_t deadline_ms) {
  if (deadline_ms == Field::kNoDeadline) return;
  bound_ms_ = DeadlineCount() == 0 ? deadline_ms : std::min(bound_ms_, deadline_ms);
  round_bound_ms_ = std::min(round_bound_ms_, deadline_ms);
}

void FieldTable::NoteMoves() {
  if (due_point_ != 0 && table_.moved_by_last_call() > 0) round_bound_ms_ = INT64_MIN;
}

const Field* FieldTable::Find(std::string_view name) const {
  return table_.Find(name, table_.traits().HashOf(name)).item;
}

bool FieldTable::Set(std::string_view name, std::string_view value, int64_t deadline_ms) {
  const uint64_t hash = table_.traits().HashOf(name);
  const Table::Found found = table_.Find(name, hash);
  if (!found) {
    Insert({name, value, deadline_ms}, hash);
    return true;
  }
  if (found.item->deadline_ms() != deadline_ms || !found.item->OverwriteValue(value)) {
    Replace(found, {name, value, deadline_ms});
  }
  return false;
}

bool FieldTable::Add(std::string_view name) {
  const uint64_t hash = table_.traits().HashOf(name);
  if (table_.Find(name, hash)) return false;
  Insert({name, {}, Field::kNoDeadline}, hash);
  return true;
}

bool FieldTable::SetDeadline(std::string_view name, int64_t deadline_ms) {
  const Table::Found found = table_.Find(name, table_.traits().HashOf(name));
  if (!found) return false;
  Field::Parts parts = found.item->Read();
  parts.deadline_ms = deadline_ms;
  Field& field = *found.item;
  const bool has_deadline = deadline_ms != Field::kNoDeadline;
  if (!HasRoomForDeadline(field.has_deadline(), parts.value.size()) ||
      !HasRoomForDeadline(has_deadline, parts.value.size())) {
    Replace(found, parts);
    return true;
  }
  LowerBound(deadline_ms);
  std::memcpy(const_cast<char*>(parts.name.data()) - sizeof(deadline_ms), &deadline_ms,
              sizeof(deadline_ms));
  field.head_ = static_cast<uint8_t>((field.head_ & ~Field::kHasDeadline) |
                                     (has_deadline ? Field::kHasDeadline : 0));
  table_.SetMark(found.at, has_deadline);
  return true;
}

bool FieldTable::Erase(std::string_view name) {
  const Table::Found found = table_.Find(name, table_.traits().HashOf(name));
  if (!found) return false;
  EraseAt(found);
  return true;
}

bool FieldTable::EraseDue(int64_t now_ms, size_t lines,
                          absl::FunctionRef<void(const Field&)> visit) {
  constexpr size_t kLinesAtOnce = 8;
  while (lines > 0 && DeadlineCount() > 0) {
    if (due_point_ == 0) round_bound_ms_ = INT64_MAX;
    Table::Found due[7 * (kLinesAtOnce + 1)];
    size_t due_count = 0;
    const size_t work = table_.VisitMarked(
        &due_point_, std::min(lines, kLinesAtOnce), [&](Field& field, Table::Position at) {
          if (field.deadline_ms() <= now_ms) {
            due[due_count++] = {&field, at};
          } else {
            round_bound_ms_ = std::min(round_bound_ms_, field.deadline_ms());
          }
        });
    for (size_t i = 0; i < due_count; ++i) {
      visit(*due[i].item);
      field_bytes_ -= due[i].item->AllocatedBytes();
      table_.EraseKeepingSize(due[i].at);
      Field::Free(due[i].item);
    }
    table_.CompactSome(due_count / 8 + 1);
    NoteMoves();
    lines -= std::min(lines, work);
    if (due_point_ != 0) continue;
    if (round_bound_ms_ != INT64_MIN) bound_ms_ = round_bound_ms_;
    return true;
  }
  return DeadlineCount() == 0;
}

const Field* FieldTable::Random(Prng& prng) const { return table_.Random(prng).item; }

bool FieldTable::MoveSome(MoveCursor& cursor, BlockMover& mover) {
  cursor[0] = table_.MoveSome(
      cursor[0], mover, [&](Field& field) { return mover.Move(&field, field.AllocatedBytes()); });
  return cursor[0] == 0;
}

bool FieldTable::FreeSome(size_t effort) {
  // A segment has some 300 fields at most.
  return table_.ClearSome(std::max<size_t>(effort / 256, 1),
                          [](Field& field) { Field::Free(&field); });
}

void FieldTable::CheckInvariants() const {
  table_.CheckInvariants();
  size_t bytes = 0;
  size_t deadlines = 0;
  ForEach([&](const Field& field) {
    bytes += field.AllocatedBytes();
    deadlines += field.has_deadline() ? 1 : 0;
    CHECK(!field.has_deadline() || field.deadline_ms() >= bound_ms_);
  });
  CHECK(bytes == field_bytes_);
  CHECK(deadlines == DeadlineCount());
}

}  // namespace norn
