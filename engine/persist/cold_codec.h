#pragma once
// DumpCodec: encodes the objects of cold values (engine/tier/rules.md): those of core types as DUMP
// payloads, and those of named types as their images.

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/config/data_options.h"
#include "engine/env/executor.h"
#include "engine/keyspace/cold_values.h"

namespace norn::persist {

class DumpCodec final : public ColdCodec {
 public:
  // `executor` is null where only one thread uses the codec, and otherwise outlives it.
  explicit DumpCodec(env::Executor* executor);

  // Takes the options on which decoding depends. One caller at a time.
  void Adopt(const config::DataOptions& options);

  std::optional<uint8_t> TagOf(const NamedType& type) const override;
  const NamedType& TypeOfTag(uint8_t tag) const override;
  void Encode(const Entry& entry, ByteBuffer& out) const override;
  DetachedValue Decode(std::string_view payload, uint64_t hash_seed) const override;

 private:
  uint64_t CompareAndSwap(env::SharedWord* word, uint64_t expected, uint64_t desired) const;

  env::Executor* const executor_;
  mutable std::vector<env::SharedWord> options_;  // by kDecodeOptions
};

}  // namespace norn::persist
