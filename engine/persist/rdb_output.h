#pragma once
// The primitives of the snapshot format, appended to a buffer: what encoders of values are given.
//
// No I/O. Parks or throws only if it is paced.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/base/byte_buffer.h"
#include "engine/base/lzf.h"

namespace norn::persist {

class RdbOutput {
 public:
  // Appends to `out`. Long strings are compressed with `compressor` unless it is null.
  RdbOutput(ByteBuffer& out, LzfCompressor* compressor) : out_(out), compressor_(compressor) {}

  // From now on calls `cut` after each piece of work, which is about that of writing `piece_bytes`. `cut` outlives this.
  void Pace(size_t piece_bytes, absl::FunctionRef<void()> cut) {
    piece_bytes_ = piece_bytes;
    cut_.emplace(cut);
  }
  bool is_paced() const { return cut_.has_value(); }
  // Counts work as that of writing so many bytes.
  void NoteWork(size_t bytes) {
    work_bytes_ += bytes;
    if (__builtin_expect(work_bytes_ >= piece_bytes_, 0)) Cut();
  }

  void Byte(uint8_t byte) { out_.Append(static_cast<char>(byte)); }
  void Raw(std::string_view bytes);
  // The low `bytes` bytes of `value`.
  void LittleEndian(uint64_t value, int bytes);
  void BigEndian(uint64_t value, int bytes);
  void Length(uint64_t length);

  // A string in its shortest form: as a small integer if it is one, compressed if that saves anything, or as it is.
  void String(std::string_view text);
  // The string that `value` is in decimal.
  void IntegerString(int64_t value);

 private:
  void Cut();
  bool SmallInteger(int64_t value);
  bool Compressed(std::string_view text);

  ByteBuffer& out_;
  LzfCompressor* compressor_;
  size_t piece_bytes_ = SIZE_MAX;
  size_t work_bytes_ = 0;  // since the last cut
  std::optional<absl::FunctionRef<void()>> cut_;
};

}  // namespace norn::persist
