#pragma once
// A filter as the commands BF.LOADCHUNK or CF.LOADCHUNK: first its header, then its bytes in short chunks.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/types/value_types.h"

namespace norn {

inline constexpr size_t kLoadChunkBytesMax = 64 * 1024;

template <typename Filter>
void EmitLoadChunks(std::string_view command, std::string_view key, const Filter& filter,
                    EmitCommand emit) {
  uint64_t end = 0;
  const std::string header = filter.Header();
  for (std::string_view chunk = header; !chunk.empty(); end += chunk.size()) {
    const std::string position = std::to_string(end + 1);
    const std::string_view args[] = {command, key, position, chunk};
    emit(args);
    chunk = filter.PieceAt(end).substr(0, kLoadChunkBytesMax);
  }
}

}  // namespace norn
