#pragma once
// Compresses a node's values, and learns dictionaries from them on the way.
//
// Each executor has its own zstd context and a reference to the active dictionaries. The samples and the table are shared, under a lock
// that is never held while zstd runs. A write that finds it taken is not sampled. Nothing here parks.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "engine/compression/value_codec.h"
#include "engine/env/executor.h"

namespace norn::compression {

class SampleRound;
class ValueCompressor;

struct CompressionPolicy {
  bool on() const { return bytes_min != SIZE_MAX; }
  CompressionPolicy ForShortage() const {
    CompressionPolicy policy = *this;
    policy.plain_bytes_max = kGrownBytesMax;
    return policy;
  }

  size_t bytes_min = SIZE_MAX;  // at least 1
  ValueCompressor* compressor = nullptr;
  uint64_t memory_bytes = UINT64_MAX;  // for all data; it limits the number of dictionaries
  bool forced = false;  // for tests: keep every result and every dictionary, whatever they save
  uint32_t plain_bytes_max = kPlainBytesMax;
  bool operator==(const CompressionPolicy&) const = default;
};

struct CompressorStats {
  uint64_t dictionaries = 0;
  uint64_t dictionary_bytes = 0;
  uint64_t adopted = 0;  // dictionaries, since the start
  uint64_t failed = 0;   // attempts that saved too little
  uint64_t skipped = 0;  // values not tried, since similar ones have failed
};

class ValueCompressor {
 public:
  // `executor` outlives this. Null: there is only one thread.
  explicit ValueCompressor(env::Executor* executor);
  ~ValueCompressor();

  // Returns the bytes of value_codec.h, or nothing if the value is too long or they would exceed `bytes_max`. They and their dictionary
  // stay valid until this executor's next call. Requires a value that is not empty.
  std::string_view Compress(std::string_view value, size_t bytes_max,
                            const CompressionPolicy& policy);

  // Frees what was not used since the last call. Each executor calls it about once a second.
  void Tick();
  // The part of that which frees dictionaries.
  void FreeUnused();
  // Drops the samples and retires all dictionaries, which hold pieces of earlier values.
  void Forget();
  CompressorStats Stats();
  // False: the node has never had a compressed value.
  bool WasUsed();

 private:
  struct PerExecutor;
  struct Shared;
  class Lock;

  PerExecutor& Here();
  void Train(const SampleRound& round, const CompressionPolicy& policy, PerExecutor& here);

  env::Executor* const executor_;
  std::vector<PerExecutor> executors_;
  const std::unique_ptr<Shared> shared_;
};

}  // namespace norn::compression
