#pragma once
// The bytes of a streamed remote read (STREAMED_XOR_CHUNKS of prompb/remote.proto). Pure.
//
//   frame    length (varint)  CRC-32C (4, big-endian)  ChunkedReadResponse
//   chunk    samples (2, big-endian)  bits: differences of differences of times, and XORs of values
//
// Source: Prometheus' tsdb/docs/format/chunks.md, after Gorilla (Pelkonen et al., VLDB 2015).

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "engine/families/timeseries/sample.h"

namespace norn::net {

// The same chunk size as Prometheus uses.
inline constexpr size_t kXorChunkSamplesMax = 120;

// Returns the data of a chunk. Requires 1 to kXorChunkSamplesMax samples, in ascending order.
std::string EncodeXorChunk(std::span<const timeseries::Sample> samples);
// Appends them to a ChunkedSeries, as one Chunk.
void AppendXorChunk(std::span<const timeseries::Sample> samples, std::string* series);

// A frame of one ChunkedSeries is this, and then the series.
std::string FrameHeadOf(std::string_view series, uint64_t query_index);

// Continues the checksum `crc`, which is 0 at first.
uint32_t Crc32c(uint32_t crc, std::string_view bytes);

}  // namespace norn::net
