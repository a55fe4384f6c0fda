#pragma once
// A copy of an entry with a compressed string. It stays compressed, and keeps its dictionary alive whatever happens to the key.

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "engine/compression/dictionary_refs.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/entry_builder.h"
#include "engine/keyspace/value_views.h"

namespace norn {

class CompressedCopy {
 public:
  // Requires entry.IsCompressed().
  explicit CompressedCopy(const Entry& entry)
      : key_(entry.key()),
        bytes_(entry.compressed()),
        deadline_ms_(entry.deadline_ms()),
        access_(entry.access()) {
    dictionary_.Add(bytes_);
  }

  size_t UsedBytes() const { return sizeof(*this) + key_.size() + bytes_.size(); }

  // The entry equals the original, and is valid only during the call.
  void Visit(absl::FunctionRef<void(const Entry&)> visit) const {
    const ValueView value = CompressedView(bytes_);
    visit(*EntryBuilder::NewLoose(key_, deadline_ms_, access_, value));
    EntryBuilder::FreeOutside(value);
  }

 private:
  std::string key_;
  std::string bytes_;
  int64_t deadline_ms_;
  uint32_t access_;
  compression::DictionaryRefs dictionary_;
};

}  // namespace norn
