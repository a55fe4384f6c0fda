#include "engine/persist/aof/aof_mark.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "engine/persist/aof/aof_block.h"
#include "engine/persist/crc64.h"

namespace norn::persist {
namespace {

constexpr uint64_t kTailBytes = 4096;
constexpr size_t kFieldDigits = 16;

// Also one that a load has made a comment (aof_cut.h).
bool BeginsBlockLine(std::string_view bytes) {
  return bytes.starts_with(AofBlockLine::kPrefix) || bytes.starts_with("#b:");
}

// Adds `end` and the bytes before it to the checksum.
absl::StatusOr<uint64_t> AddTail(uint64_t checksum, env::File& file, uint64_t end) {
  const uint64_t begin = end - std::min(end, kTailBytes);
  std::string tail(end - begin, '\0');
  const absl::StatusOr<size_t> read = file.Read(begin, tail);
  if (!read.ok()) return read.status();
  if (*read < tail.size()) return absl::OutOfRangeError("a file of the log is too short");
  // Lines may overlap, so each is cleared only up to the next '#' before that one is read.
  size_t line_end = begin == 0 ? 0 : AofBlockLine::kBytes;  // the tail may begin inside a line
  for (size_t at = 0; at < tail.size();) {
    if (BeginsBlockLine(std::string_view(tail).substr(at))) line_end = at + AofBlockLine::kBytes;
    const size_t next = std::min(tail.find('#', at + 1), tail.size());
    if (at < line_end) std::fill_n(&tail[at], std::min(line_end, next) - at, '\0');
    at = next;
  }
  return Crc64(Crc64(checksum, fmt::format("{}:", end)), tail);
}

}  // namespace

std::string AofMark::Format() const {
  return fmt::format("{:016x}{:016x}{:016x}", place.seq, place.offset, checksum);
}

std::optional<AofMark> AofMark::Parse(std::string_view word) {
  if (word.size() != 3 * kFieldDigits) return std::nullopt;
  const auto take = [&word](auto& field) {
    const char* const end = word.data() + kFieldDigits;
    const auto [stop, error] = std::from_chars(word.data(), end, field, 16);
    word.remove_prefix(kFieldDigits);
    return error == std::errc() && stop == end;
  };
  AofMark mark;
  if (take(mark.place.seq) && take(mark.place.offset) && take(mark.checksum)) return mark;
  return std::nullopt;
}

absl::StatusOr<AofMark> AofMarker::MarkAt(const AofNames& names, const AofManifest& manifest,
                                          AofPlace place) {
  if (std::ranges::count(manifest.incrs, place.seq, &AofManifest::FileEntry::seq) == 0) {
    return absl::OutOfRangeError("the log lacks a file");
  }
  std::vector<std::string> paths;
  if (manifest.base) paths.push_back(names.Path(manifest.base->name));
  for (const AofManifest::FileEntry& incr : manifest.incrs) {
    if (incr.seq <= place.seq) paths.push_back(names.Path(incr.name));
  }
  if (paths != paths_) {
    if (absl::Status opened = Open(std::move(paths)); !opened.ok()) return opened;
  }
  const absl::StatusOr<uint64_t> checksum = AddTail(earlier_checksum_, *file_, place.offset);
  if (!checksum.ok()) return checksum.status();
  return AofMark{.place = place, .checksum = *checksum};
}

bool AofMarker::Reaches(const AofNames& names, const AofManifest& manifest, const AofMark& mark) {
  const absl::StatusOr<AofMark> found = MarkAt(names, manifest, mark.place);
  return found.ok() && found->checksum == mark.checksum;
}

void AofMarker::Close() {
  paths_.clear();
  file_ = nullptr;
}

absl::Status AofMarker::Open(std::vector<std::string> paths) {
  Close();
  earlier_checksum_ = 0;
  for (const std::string& path : paths) {
    absl::StatusOr<std::unique_ptr<env::File>> file = disk_.Open(path, env::OpenMode::kRead);
    if (!file.ok()) return file.status();
    file_ = *std::move(file);
    if (&path == &paths.back()) break;
    const absl::StatusOr<uint64_t> size = file_->Size();
    if (!size.ok()) return size.status();
    const absl::StatusOr<uint64_t> checksum = AddTail(earlier_checksum_, *file_, *size);
    if (!checksum.ok()) return checksum.status();
    earlier_checksum_ = *checksum;
  }
  paths_ = std::move(paths);
  return absl::OkStatus();
}

}  // namespace norn::persist
