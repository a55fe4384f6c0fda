#pragma once
// The bytes of a compressed value. They hold an address, and never leave the process.
//
//     | 45 bits: the ValueDecoder's address / 8, or 0 | 19 bits: plain length - 1 | a zstd frame without its header |

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>

struct ZSTD_CCtx_s;
struct ZSTD_CDict_s;
struct ZSTD_DDict_s;

namespace norn::compression {

// Longer values stay plain, since a read of any part expands the whole.
inline constexpr size_t kPlainBytesMax = size_t{64} * 1024;
// The same while memory is short: a compressed string may have grown since. With a dictionary it fills the window of a frame.
inline constexpr size_t kGrownBytesMax = size_t{192} * 1024;

struct ZstdDeleter {
  void operator()(ZSTD_CCtx_s* context) const;
  void operator()(ZSTD_CDict_s* dictionary) const;
  void operator()(ZSTD_DDict_s* dictionary) const;
};

// The part of a dictionary that expands values. Immutable; it must outlive them.
struct ValueDecoder : std::enable_shared_from_this<ValueDecoder> {
  size_t UsedBytes() const;

  std::unique_ptr<ZSTD_DDict_s, ZstdDeleter> tables;
};

// Immutable, so all threads may use it at once.
class ZstdDictionary {
 public:
  // `samples` are other values than those in `content`, end to end; they shape the entropy tables. Returns null if zstd refuses.
  static std::unique_ptr<ZstdDictionary> Make(std::string_view content, std::string_view samples,
                                              std::span<const size_t> sizes);

  const std::shared_ptr<const ValueDecoder>& decoder() const { return decoder_; }
  size_t UsedBytes() const;  // with the decoder

 private:
  friend class ValueEncoder;

  std::unique_ptr<ZSTD_CDict_s, ZstdDeleter> tables_;
  std::shared_ptr<const ValueDecoder> decoder_;
};

// For one thread at a time.
class ValueEncoder {
 public:
  ValueEncoder();

  // Requires 1 to kGrownBytesMax bytes; `dictionary` may be null. The result is valid until the next call.
  std::string_view Encode(std::string_view plain, const ZstdDictionary* dictionary);

 private:
  std::unique_ptr<ZSTD_CCtx_s, ZstdDeleter> context_;
  std::string output_;
};

size_t PlainLength(std::string_view compressed);
// Returns null for a value that needs no dictionary.
const ValueDecoder* DecoderOf(std::string_view compressed);
// Returns the plain value, which lies in a new `buffer`.
std::string_view Expand(std::string_view compressed, std::unique_ptr<char[]>& buffer);

}  // namespace norn::compression
