#pragma once
// A uniform sample of the strings that value-compression would try, from all databases of some servers. It only reads, and its size is
// bounded: 20,000 keys and 32 MiB of values.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "net/peer/server_link.h"

namespace norn::net::compare {

struct ValueSample {
  size_t bytes_min = 1;  // shorter strings are not eligible
  size_t servers = 0;
  uint64_t keys = 0;        // on all servers
  uint64_t data_bytes = 0;  // their memory, without compression
  uint64_t sampled_keys = 0;
  uint64_t eligible_keys = 0;   // of the sampled ones
  uint64_t eligible_bytes = 0;  // the StringMemoryBytes of their values
  std::vector<std::string> values =
      {};                    // of distinct eligible keys, in random order; none is empty
  bool has_touched = false;  // a server refused CLIENT NO-TOUCH
};

// Errors name no key and no value. FailedPrecondition: a server refuses a command. Requires bytes_min > 0. Parks.
absl::StatusOr<ValueSample> SampleValues(env::Env& env, const Dialer& dialer,
                                         std::span<const std::string> addresses, size_t bytes_min);

}  // namespace norn::net::compare
