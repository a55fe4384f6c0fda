#include "engine/persist/decompressing_source.h"

#include <fmt/format.h>
#include <lz4frame.h>
#include <zstd.h>

#include <array>
#include <new>
#include <utility>

#include "engine/base/check.h"
#include "engine/persist/rdb_format.h"

namespace norn::persist {

// One frame of a codec, in steps.
class FrameDecoder {
 public:
  struct Step {
    size_t taken = 0;
    size_t made = 0;
    bool ended = false;
    std::string_view error = {};
  };

  virtual ~FrameDecoder() = default;
  virtual Step Decode(std::string_view in, std::span<char> out) = 0;
};

namespace {

constexpr size_t kCompressedPieceBytes = size_t{64} * 1024;
constexpr uint8_t kEnvelopeVersion = 1;
constexpr uint8_t kCodecLz4 = 1;
constexpr uint8_t kCodecZstd = 2;
constexpr uint8_t kKindSnapshot = 1;

class Lz4Decoder final : public FrameDecoder {
 public:
  Lz4Decoder() {
    const size_t made = LZ4F_createDecompressionContext(&context_, LZ4F_VERSION);
    if (LZ4F_isError(made) != 0) throw std::bad_alloc();
  }
  ~Lz4Decoder() override { LZ4F_freeDecompressionContext(context_); }

  Step Decode(std::string_view in, std::span<char> out) override {
    Step step{.taken = in.size(), .made = out.size()};
    const size_t result =
        LZ4F_decompress(context_, out.data(), &step.made, in.data(), &step.taken, nullptr);
    if (LZ4F_isError(result) != 0) return {.error = LZ4F_getErrorName(result)};
    step.ended = result == 0;
    return step;
  }

 private:
  LZ4F_dctx* context_ = nullptr;
};

class ZstdDecoder final : public FrameDecoder {
 public:
  ZstdDecoder() : context_(ZSTD_createDCtx()) {
    if (context_ == nullptr) throw std::bad_alloc();
  }
  ~ZstdDecoder() override { ZSTD_freeDCtx(context_); }

  Step Decode(std::string_view in, std::span<char> out) override {
    ZSTD_inBuffer input{in.data(), in.size(), 0};
    ZSTD_outBuffer output{out.data(), out.size(), 0};
    const size_t result = ZSTD_decompressStream(context_, &output, &input);
    if (ZSTD_isError(result) != 0) return {.error = ZSTD_getErrorName(result)};
    return {.taken = input.pos, .made = output.pos, .ended = result == 0};
  }

 private:
  ZSTD_DCtx* const context_;
};

}  // namespace

DecompressingSource::DecompressingSource(ByteSource& source, std::string name)
    : source_(source), name_(std::move(name)) {}

DecompressingSource::~DecompressingSource() = default;

absl::StatusOr<size_t> DecompressingSource::Read(std::span<char> buf) {
  if (!std::exchange(begun_, true)) return ReadFirst(buf);
  return is_compressed() ? Decompress(buf) : source_.Read(buf);
}

absl::StatusOr<size_t> DecompressingSource::ReadFirst(std::span<char> buf) {
  CHECK(buf.size() >= kEnvelopeBytes);
  size_t have = 0;
  while (have < kEnvelopeBytes) {
    absl::StatusOr<size_t> read = source_.Read(buf.subspan(have));
    if (!read.ok()) return read;
    if (*read == 0) return have;
    have += *read;
  }
  const std::string_view head(buf.data(), have);
  if (!head.starts_with(kCompressedMagic)) return have;
  if (absl::Status opened = OpenEnvelope(head); !opened.ok()) return opened;
  input_ = head.substr(kEnvelopeBytes);
  unread_ = input_;
  consumed_bytes_ = kEnvelopeBytes;
  return Decompress(buf);
}

absl::Status DecompressingSource::OpenEnvelope(std::string_view envelope) {
  const auto field = [&](size_t at) {
    return static_cast<uint8_t>(envelope[kCompressedMagic.size() + at]);
  };
  const auto refuse = [&](std::string_view what, uint8_t value) {
    return absl::UnimplementedError(
        fmt::format("{}: a compressed snapshot of Valkey with {} {}, which norn does not read. "
                    "Save it there with rdbcompression yes",
                    name_, what, value));
  };
  if (field(0) != kEnvelopeVersion) return refuse("envelope version", field(0));
  if (field(1) != kCodecLz4 && field(1) != kCodecZstd) return refuse("codec", field(1));
  if (field(2) != 0) return refuse("flags", field(2));
  if (field(3) != kKindSnapshot) return refuse("stream kind", field(3));
  if (field(1) == kCodecLz4) {
    decoder_ = std::make_unique<Lz4Decoder>();
  } else {
    decoder_ = std::make_unique<ZstdDecoder>();
  }
  return absl::OkStatus();
}

// The decoder may hold output back, so it is asked before the source is.
absl::StatusOr<size_t> DecompressingSource::Decompress(std::span<char> buf) {
  while (!frame_ended_) {
    const FrameDecoder::Step step = decoder_->Decode(unread_, buf);
    if (!step.error.empty()) return Damage(fmt::format("bad compressed data ({})", step.error));
    unread_.remove_prefix(step.taken);
    consumed_bytes_ += step.taken;
    frame_ended_ = step.ended;
    if (step.made > 0 || frame_ended_) return step.made;
    if (!unread_.empty()) continue;
    input_.resize(kCompressedPieceBytes);
    absl::StatusOr<size_t> read = source_.Read(input_);
    if (!read.ok()) return read;
    if (*read == 0) return Damage("unexpected end of compressed data");
    unread_ = {input_.data(), *read};
  }
  return 0;
}

absl::Status DecompressingSource::Finish() {
  CHECK(is_compressed());
  std::array<char, 1024> rest;
  absl::Status status;
  while (status.ok() && !frame_ended_) status = Decompress(rest).status();
  return status;
}

absl::Status DecompressingSource::Damage(std::string_view what) const {
  return absl::DataLossError(fmt::format("{}: {} at offset {}", name_, what, consumed_bytes_));
}

}  // namespace norn::persist
