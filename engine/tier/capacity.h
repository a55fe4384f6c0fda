#pragma once
// How much data a node with tier-dir takes before maxmemory-policy applies (V8 and V10 of
// rules.md). These functions only compute.

#include <cstdint>

namespace norn::tier {

// Returns the bytes of cold records at which a file of this size is full. The cleaner needs the
// rest, or it would write each record many times.
constexpr uint64_t ColdBytesMax(uint64_t size_bytes) { return size_bytes / 10 * 7; }
// Returns the bytes that the records of all values may have, whether they are cold or in memory.
// The worker writes no more than this.
constexpr uint64_t RecordBytesMax(uint64_t size_bytes) { return size_bytes / 10 * 8; }

// The sizes of one node.
struct Usage {
  // Returns the memory that cannot leave: keys, tables, indexes, and values that are not movable.
  uint64_t ResidentOnlyBytes() const {
    return memory_bytes > movable_bytes ? memory_bytes - movable_bytes : 0;
  }
  // Returns the most bytes that the file would hold if every movable value were cold.
  uint64_t AllRecordBytes() const { return cold_bytes + movable_record_bytes; }

  uint64_t maxmemory = 0;
  uint64_t memory_bytes_max = 0;  // maxmemory, or less while the process lacks memory
  uint64_t size_bytes = 0;        // of the file
  uint64_t memory_bytes = 0;      // all that counts against maxmemory
  uint64_t movable_bytes = 0;     // the part of memory_bytes that can leave
  uint64_t movable_record_bytes = 0;
  uint64_t cold_bytes = 0;
  uint64_t out_of_pages_bytes = 0;  // if not 0, no page is free until cold_bytes is lower
};

// Returns the used part of the node's capacity. From 1 on, maxmemory-policy applies. The result is 0
// without maxmemory.
double FillOf(const Usage& usage);

// Returns the bytes of data, in memory and in the file together, that an empty node takes if its
// values are long and not compressed.
uint64_t DataCapacity(uint64_t maxmemory, uint64_t size_bytes);
// Returns the same for further data that resembles the node's present data. Requires maxmemory.
uint64_t DataCapacity(const Usage& usage);

// Return the least tier-size and maxmemory that leave room to grow for this data.
uint64_t SizeBytesFor(uint64_t all_record_bytes);
uint64_t MaxmemoryFor(uint64_t resident_only_bytes);

}  // namespace norn::tier
