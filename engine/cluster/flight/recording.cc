#include "engine/cluster/flight/recording.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>

#include "engine/base/hash.h"
#include "engine/cluster/flight/fields.h"

namespace norn::cluster::flight {

namespace {

constexpr size_t kFrameHeadBytes = 13;
// No frame that was written has more: one that claims to is damaged.
constexpr uint32_t kFrameBytesMax = 1u << 30;

struct FrameHead {
  FrameKind kind{};
  uint32_t stored = 0;
  uint32_t bytes = 0;
  uint32_t checksum = 0;
};

void AppendNumber(uint32_t value, std::string& out) {
  for (int shift = 0; shift < 32; shift += 8) out.push_back(static_cast<char>(value >> shift));
}
uint32_t NumberAt(std::string_view in, size_t at) {
  uint32_t value = 0;
  for (size_t i = 0; i < 4; ++i) value |= uint32_t{static_cast<uint8_t>(in[at + i])} << (8 * i);
  return value;
}

uint32_t ChecksumOf(FrameKind kind, uint32_t bytes, std::string_view stored) {
  const uint64_t seed = uint64_t{bytes} << 8 | static_cast<uint8_t>(kind);
  return static_cast<uint32_t>(HashBytes(stored, seed));
}

bool IsZero(char byte) { return byte == '\0'; }

FrameHead HeadAt(std::string_view file, size_t at) {
  return {.kind = FrameKind{file[at]},
          .stored = NumberAt(file, at + 1),
          .bytes = NumberAt(file, at + 5),
          .checksum = NumberAt(file, at + 9)};
}

}  // namespace

void AppendFrame(FrameKind kind, std::string_view bytes, LzfCompressor& compressor,
                 std::string& out) {
  const std::string_view less =
      bytes.empty() ? std::string_view() : compressor.Compress(bytes, bytes.size() - 1);
  const std::string_view stored = less.empty() ? bytes : less;
  const auto size = static_cast<uint32_t>(bytes.size());
  out.push_back(static_cast<char>(kind));
  AppendNumber(static_cast<uint32_t>(stored.size()), out);
  AppendNumber(size, out);
  AppendNumber(ChecksumOf(kind, size, stored), out);
  out.append(stored);
}

std::string HeadOfFile(const FileHeader& header) {
  std::string fields;
  Writer writer(fields);
  FileHeader copy = header;
  Code(writer, copy);
  std::string out(kMagic);
  out.push_back(static_cast<char>(kFormat));
  LzfCompressor compressor;
  AppendFrame(FrameKind::kHeader, fields, compressor, out);
  return out;
}

absl::StatusOr<Recording> Recording::Open(std::string file) {
  const bool begins = std::string_view(kMagic).starts_with(file);
  if (begins || std::ranges::all_of(file, IsZero)) {
    return absl::OutOfRangeError("it ends before it begins");
  }
  if (!file.starts_with(kMagic) || file.size() == kMagic.size()) {
    return absl::InvalidArgumentError("not a recording of the flight recorder");
  }
  if (const auto format = static_cast<uint8_t>(file[kMagic.size()]); format != kFormat) {
    return absl::UnimplementedError(
        fmt::format("written by a newer release (format {}, known is {})", format, kFormat));
  }
  Recording recording(std::move(file));
  recording.at_ = kMagic.size() + 1;
  FrameKind kind{};
  std::string bytes;
  const absl::StatusOr<bool> found = recording.NextFrame(kind, bytes);
  if (!found.ok()) return found.status();
  if (!*found) return absl::OutOfRangeError("it ends inside its header");
  if (kind != FrameKind::kHeader) return absl::DataLossError("it does not begin with a header");
  Reader reader(bytes);
  Code(reader, recording.header_);
  if (!reader.ok()) return recording.Refuse(reader.fault());
  recording.clocks_ = recording.header_.clocks;
  const size_t behind_header = recording.at_;
  const absl::StatusOr<bool> state = recording.NextFrame(kind, recording.state_);
  if (!state.ok()) return state.status();
  if (*state && kind == FrameKind::kState) return recording;
  if (*state) recording.at_ = behind_header;
  recording.state_.clear();
  return recording;
}

// What a crash leaves of a frame is the last thing in its file, whole or not, with zeros where pages are missing.
bool Recording::IsLast(size_t frame_end) const {
  return frame_end >= file_.size() ||
         std::ranges::all_of(std::string_view(file_).substr(frame_end), IsZero);
}

absl::StatusOr<bool> Recording::NextFrame(FrameKind& kind, std::string& bytes) {
  if (at_ == file_.size()) return false;
  torn_ = true;  // unless it is found whole
  if (file_.size() - at_ < kFrameHeadBytes) return false;
  const FrameHead head = HeadAt(file_, at_);
  const size_t begin = at_ + kFrameHeadBytes;
  if (IsLast(at_) || begin + head.stored > file_.size()) return false;
  const std::string_view stored = std::string_view(file_).substr(begin, head.stored);
  const bool is_plain = head.stored == head.bytes;
  const bool fits = head.bytes <= kFrameBytesMax && head.bytes / kLzfExpansionMax <= head.stored;
  bool whole = ChecksumOf(head.kind, head.bytes, stored) == head.checksum && fits;
  if (whole) {
    bytes.assign(is_plain ? stored : std::string_view());
    bytes.resize(head.bytes);
    whole = is_plain || LzfDecompress(stored, bytes);
  }
  if (!whole && IsLast(begin + head.stored)) return false;
  if (!whole) return absl::DataLossError(fmt::format("damaged at byte {}", at_));
  torn_ = false;
  kind = head.kind;
  at_ = begin + head.stored;
  return true;
}

absl::Status Recording::Refuse(Reader::Fault fault) const {
  if (fault == Reader::Fault::kNewer) {
    return absl::UnimplementedError(
        fmt::format("written by a newer release ({}), with what this one does not know",
                    header_.release.empty() ? "unknown" : header_.release));
  }
  return absl::DataLossError(fmt::format("damaged before byte {}", at_));
}

absl::StatusOr<bool> Recording::Next(Record& record) {
  while (block_at_ == block_.size()) {
    FrameKind kind{};
    const absl::StatusOr<bool> found = NextFrame(kind, block_);
    block_at_ = 0;
    if (!found.ok() || !*found) {
      block_.clear();
      return found;
    }
    if (kind != FrameKind::kRecords) return Refuse(Reader::Fault::kNewer);
  }
  std::string_view left = std::string_view(block_).substr(block_at_);
  const Reader::Fault fault = TakeRecord(left, clocks_, record);
  if (fault != Reader::Fault::kNone) return Refuse(fault);
  block_at_ = block_.size() - left.size();
  return true;
}

}  // namespace norn::cluster::flight
