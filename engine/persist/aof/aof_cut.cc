#include "engine/persist/aof/aof_cut.h"

#include <absl/status/status.h>

#include <span>
#include <string>
#include <string_view>

#include "engine/base/check.h"
#include "engine/persist/file_source.h"

namespace norn::persist {
namespace {

// The line's letter, and what stands there while the line is changed.
constexpr uint64_t kLetterAt = 1;
constexpr std::string_view kOn = "B";
constexpr std::string_view kOff = "b";
static_assert(AofBlockLine::kPrefix.substr(kLetterAt, 1) == kOn);

absl::Status WriteAndSync(env::File& file, uint64_t offset, std::string_view bytes) {
  const absl::Status status = file.Write(offset, std::span(bytes.data(), bytes.size()));
  return status.ok() ? file.Sync() : status;
}

// The block's line speaks of the bytes up to `end`, durably.
absl::Status ShortenBlock(env::File& file, const AofBlock& block, uint64_t end) {
  const absl::StatusOr<std::string> kept = ReadRange(file, block.payload_begin(), end);
  if (!kept.ok()) return kept.status();
  const std::string line =
      AofBlockLine::For(*kept, block.offset, block.line.SafeOffset(block.offset))
          .Format(block.offset);
  const std::string_view fields = std::string_view(line).substr(AofBlockLine::kPrefix.size());
  absl::Status status = file.Sync();  // C3
  if (status.ok()) status = WriteAndSync(file, block.offset + kLetterAt, kOff);
  if (status.ok()) {
    status = WriteAndSync(file, block.offset + AofBlockLine::kPrefix.size(), fields);
  }
  if (status.ok()) status = WriteAndSync(file, block.offset + kLetterAt, kOn);
  return status;
}

}  // namespace

uint64_t SizeAfterCut(const AofCut& cut) {
  const bool line_goes = cut.block && cut.offset == cut.block->payload_begin();
  return line_goes ? cut.block->offset : cut.offset;
}

absl::Status CutLogFile(env::File& file, const AofCut& cut) {
  const uint64_t size = SizeAfterCut(cut);
  if (cut.block && size == cut.offset && size < cut.block->end()) {
    CHECK(cut.block->payload_begin() <= size);
    if (absl::Status status = ShortenBlock(file, *cut.block, size); !status.ok()) return status;
  }
  const absl::Status status = file.Truncate(size);
  return status.ok() ? file.Sync() : status;
}

absl::Status VoidBlockLine(env::File& file, uint64_t offset) {
  return WriteAndSync(file, offset + kLetterAt, kOff);
}

}  // namespace norn::persist
