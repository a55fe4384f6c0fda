#include "net/compare/compression_estimate.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "engine/compression/value_compressor.h"
#include "engine/keyspace/entry.h"
#include "net/compare/differences.h"

namespace norn::net::compare {
namespace {

// Half of either is enough for a dictionary.
constexpr size_t kSampleValuesMin = 200;
constexpr size_t kSampleBytesMin = size_t{256} * 1024;

double ShareOf(uint64_t part, uint64_t whole) {
  return whole == 0 ? 0 : static_cast<double>(part) / static_cast<double>(whole);
}

// Returns the memory of all eligible strings on the servers.
uint64_t EligibleMemory(const ValueSample& sample) {
  const double bytes =
      ShareOf(sample.eligible_bytes, sample.sampled_keys) * static_cast<double>(sample.keys);
  return bytes < static_cast<double>(sample.data_bytes) ? static_cast<uint64_t>(bytes)
                                                        : sample.data_bytes;
}

}  // namespace

// The first half only trains. Each value is compressed once, so no dictionary has it at that time.
std::optional<CompressionEstimate> EstimateCompression(const ValueSample& sample) {
  size_t sample_bytes = 0;
  for (const std::string& value : sample.values) sample_bytes += value.size();
  if (sample.values.size() < kSampleValuesMin || sample_bytes < kSampleBytesMin)
    return std::nullopt;
  compression::ValueCompressor compressor(nullptr);
  const compression::CompressionPolicy policy{.bytes_min = sample.bytes_min,
                                              .compressor = &compressor};
  uint64_t plain_bytes = 0;
  uint64_t stored_bytes = 0;
  for (size_t i = 0; i < sample.values.size(); ++i) {
    const std::string& value = sample.values[i];
    const std::string_view compressed =
        compressor.Compress(value, CompressedBytesMax(value.size()), policy);
    if (i < sample.values.size() / 2) continue;
    plain_bytes += StringMemoryBytes(value.size());
    stored_bytes += StringMemoryBytes(compressed.empty() ? value.size() : compressed.size());
  }
  const double stored_share = ShareOf(stored_bytes, plain_bytes);
  const double saved = static_cast<double>(EligibleMemory(sample)) * (1 - stored_share) -
                       static_cast<double>(compressor.Stats().dictionary_bytes * sample.servers);
  return CompressionEstimate{stored_share, static_cast<uint64_t>(std::max(saved, 0.0))};
}

std::vector<std::string> DescribeEstimate(const ValueSample& sample,
                                          const std::optional<CompressionEstimate>& estimate) {
  std::vector<std::string> lines;
  if (estimate) {
    lines.push_back(fmt::format("value-compression would save about {} of {} ({:.0f}%).",
                                ShownMegabytes(estimate->saved_bytes),
                                ShownMegabytes(sample.data_bytes),
                                100 * ShareOf(estimate->saved_bytes, sample.data_bytes)));
  } else {
    lines.push_back(fmt::format(
        "Too little data to estimate value-compression: the sample needs {} eligible strings, "
        "with {} KiB in all.",
        kSampleValuesMin, kSampleBytesMin / 1024));
  }
  lines.push_back(fmt::format(
      "  Strings of {} bytes to 64 KiB are eligible. They take about {}{}.", sample.bytes_min,
      ShownMegabytes(EligibleMemory(sample)),
      estimate ? fmt::format(", and would take {:.0f}% of that", 100 * estimate->stored_share)
               : ""));
  lines.push_back(fmt::format("  Sampled {} of {} keys on {} server{}; eligible: {}, read: {}.",
                              sample.sampled_keys, sample.keys, sample.servers,
                              sample.servers == 1 ? "" : "s", sample.eligible_keys,
                              sample.values.size()));
  if (sample.has_touched) {
    lines.emplace_back(
        "  CLIENT NO-TOUCH is not available, so the sampled strings count as recently used.");
  }
  return lines;
}

}  // namespace norn::net::compare
