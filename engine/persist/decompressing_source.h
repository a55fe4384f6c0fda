#pragma once
// Decompresses a snapshot that Valkey 9.2 wrote with `rdbcompression lz4` or `zstd`, and passes any other bytes through.
//
//   "VCS"  version (1)  codec (1: LZ4, 2: Zstandard)  0  kind (1: snapshot)  one frame of the codec
//
// Errors of Read: DataLoss if the frame is damaged or cut off; Unimplemented for another version, codec or kind; the source's.

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "engine/persist/byte_source.h"

namespace norn::persist {

class FrameDecoder;

class DecompressingSource final : public ByteSource {
 public:
  static constexpr size_t kEnvelopeBytes = 7;

  // `name` is for messages. The source must outlive this.
  DecompressingSource(ByteSource& source, std::string name);
  ~DecompressingSource() override;

  // Requires room for kEnvelopeBytes in the first call. The end of the frame is the end.
  absl::StatusOr<size_t> Read(std::span<char> buf) override;
  absl::Status Expands(size_t bytes) override { return source_.Expands(bytes); }

  // Known after the first Read. What follows requires it.
  bool is_compressed() const { return decoder_ != nullptr; }
  // Reads to the end of the frame, which verifies its checksum. Parks.
  absl::Status Finish();
  // Of the compressed bytes.
  uint64_t consumed_bytes() const { return consumed_bytes_; }
  std::string_view unread() const { return unread_; }

 private:
  absl::StatusOr<size_t> ReadFirst(std::span<char> buf);
  absl::Status OpenEnvelope(std::string_view envelope);
  absl::StatusOr<size_t> Decompress(std::span<char> buf);
  absl::Status Damage(std::string_view what) const;

  ByteSource& source_;
  const std::string name_;
  bool begun_ = false;
  bool frame_ended_ = false;
  std::unique_ptr<FrameDecoder> decoder_;
  std::string input_;
  std::string_view unread_;  // in input_
  uint64_t consumed_bytes_ = 0;
};

}  // namespace norn::persist
