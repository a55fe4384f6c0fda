// The string operations of Db: what is stored how, and what can be changed in place.

#include <algorithm>
#include <cstdlib>
#include <cstring>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/work_pace.h"
#include "engine/keyspace/db.h"
#include "engine/keyspace/keyspace.h"

namespace norn {
namespace {

// An integer if that prints back as the same bytes. Most values fail on their first byte.
bool ParseCanonical(std::string_view value, int64_t* integer) {
  if (value.empty() || value.size() > kInt64CharsMax) return false;
  if (value[0] != '-' && (value[0] < '0' || value[0] > '9')) return false;
  const std::optional<int64_t> parsed = ParseInt64(value);
  if (!parsed) return false;
  *integer = *parsed;
  return true;
}

ValueView IntegerView(int64_t integer) {
  ValueView view;
  view.encoding = Encoding::kInt;
  view.word = static_cast<uint64_t>(integer);
  return view;
}

ValueView EmbeddedView(std::string_view value) {
  ValueView view;
  view.embedded = value;
  return view;
}

ValueView BlockView(StringBlock* block) {
  ValueView view;
  view.encoding = Encoding::kOutside;
  view.word = reinterpret_cast<uint64_t>(block);
  return view;
}

ValueView EmbeddedOrNewBlock(std::string_view bytes) {
  return bytes.size() <= kEmbeddedBytesMax ? EmbeddedView(bytes)
                                           : BlockView(StringBlock::New(bytes));
}

// In the place of a block that is lent; bytes that are new are not set.
StringBlock* CopyOfLent(StringBlock* lent, size_t size_bytes) {
  StringBlock* copy = StringBlock::New(size_bytes);
  std::memcpy(copy->bytes(), lent->bytes(), std::min<size_t>(lent->size_bytes, size_bytes));
  StringBlock::Free(lent);
  return copy;
}

void ZeroFrom(std::span<char> bytes, size_t from) {
  if (bytes.size() > from) std::memset(bytes.data() + from, 0, bytes.size() - from);
}

}  // namespace

DetachedValue DetachedValue::String(std::string_view value) {
  int64_t integer;
  if (ParseCanonical(value, &integer)) return Integer(integer);
  DetachedValue detached;
  if (value.size() <= kEmbeddedBytesMax) {
    detached.embedded_ = value;
  } else {
    detached.word_ = reinterpret_cast<uint64_t>(StringBlock::New(value));
    detached.encoding_ = Encoding::kOutside;
  }
  return detached;
}

DetachedValue DetachedValue::String(std::string_view value, WorkPace& pace) {
  if (value.size() <= kEmbeddedBytesMax) return String(value);
  char* bytes = nullptr;
  DetachedValue detached = UnsetString(value.size(), &bytes);
  pace.Copy(value, bytes);
  return detached;
}

DetachedValue DetachedValue::UnsetString(size_t size_bytes, char** bytes) {
  CHECK(size_bytes > kEmbeddedBytesMax);
  StringBlock* const block = StringBlock::New(size_bytes);
  DetachedValue detached;
  detached.word_ = reinterpret_cast<uint64_t>(block);
  detached.encoding_ = Encoding::kOutside;
  *bytes = block->bytes();
  return detached;
}

DetachedValue DetachedValue::Integer(int64_t value) {
  DetachedValue detached;
  detached.encoding_ = Encoding::kInt;
  detached.word_ = static_cast<uint64_t>(value);
  return detached;
}

void Db::SetString(const Key& key, std::string_view value, const SetStringOptions& options,
                   const Moment& moment) {
  SetString(key, FindForWrite(key, moment), value, options, moment);
}

void Db::SetString(const Key& key, EntryRef found, std::string_view value,
                   const SetStringOptions& options, const Moment& moment) {
  NoteChange(key);
  int64_t deadline_ms = options.deadline_ms;
  if (options.keep_deadline) deadline_ms = found ? found->deadline_ms() : kNoDeadline;
  const uint32_t access = found ? 0 : InitialAccess(moment.now_ms, keyspace_->access_policy());
  int64_t integer;
  if (ParseCanonical(value, &integer))
    return Store(key, found, IntegerView(integer), deadline_ms, access);
  if (value.size() >= keyspace_->compression().bytes_min &&
      StoreCompressed(key, found, value, deadline_ms, access)) {
    return;
  }
  if (value.size() <= kEmbeddedBytesMax) {
    Store(key, found, EmbeddedView(value), deadline_ms, access);
  } else if (!found || !OverwriteBlock(found, value, deadline_ms)) {
    Store(key, found, BlockView(StringBlock::New(value)), deadline_ms, access);
  }
}

void Db::SetBlock(const Key& key, EntryRef found, StringBlock* block,
                  const SetStringOptions& options, const Moment& moment) {
  CHECK(block->size_bytes > kEmbeddedBytesMax);
  NoteChange(key);
  int64_t deadline_ms = options.deadline_ms;
  if (options.keep_deadline) deadline_ms = found ? found->deadline_ms() : kNoDeadline;
  const uint32_t access = found ? 0 : InitialAccess(moment.now_ms, keyspace_->access_policy());
  StoreOrCompress(key, found, BlockView(block), deadline_ms, access);
}

// A string that was changed in place is likely to be changed again.
void Db::StoreOrCompress(const Key& key, EntryRef found, const ValueView& value,
                         int64_t deadline_ms, uint32_t access) {
  CHECK(!value.compressed);
  const compression::CompressionPolicy& policy = keyspace_->compression();
  if (policy.on() && value.type == ValueType::kString && value.encoding != Encoding::kInt &&
      !value.modified) {
    const std::string_view text =
        value.encoding == Encoding::kOutside ? value.block()->view() : value.embedded;
    if (text.size() >= policy.bytes_min && StoreCompressed(key, found, text, deadline_ms, access))
      return EntryBuilder::FreeOutside(value);
  }
  Store(key, found, value, deadline_ms, access);
}

bool Db::StoreCompressed(const Key& key, EntryRef found, std::string_view value,
                         int64_t deadline_ms, uint32_t access) {
  const compression::CompressionPolicy& policy = keyspace_->compression();
  CHECK(value.size() >= policy.bytes_min);
  const std::string_view bytes =
      policy.compressor->Compress(value, CompressedBytesMax(value.size()), policy);
  if (bytes.empty()) return false;
  ValueView view = EmbeddedOrNewBlock(bytes);
  view.compressed = true;
  Store(key, found, view, deadline_ms, access);
  return true;
}

// A long string over one in a block of the very size that it would get anyway: no allocation.
bool Db::OverwriteBlock(EntryRef found, std::string_view value, int64_t deadline_ms) {
  Entry* entry = found.entry_;
  if (!entry->IsString() || entry->IsCompressed() || entry->encoding() != Encoding::kOutside)
    return false;
  if (entry->has_deadline() != (deadline_ms != kNoDeadline)) return false;
  StringBlock* block = entry->value().block();
  if (AllocationBytes(sizeof(StringBlock) + value.size()) != block->UsedBytes()) return false;
  BeforeWrite(*found, found.at_);  // first: a snapshot may borrow the block
  if (block->IsLent() && !NORN_PLANTED("lent-value")) return false;
  std::memmove(block->bytes(), value.data(), value.size());
  block->size_bytes = value.size();
  EntryBuilder::Overwrite(entry, BlockView(block));
  if (entry->has_deadline()) EntryBuilder::OverwriteDeadline(entry, deadline_ms);
  return true;
}

void Db::SetInteger(const Key& key, EntryRef found, int64_t value) {
  CHECK(found->IsString());
  NoteChange(key);
  Store(key, found, IntegerView(value), found->deadline_ms(), 0);
}

std::span<char> Db::ResizeString(const Key& key, EntryRef found, size_t size_bytes,
                                 const Moment& moment) {
  NoteChange(key);
  if (!found) {
    const uint32_t access = InitialAccess(moment.now_ms, keyspace_->access_policy());
    Store(key, {}, EmbeddedView(""), kNoDeadline, access);
    found = FindAny(key);
  } else if (found->IsCompressed()) {
    StringScratch scratch;
    Store(key, found, EmbeddedOrNewBlock(found->String(scratch)), found->deadline_ms(), 0);
    found = FindAny(key);
  }
  CHECK(found->IsString());
  BeforeWrite(*found, found.at_);
  if (found->encoding() == Encoding::kOutside) return ResizeBlock(found, size_bytes);
  return ResizeEmbedded(found, size_bytes);
}

std::span<char> Db::ResizeBlock(EntryRef found, size_t size_bytes) {
  Entry* entry = found.entry_;
  contents_.RemoveOutside(*entry);
  StringBlock* block = entry->value().block();
  const size_t old_bytes = block->size_bytes;
  if (block->IsLent()) {
    block = CopyOfLent(block, size_bytes);
  } else {
    block = StringBlock::Resize(block, size_bytes);
  }
  EntryBuilder::SetWord(entry, reinterpret_cast<uint64_t>(block));
  EntryBuilder::SetModified(entry);
  contents_.AddOutside(*entry);
  const std::span<char> bytes(block->bytes(), size_bytes);
  ZeroFrom(bytes, old_bytes);
  return bytes;
}

// From an embedded string or an integer to an embedded string or a block.
std::span<char> Db::ResizeEmbedded(EntryRef found, size_t size_bytes) {
  Entry* entry = found.entry_;
  StringScratch scratch;
  const std::string_view old = entry->String(scratch);
  const size_t kept_bytes = std::min(old.size(), size_bytes);
  if (size_bytes > kEmbeddedBytesMax) {
    StringBlock* block = StringBlock::NewZeroed(size_bytes);
    std::memcpy(block->bytes(), old.data(), kept_bytes);
    entry = Rebuild(found, BlockView(block), entry->deadline_ms());
    EntryBuilder::SetModified(entry);
    contents_.AddOutside(*entry);
    return {block->bytes(), size_bytes};
  }
  char resized[kEmbeddedBytesMax];
  std::memcpy(resized, old.data(), kept_bytes);
  ZeroFrom({resized, size_bytes}, kept_bytes);
  ValueView view = EmbeddedView({resized, size_bytes});
  view.modified = true;
  if (!EntryBuilder::Overwrite(entry, view)) {
    entry = Rebuild(found, view, entry->deadline_ms());
  }
  return EntryBuilder::EmbeddedBytes(entry);
}

}  // namespace norn
