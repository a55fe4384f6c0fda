#pragma once
// What value-compression would save, by the server's own compressor on a sample. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "net/compare/value_sample.h"

namespace norn::net::compare {

struct CompressionEstimate {
  double stored_share = 1;   // of the memory of eligible strings
  uint64_t saved_bytes = 0;  // on all servers, less their dictionaries
};

// Returns nullopt if the sample is too small to make a dictionary and test it.
std::optional<CompressionEstimate> EstimateCompression(const ValueSample& sample);

// Returns lines for the user, the result first. None has a key or a value.
std::vector<std::string> DescribeEstimate(const ValueSample& sample,
                                          const std::optional<CompressionEstimate>& estimate);

}  // namespace norn::net::compare
