#include "engine/keyspace/entry.h"

#include <bit>
#include <cstdlib>

#include "engine/base/check.h"
#include "engine/base/value_block.h"
#include "engine/base/work.h"
#include "engine/compression/value_codec.h"
#include "engine/keyspace/entry_builder.h"
#include "engine/keyspace/reclaimer.h"
#include "engine/structs/timed_listpack.h"
#include "engine/tier/record.h"

namespace norn {
namespace {

constexpr size_t kLongBytes = 4 * 1024 * 1024;

// An empty view may point nowhere, which memmove must not be given. The bytes may overlap.
void CopyBytes(char* to, std::string_view from) {
  if (!from.empty()) std::memmove(to, from.data(), from.size());
}

bool HasFieldTtls(ValueType type, std::string_view packed) {
  return type == ValueType::kHash && TimedListpack::EarliestOf(packed) != kNoDeadline;
}

// Writes the header of a block that is not lent. `allocation` is a result of AllocationBytes.
StringBlock* InitBlock(void* memory, size_t allocation, size_t size_bytes) {
  CHECK(memory != nullptr);
  auto* const block = static_cast<StringBlock*>(memory);
  const auto shift = static_cast<size_t>(std::bit_width(allocation)) - 3;
  block->size_class = (shift << 2) | ((allocation >> shift) & 3);
  block->size_bytes = size_bytes;
  block->loans = 0;
  block->dropped = 0;
  CHECK(block->UsedBytes() == allocation);
  CHECK(block->size_bytes == size_bytes);
  return block;
}

}  // namespace

// ---- StringBlock ----

StringBlock* StringBlock::New(size_t size_bytes) {
  const size_t allocation = AllocationBytes(sizeof(StringBlock) + size_bytes);
  return InitBlock(AllocateValueBlock(allocation), allocation, size_bytes);
}

StringBlock* StringBlock::NewZeroed(size_t size_bytes) {
  const size_t allocation = AllocationBytes(sizeof(StringBlock) + size_bytes);
  return InitBlock(std::calloc(allocation, 1), allocation, size_bytes);
}

StringBlock* StringBlock::New(std::string_view value) {
  StringBlock* block = New(value.size());
  CopyBytes(block->bytes(), value);
  return block;
}

StringBlock* StringBlock::Resize(StringBlock* block, size_t size_bytes) {
  if (block->IsLent()) {  // L1
    StringBlock* const copy = New(size_bytes);
    CopyBytes(copy->bytes(), block->view().substr(0, size_bytes));
    Free(block);
    return copy;
  }
  if (const size_t capacity = block->capacity_bytes(); size_bytes > capacity) {
    // A long one less, in proportion: what it has ahead counts towards maxmemory.
    const size_t part = capacity < kLongBytes ? 4 : 16;
    const size_t wanted = std::max(size_bytes, capacity + capacity / part);
    const size_t allocation = AllocationBytes(sizeof(StringBlock) + wanted);
    return InitBlock(std::realloc(block, allocation), allocation, size_bytes);
  }
  block->size_bytes = size_bytes;
  return block;
}

void CopyAround(std::string_view before, size_t at, size_t removed, size_t inserted, char* to) {
  std::memcpy(to, before.data(), at);
  std::memcpy(to + at + inserted, before.data() + at + removed, before.size() - at - removed);
}

StringBlock* StringBlock::Splice(StringBlock* block, size_t at, size_t removed, size_t inserted) {
  const size_t behind = block->size_bytes - at - removed;
  const size_t size_bytes = at + inserted + behind;
  const size_t wanted_bytes = AllocationBytes(sizeof(StringBlock) + size_bytes);
  if (wanted_bytes < block->UsedBytes() / 2 || size_bytes > block->capacity_bytes()) {
    StringBlock* resized = New(size_bytes);
    CopyAround(block->view(), at, removed, inserted, resized->bytes());
    Free(block);
    block = resized;
  } else {
    std::memmove(block->bytes() + at + inserted, block->bytes() + at + removed, behind);
    block->size_bytes = size_bytes;
  }
  return block;
}

void StringBlock::Free(StringBlock* block) {
  if (__builtin_expect(block->IsLent(), 0)) {
    CHECK(!block->dropped);
    block->dropped = 1;
  } else {
    std::free(block);
  }
}

void StringBlock::TakeBack(StringBlock* block) {
  CHECK(block->IsLent());
  --block->loans;
  if (!block->IsLent() && block->dropped) std::free(block);
}

size_t CompressedBytesMax(size_t length) {
  if (length <= kEmbeddedBytesMax) return length * 7 / 8;
  const size_t bytes = AllocationBytes(sizeof(StringBlock) + length) / 8 * 7;
  const size_t size_class = bytes & ~(std::bit_floor(bytes) / 4 - 1);
  return std::max(size_class - sizeof(StringBlock), kEmbeddedBytesMax);
}

// ---- Entry ----

std::string_view Entry::String(StringScratch& scratch) const {
  if (IsCompressed()) [[unlikely]]
    return compression::Expand(compressed(), scratch.expanded);
  switch (encoding()) {
    case Encoding::kEmbedded:
      return {reinterpret_cast<const char*>(this) + ValueOffset(), value_bytes_};
    case Encoding::kOutside:
      return value().block()->view();
    case Encoding::kInt:
      return {scratch.digits, FormatInt64(Integer(), scratch.digits)};
    case Encoding::kObject:
    case Encoding::kCold:
      break;
  }
  CHECK(IsString());
  CHECK(!IsCold());
  return {};
}

size_t Entry::StringLength() const {
  if (IsCompressed()) return compression::PlainLength(compressed());
  if (encoding() == Encoding::kEmbedded) return value_bytes_;
  StringScratch scratch;
  return String(scratch).size();
}

std::string_view Entry::packed() const {
  CHECK(IsPacked());
  return StoredBytes();
}

std::string_view Entry::compressed() const {
  CHECK(IsCompressed());
  return StoredBytes();
}

std::string_view Entry::StoredBytes() const {
  if (has_word()) return reinterpret_cast<const StringBlock*>(LoadWord(WordOffset()))->view();
  return {reinterpret_cast<const char*>(this) + ValueOffset(), value_bytes_};
}

int64_t Entry::Integer() const {
  CHECK(encoding() == Encoding::kInt);
  return static_cast<int64_t>(LoadWord(WordOffset()));
}

ValueView Entry::value() const {
  ValueView view;
  view.type = type();
  view.encoding = encoding();
  view.modified = (flags_ & kModified) != 0;
  view.compressed = IsCompressed();
  if (has_word()) {
    view.word = LoadWord(WordOffset());
  } else {
    view.embedded = {reinterpret_cast<const char*>(this) + ValueOffset(), value_bytes_};
  }
  return view;
}

std::string_view Entry::EncodingName() const {
  constexpr size_t kEmbstrBytesMax = 44;
  CHECK(IsString() && !IsCold());
  if (encoding() == Encoding::kInt) return "int";
  const bool embstr = encoding() == Encoding::kEmbedded && StringLength() <= kEmbstrBytesMax &&
                      (flags_ & kModified) == 0;
  return embstr ? "embstr" : "raw";
}

size_t Entry::SizeBytes() const {
  return EntryPool::RoundUp(ValueOffset() + (has_word() ? 0 : value_bytes_));
}

size_t Entry::OutsideBytes() const {
  switch (encoding()) {
    case Encoding::kOutside:
      return value().block()->UsedBytes();
    case Encoding::kObject:
      return object()->UsedBytes();
    default:
      return 0;
  }
}

size_t Entry::ColdBytes() const {
  return IsCold() ? tier::ColdAddress(LoadWord(WordOffset())).size_bytes() : 0;
}

Movable Entry::MovableLongEmbedded() const {
  // A record's header is longer than an entry's.
  const Movable value{SizeBytes() - ValueOffset(),
                      SizeBytes() + tier::kRecordAlignment + (IsCompressed() ? StringLength() : 0)};
  const bool stays = value.memory_bytes < kMovableBytesMin ||
                     value.record_bytes > tier::kRecordBytesInEveryFile ||
                     HasFieldTtls(type(), StoredBytes());
  return stays ? Movable() : value;
}

size_t Entry::PlainBytes() const {
  if (!IsCompressed()) return SizeBytes() + OutsideBytes() + ColdBytes();
  const size_t length = StringLength();
  const size_t inside = length <= kEmbeddedBytesMax ? length : sizeof(uint64_t);
  return EntryPool::RoundUp(WordOffset() + KeyBytes() + inside) + StringMemoryBytes(length) -
         inside;
}

// ---- EntryBuilder ----

uint8_t EntryBuilder::FlagsOf(const ValueView& value) {
  return (value.modified ? Entry::kModified : 0) | (value.compressed ? Entry::kCompressed : 0) |
         (value.encoding == Encoding::kCold ? Entry::kIdle : 0);
}

size_t EntryBuilder::BytesFor(size_t key_bytes, bool has_deadline, const ValueView& value) {
  const size_t wide = key_bytes > 255 ? 8 : 0;
  const size_t value_bytes =
      value.encoding == Encoding::kEmbedded ? value.embedded.size() : sizeof(value.word);
  return 8 + wide + (has_deadline ? 8 : 0) + key_bytes + value_bytes;
}

Entry* EntryBuilder::New(EntryPool& pool, std::string_view key, int64_t deadline_ms,
                         uint32_t access, const ValueView& value) {
  void* const memory = pool.Allocate(BytesFor(key.size(), deadline_ms != kNoDeadline, value));
  Entry* const entry = Construct(memory, key, deadline_ms, access, value);
  if (const Movable movable = entry->MovableEmbedded()) pool.movable().Add(movable);
  return entry;
}

EntryBuilder::Loose EntryBuilder::NewLoose(std::string_view key, int64_t deadline_ms,
                                           uint32_t access, const ValueView& value) {
  void* const memory = operator new(BytesFor(key.size(), deadline_ms != kNoDeadline, value));
  return Loose(Construct(memory, key, deadline_ms, access, value));
}

[[gnu::always_inline]] inline Entry* EntryBuilder::Construct(void* memory, std::string_view key,
                                                             int64_t deadline_ms, uint32_t access,
                                                             const ValueView& value) {
  const bool has_deadline = deadline_ms != kNoDeadline;
  Entry* entry = new (memory) Entry();
  entry->set_access(access);
  entry->kind_ = static_cast<uint32_t>(value.type) << 4 | static_cast<uint32_t>(value.encoding);
  entry->flags_ = static_cast<uint8_t>((has_deadline ? Entry::kHasDeadline : 0) |
                                       (key.size() > 255 ? Entry::kWide : 0) | FlagsOf(value));
  entry->key_bytes_ = static_cast<uint8_t>(key.size() > 255 ? 0 : key.size());
  entry->value_bytes_ = 0;
  if (key.size() > 255) entry->StoreWord(8, key.size());
  if (has_deadline) entry->StoreWord(entry->DeadlineOffset(), static_cast<uint64_t>(deadline_ms));
  if (entry->has_word()) entry->StoreWord(entry->WordOffset(), value.word);
  char* base = reinterpret_cast<char*>(entry);
  CopyBytes(base + entry->KeyOffset(), key);
  if (!entry->has_word()) {
    CHECK(value.embedded.size() <= 255);
    entry->value_bytes_ = static_cast<uint8_t>(value.embedded.size());
    CopyBytes(base + entry->ValueOffset(), value.embedded);
  }
  return entry;
}

bool EntryBuilder::Overwrite(Entry* entry, const ValueView& value) {
  if (value.encoding != entry->encoding() || value.type != entry->type()) return false;
  if (value.encoding != Encoding::kEmbedded) {
    entry->StoreWord(entry->WordOffset(), value.word);
  } else {
    const size_t offset = entry->ValueOffset();
    if (EntryPool::RoundUp(offset + value.embedded.size()) !=
        EntryPool::RoundUp(offset + entry->value_bytes_)) {
      return false;
    }
    // Entry::MovableEmbedded must not change.
    if (value.embedded.size() > kMovableBytesMin - 8 &&
        (value.compressed || entry->IsCompressed() ||
         HasFieldTtls(value.type, value.embedded) !=
             HasFieldTtls(value.type, entry->StoredBytes()))) {
      return false;
    }
    entry->value_bytes_ = static_cast<uint8_t>(value.embedded.size());
    // The value may be a part of what it replaces.
    CopyBytes(reinterpret_cast<char*>(entry) + offset, value.embedded);
  }
  entry->flags_ = static_cast<uint8_t>((entry->flags_ & kFlagsOfKey) | FlagsOf(value));
  return true;
}

void EntryBuilder::OverwriteForm(Entry* entry, const ValueView& value) {
  CHECK(entry->has_word() && value.encoding != Encoding::kEmbedded);
  entry->kind_ = static_cast<uint32_t>(value.type) << 4 | static_cast<uint32_t>(value.encoding);
  Overwrite(entry, value);
}

void EntryBuilder::OverwriteDeadline(Entry* entry, int64_t deadline_ms) {
  CHECK(entry->has_deadline());
  CHECK(deadline_ms != kNoDeadline);
  entry->StoreWord(entry->DeadlineOffset(), static_cast<uint64_t>(deadline_ms));
}

void EntryBuilder::SetWord(Entry* entry, uint64_t word) {
  CHECK(entry->has_word());
  entry->StoreWord(entry->WordOffset(), word);
}

std::span<char> EntryBuilder::EmbeddedBytes(Entry* entry) {
  CHECK(entry->encoding() == Encoding::kEmbedded);
  return {reinterpret_cast<char*>(entry) + entry->ValueOffset(), entry->value_bytes_};
}

void EntryBuilder::FreeShell(EntryPool& pool, Entry* entry) {
  if (const Movable movable = entry->MovableEmbedded()) pool.movable().Remove(movable);
  pool.Free(entry, entry->SizeBytes());
}

void EntryBuilder::Free(EntryPool& pool, Entry* entry) {
  FreeOutside(entry->value());
  FreeShell(pool, entry);
}

void EntryBuilder::FreeOutside(const ValueView& value) {
  if (value.encoding == Encoding::kOutside) StringBlock::Free(value.block());
  if (value.encoding != Encoding::kObject) return;
  // A command may delete any number of small values.
  const size_t effort = value.object()->FreeEffort();
  if (effort > Reclaimer::kEffortAtOnce) NoteWork(effort);
  delete value.object();
}

}  // namespace norn
