#include "engine/keyspace/detached_value.h"

#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/work_pace.h"
#include "engine/keyspace/entry_builder.h"
#include "engine/keyspace/value_views.h"

namespace norn {

DetachedValue::DetachedValue(const ValueView& owned, uint32_t access)
    : type_(owned.type),
      encoding_(owned.encoding),
      modified_(owned.modified),
      access_(access),
      word_(owned.word) {
  if (!owned.embedded.empty()) embedded_ = owned.embedded;
}

DetachedValue DetachedValue::String(std::string_view value) {
  const std::optional<int64_t> integer = CanonicalInteger(value);
  return DetachedValue(integer ? IntegerView(*integer) : EmbeddedOrNewBlock(value));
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
  *bytes = block->bytes();
  return DetachedValue(BlockView(block));
}

DetachedValue DetachedValue::Integer(int64_t value) { return DetachedValue(IntegerView(value)); }

DetachedValue DetachedValue::Packed(ValueType type, std::string_view bytes) {
  return DetachedValue(EmbeddedOrNewBlock(bytes, type));
}

DetachedValue DetachedValue::OfObject(ValueType type, std::unique_ptr<Object> object) {
  return DetachedValue(ObjectView(std::move(object), type));
}

DetachedValue DetachedValue::CopyOf(const Entry& entry) {
  CHECK(!entry.IsCold());
  if (entry.IsCompressed()) {
    StringScratch scratch;
    return DetachedValue(EmbeddedOrNewBlock(entry.String(scratch)), entry.access());
  }
  ValueView view = entry.value();
  if (view.encoding == Encoding::kOutside) {
    view.word = reinterpret_cast<uint64_t>(StringBlock::New(view.block()->view()));
  } else if (view.encoding == Encoding::kObject) {
    view.word = reinterpret_cast<uint64_t>(view.object()->Copy().release());
  }
  return DetachedValue(view, entry.access());
}

DetachedValue DetachedValue::TakeFrom(const Entry& entry) {
  const ValueView view = entry.value();
  if (view.encoding == Encoding::kOutside && view.block()->IsLent()) {
    StringBlock::Free(view.block());  // it stays with this shard until the loans are back
    return CopyOf(entry);
  }
  DetachedValue value(view, entry.access());
  if (view.compressed) {
    value.dictionary_ = std::make_unique<compression::DictionaryRefs>();
    value.dictionary_->Add(entry.compressed());
  }
  return value;
}

DetachedValue::DetachedValue(DetachedValue&& other) noexcept { *this = std::move(other); }

DetachedValue& DetachedValue::operator=(DetachedValue&& other) noexcept {
  std::swap(type_, other.type_);
  std::swap(encoding_, other.encoding_);
  std::swap(modified_, other.modified_);
  std::swap(access_, other.access_);
  std::swap(embedded_, other.embedded_);
  std::swap(word_, other.word_);
  std::swap(dictionary_, other.dictionary_);
  return *this;
}

DetachedValue::~DetachedValue() { EntryBuilder::FreeOutside(View()); }

ValueView DetachedValue::View() const {
  ValueView view;
  view.type = type_;
  view.encoding = encoding_;
  view.modified = modified_;
  view.embedded = embedded_;
  view.word = word_;
  view.compressed = dictionary_ != nullptr;
  return view;
}

}  // namespace norn
