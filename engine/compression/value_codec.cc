#include "engine/compression/value_codec.h"

#include <zdict.h>
#include <zstd.h>

#include <cstdint>
#include <cstring>
#include <utility>

#include "engine/base/check.h"

namespace norn::compression {
namespace {

// Level 3 saves little more, and its tables take three times the memory.
constexpr int kLevel = 2;
constexpr int kAddressBits = 45;
constexpr uint64_t kAddressUnit = 8;
static_assert(alignof(ValueDecoder) % kAddressUnit == 0);
static_assert(kGrownBytesMax >> (64 - kAddressBits) == 0);
constexpr size_t kHeaderBytes = sizeof(uint64_t);
// RFC 8878: the magic number, no optional fields, a window of 256 KiB.
constexpr std::string_view kFrameHeader("\x28\xb5\x2f\xfd\x00\x40", 6);

size_t CheckedSize(size_t result) {
  CHECK_MSG(ZSTD_isError(result) == 0, ZSTD_getErrorName(result));
  return result;
}

uint64_t HeaderOf(std::string_view compressed) {
  CHECK(compressed.size() > kHeaderBytes);
  uint64_t header = 0;
  std::memcpy(&header, compressed.data(), kHeaderBytes);
  return header;
}

// Holds nothing between two calls, so executors that share a thread can share it.
ZSTD_DCtx* ExpansionContext() {
  thread_local const std::unique_ptr<ZSTD_DCtx, size_t (*)(ZSTD_DCtx*)> context(ZSTD_createDCtx(),
                                                                                ZSTD_freeDCtx);
  CHECK(context != nullptr);
  return context.get();
}

}  // namespace

void ZstdDeleter::operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
void ZstdDeleter::operator()(ZSTD_CDict* dictionary) const { ZSTD_freeCDict(dictionary); }
void ZstdDeleter::operator()(ZSTD_DDict* dictionary) const { ZSTD_freeDDict(dictionary); }

size_t ValueDecoder::UsedBytes() const { return ZSTD_sizeof_DDict(tables.get()); }

std::unique_ptr<ZstdDictionary> ZstdDictionary::Make(std::string_view content,
                                                     std::string_view samples,
                                                     std::span<const size_t> sizes) {
  constexpr size_t kEntropyTablesBytesMax = 512;
  std::string bytes(content.size() + kEntropyTablesBytesMax, '\0');
  const size_t size =
      ZDICT_finalizeDictionary(bytes.data(), bytes.size(), content.data(), content.size(),
                               samples.data(), sizes.data(), static_cast<unsigned>(sizes.size()),
                               {.compressionLevel = kLevel, .notificationLevel = 0, .dictID = 1});
  if (ZDICT_isError(size) != 0) return nullptr;
  auto decoder = std::make_shared<ValueDecoder>();
  decoder->tables.reset(ZSTD_createDDict(bytes.data(), size));
  auto dictionary = std::make_unique<ZstdDictionary>();
  dictionary->tables_.reset(ZSTD_createCDict(bytes.data(), size, kLevel));
  if (decoder->tables == nullptr || dictionary->tables_ == nullptr) return nullptr;
  dictionary->decoder_ = std::move(decoder);
  return dictionary;
}

size_t ZstdDictionary::UsedBytes() const {
  return ZSTD_sizeof_CDict(tables_.get()) + decoder_->UsedBytes();
}

ValueEncoder::ValueEncoder() : context_(ZSTD_createCCtx()) {
  CHECK(context_ != nullptr);
  CheckedSize(ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, kLevel));
  CheckedSize(ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_contentSizeFlag, 0));
  CheckedSize(ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_dictIDFlag, 0));
}

std::string_view ValueEncoder::Encode(std::string_view plain, const ZstdDictionary* dictionary) {
  CHECK(!plain.empty() && plain.size() <= kGrownBytesMax);
  constexpr size_t kFrameAt =
      kHeaderBytes - kFrameHeader.size();  // our header overwrites the frame's
  const size_t capacity = ZSTD_compressBound(plain.size());
  if (output_.size() < kFrameAt + capacity) output_.resize(kFrameAt + capacity);
  CheckedSize(ZSTD_CCtx_refCDict(context_.get(),
                                 dictionary == nullptr ? nullptr : dictionary->tables_.get()));
  char* const frame = output_.data() + kFrameAt;
  const size_t frame_bytes =
      CheckedSize(ZSTD_compress2(context_.get(), frame, capacity, plain.data(), plain.size()));
  CHECK(kFrameHeader.starts_with(std::string_view(frame, kFrameHeader.size() - 1)));
  const uint64_t address =
      dictionary == nullptr
          ? 0
          : reinterpret_cast<uintptr_t>(dictionary->decoder_.get()) / kAddressUnit;
  CHECK(address >> kAddressBits == 0);
  const uint64_t header = address | (plain.size() - 1) << kAddressBits;
  std::memcpy(output_.data(), &header, kHeaderBytes);
  return {output_.data(), kFrameAt + frame_bytes};
}

size_t PlainLength(std::string_view compressed) {
  return (HeaderOf(compressed) >> kAddressBits) + 1;
}

const ValueDecoder* DecoderOf(std::string_view compressed) {
  const uint64_t address = HeaderOf(compressed) & ((uint64_t{1} << kAddressBits) - 1);
  return reinterpret_cast<const ValueDecoder*>(address * kAddressUnit);
}

std::string_view Expand(std::string_view compressed, std::unique_ptr<char[]>& buffer) {
  constexpr size_t kSlackBytes = 32;  // zstd copies slowly near the end of its output
  const size_t length = PlainLength(compressed);
  const ValueDecoder* const decoder = DecoderOf(compressed);
  CHECK(decoder == nullptr || decoder->tables != nullptr);
  const std::string_view blocks = compressed.substr(kHeaderBytes);
  const size_t frame_bytes = kFrameHeader.size() + blocks.size();
  buffer = std::make_unique_for_overwrite<char[]>(length + kSlackBytes + frame_bytes);
  char* const frame = buffer.get() + length + kSlackBytes;
  kFrameHeader.copy(frame, kFrameHeader.size());
  blocks.copy(frame + kFrameHeader.size(), blocks.size());
  const size_t expanded = CheckedSize(ZSTD_decompress_usingDDict(
      ExpansionContext(), buffer.get(), length + kSlackBytes, frame, frame_bytes,
      decoder == nullptr ? nullptr : decoder->tables.get()));
  CHECK(expanded == length);
  return {buffer.get(), length};
}

}  // namespace norn::compression
