#include "engine/compression/dictionary_refs.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/compression/value_codec.h"

namespace norn::compression {

std::vector<DictionaryRefs::Ref>::iterator DictionaryRefs::Find(const ValueDecoder* decoder) {
  return std::ranges::find(refs_, decoder, [](const Ref& ref) { return ref.decoder.get(); });
}

void DictionaryRefs::Add(std::string_view compressed) {
  const ValueDecoder* const decoder = DecoderOf(compressed);
  if (decoder == nullptr) return;
  auto ref = Find(decoder);
  if (ref == refs_.end()) ref = refs_.insert(ref, Ref{decoder->shared_from_this()});
  ++ref->values;
}

void DictionaryRefs::Remove(std::string_view compressed) {
  const ValueDecoder* const decoder = DecoderOf(compressed);
  if (decoder == nullptr) return;
  const auto ref = Find(decoder);
  CHECK(ref != refs_.end());
  if (--ref->values == 0) refs_.erase(ref);
}

}  // namespace norn::compression
