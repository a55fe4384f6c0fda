#include "engine/persist/aof/base_fingerprint.h"

#include <algorithm>
#include <span>
#include <string>

#include "engine/base/hash.h"

namespace norn::persist {

absl::StatusOr<uint64_t> FingerprintOfBase(env::File& file) {
  constexpr uint64_t kSampleBytes = 4096;
  const absl::StatusOr<uint64_t> size = file.Size();
  if (!size.ok()) return size.status();
  std::string sample(std::min(*size, kSampleBytes), '\0');
  uint64_t fingerprint = *size;
  for (const uint64_t begin : {uint64_t{0}, *size - sample.size()}) {
    for (size_t filled = 0; filled < sample.size();) {
      const absl::StatusOr<size_t> read =
          file.Read(begin + filled, std::span(sample).subspan(filled));
      if (!read.ok()) return read.status();
      if (*read == 0) return absl::DataLossError("the base became shorter while it was read");
      filled += *read;
    }
    fingerprint = HashBytes(sample, fingerprint);
  }
  return fingerprint;
}

}  // namespace norn::persist
