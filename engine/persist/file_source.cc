#include "engine/persist/file_source.h"

#include <algorithm>
#include <cstring>

#include "engine/base/check.h"

namespace norn::persist {

absl::StatusOr<size_t> FileSource::Read(std::span<char> buf) {
  CHECK(!buf.empty());
  if (piece_.empty()) {
    // A reader with a big buffer of its own needs no copy here.
    const bool direct = buf.size() >= kPieceBytes;
    const std::span<char> room = direct ? buf : std::span(piece_.Reserve(kPieceBytes), kPieceBytes);
    absl::StatusOr<size_t> read = file_.Read(next_offset_, room);
    if (!read.ok()) return read.status();
    next_offset_ += *read;
    if (direct || *read == 0) return *read;
    piece_.Commit(*read);
  }
  const size_t count = std::min(buf.size(), piece_.size());
  std::memcpy(buf.data(), piece_.data(), count);
  piece_.Consume(count);
  return count;
}

absl::StatusOr<std::string> ReadWhole(env::Disk& disk, const std::string& path,
                                      uint64_t bytes_max) {
  const absl::StatusOr<std::unique_ptr<env::File>> file = disk.Open(path, env::OpenMode::kRead);
  if (!file.ok()) return file.status();
  const absl::StatusOr<uint64_t> size = (*file)->Size();
  if (!size.ok()) return size.status();
  if (*size > bytes_max) return absl::InvalidArgumentError(path + ": too big");
  std::string text(*size, '\0');
  size_t at = 0;
  while (at < text.size()) {
    const absl::StatusOr<size_t> read = (*file)->Read(at, std::span(text).subspan(at));
    if (!read.ok()) return read.status();
    if (*read == 0) break;
    at += *read;
  }
  text.resize(at);
  return text;
}

absl::StatusOr<std::string> ReadRange(env::File& file, uint64_t begin, uint64_t end) {
  std::string bytes(end - begin, '\0');
  for (size_t have = 0; have < bytes.size();) {
    const absl::StatusOr<size_t> read = file.Read(begin + have, std::span(bytes).subspan(have));
    if (!read.ok()) return read.status();
    if (*read == 0) return absl::DataLossError("the file became shorter while it was read");
    have += *read;
  }
  return bytes;
}

}  // namespace norn::persist
