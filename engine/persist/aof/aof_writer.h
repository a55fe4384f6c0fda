#pragma once
// Finds out which server has written a command of an AOF. norn writes commands only inside blocks (aof_block.h), and other servers write no
// blocks. A block counts even if its line has become a comment or has moved, because its commands are still norn's.

#include <charconv>
#include <cstdint>
#include <string_view>

#include "engine/persist/aof/aof_block.h"

namespace norn::persist {

enum class AofWriter : uint8_t {
  kNorn,
  kOther,   // taken to be the server that has written the base
  kRedis6,  // the file is a whole AOF without a manifest, which only Redis 6 and earlier write
};

// For one file.
class AofWriterFinder {
 public:
  explicit AofWriterFinder(std::string_view path) {
    const std::string_view name = path.substr(path.rfind('/') + 1);
    const bool is_part =
        name.ends_with(".base.aof") || name.ends_with(".base.rdb") || name.ends_with(".incr.aof");
    outside_blocks_ = is_part ? AofWriter::kOther : AofWriter::kRedis6;
  }

  // `line` is an annotation without its line end, and begins at `offset`.
  void OnAnnotation(std::string_view line, uint64_t offset) {
    constexpr size_t kLengthDigits = 10;
    if (line.size() + 2 != AofBlockLine::kBytes || line[2] != ':') return;
    if (line[1] != 'B' && line[1] != 'b') return;
    const char* const digits = line.data() + AofBlockLine::kPrefix.size();
    uint64_t length = 0;
    std::from_chars(digits, digits + kLengthDigits, length, 16);
    block_end_ = offset + AofBlockLine::kBytes + length;
  }

  AofWriter WriterAt(uint64_t command_begin) const {
    return command_begin < block_end_ ? AofWriter::kNorn : outside_blocks_;
  }

 private:
  AofWriter outside_blocks_;
  uint64_t block_end_ = 0;
};

}  // namespace norn::persist
