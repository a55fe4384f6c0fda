#include "engine/tier/tier_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <optional>

#include "absl/container/inlined_vector.h"
#include "engine/base/check.h"
#include "engine/base/cover.h"

namespace norn::tier {
namespace {

// A small file gets smaller pages, so that it has this many.
constexpr uint64_t kPagesMin = 64;
// Generations wrap around before a page's word can overflow.
constexpr uint64_t kGenerations = uint64_t{1} << 23;

// Sectors that one request reads, and the records in them.
struct SectorRun {
  uint64_t begin = 0;
  uint64_t end = 0;
  size_t end_index = 0;  // of the first address behind the run
};
using SectorRuns = absl::InlinedVector<SectorRun, 4>;

uint64_t SectorOf(uint64_t offset) { return offset / kSectorBytes * kSectorBytes; }

// Groups the addresses from `first` on into one batch. Reading one unneeded sector between two
// records costs less than a second request.
SectorRuns PlanBatch(std::span<const ColdAddress> addresses, size_t first, size_t* bytes) {
  SectorRuns runs;
  for (size_t at = first; at < addresses.size() && *bytes < kReadBatchBytes; ++at) {
    const uint64_t begin = SectorOf(addresses[at].offset());
    CHECK(runs.empty() || begin >= runs.back().begin);
    if (runs.empty() || begin > runs.back().end + kSectorBytes) {
      if (runs.size() == env::BlockFile::kExtentsMax) break;
      runs.push_back({.begin = begin, .end = begin});
    }
    SectorRun& run = runs.back();
    const uint64_t end = std::max(run.end, RoundUpToSector(addresses[at].end()));
    *bytes += end - std::exchange(run.end, end);
    run.end_index = at + 1;
  }
  return runs;
}

}  // namespace

// Publishes, while it lives, that the calling executor waits for the disk.
class TierFile::Request {
 public:
  explicit Request(TierFile& file) : file_(file) {
    if (file.env_ == nullptr) return;
    line_ = &file.waiting_since_[file.env_->executor().Current()];
    if (line_->requests++ == 0) Publish();
  }
  ~Request() {
    if (line_ == nullptr) return;
    --line_->requests;
    Publish();
  }
  Request(const Request&) = delete;
  Request& operator=(const Request&) = delete;

 private:
  void Publish() {
    const int64_t since_ns = line_->requests == 0 ? 0 : file_.env_->clock().Now().ns + 1;
    const uint64_t before = file_.LoadBits(&line_->word);
    file_.AddBits(&line_->word, since_ns - static_cast<int64_t>(before - kBias));
  }

  TierFile& file_;
  Line* line_ = nullptr;
};

TierFile::TierFile(env::Env* env, uint64_t size_bytes, OnUnreadable on_unreadable)
    : env_(env),
      on_unreadable_(std::move(on_unreadable)),
      page_bytes_(std::clamp<uint64_t>(std::bit_floor(size_bytes / kPagesMin), kSectorBytes,
                                       kPageBytesMax)),
      pages_(size_bytes / page_bytes_, env::SharedWord{kBias}),
      page_refs_(pages_),
      waiting_since_(env == nullptr ? 0 : env->executor().Count()) {
  CHECK(size_bytes >= kFileBytesMin && size_bytes <= kFileBytesMax);
  CHECK(record_bytes_max() >= kRecordBytesInEveryFile);
}

uint64_t TierFile::LoadBits(env::SharedWord* word) {
  if (env_ == nullptr) return word->bits;
  return env_->executor().CompareAndSwap(word, UINT64_MAX, UINT64_MAX);
}

void TierFile::AddBits(env::SharedWord* word, int64_t change) {
  for (uint64_t seen = LoadBits(word);;) {
    const uint64_t sum = seen + static_cast<uint64_t>(change);
    const uint64_t found = env_ == nullptr ? word->Exchange(seen, sum)
                                           : env_->executor().CompareAndSwap(word, seen, sum);
    if (std::exchange(seen, found) == found) return;
  }
}

void TierFile::CountReference(ColdAddress address, Counter sum, int64_t sign) {
  const int64_t change = sign * static_cast<int64_t>(address.size_bytes());
  Add(sum, change);
  const size_t page = address.offset() / page_bytes_;
  CHECK(sign > 0 || ReferencedBytes(page) >= address.size_bytes());  // V2
  AddBits(&pages_[page], change);
  if (sum == Counter::kRefBytes) AddBits(&page_refs_[page], change);
}

void TierFile::AddValue(ColdAddress address) {
  CountReference(address, Counter::kValueBytes, 1);
  Add(Counter::kValues, 1);
}

void TierFile::RemoveValue(ColdAddress address) {
  CountReference(address, Counter::kValueBytes, -1);
  Add(Counter::kValues, -1);
}

RecordPlace TierFile::PlaceOf(uint64_t offset) {
  return {offset, static_cast<uint32_t>(LoadBits(&pages_[offset / page_bytes_]) / kBias)};
}

void TierFile::NextGeneration(size_t page) {
  CHECK(ReferencedBytes(page) == 0);  // V2
  const uint64_t generation = LoadBits(&pages_[page]) / kBias;
  const uint64_t next = generation % kGenerations + 1;
  AddBits(&pages_[page], static_cast<int64_t>((next - generation) * kBias));
}

Instant TierFile::WaitingSince() {
  Instant since = Instant::Never();
  for (Line& line : waiting_since_) {
    const auto since_ns = static_cast<int64_t>(LoadBits(&line.word) - kBias);
    if (since_ns != 0) since = std::min(since, Instant{since_ns - 1});
  }
  return since;
}

absl::Status TierFile::Write(uint64_t offset, std::span<const char> bytes) {
  const Request request(*this);
  absl::Status status = file_->Write(offset, bytes);
  status.ok() ? Add(Counter::kWrittenBytes, std::ssize(bytes)) : Add(Counter::kWriteErrors, 1);
  return status;
}

absl::Status TierFile::ReadRaw(uint64_t offset, std::span<char> bytes) {
  const env::BlockFile::Extent extent{offset, bytes};
  return ReadExtents({&extent, 1}, Reading::kParks);
}

absl::Status TierFile::ReadExtents(std::span<const env::BlockFile::Extent> extents,
                                   Reading reading) {
  int64_t bytes = 0;
  for (const env::BlockFile::Extent& extent : extents) bytes += std::ssize(extent.bytes);
  Add(Counter::kReads, std::ssize(extents));
  Add(Counter::kReadBytes, bytes);
  if (reading == Reading::kBlocks) return file_->ReadBlocking(extents);
  const Request request(*this);
  return file_->Read(extents);
}

void TierFile::Read(std::span<const ColdAddress> addresses, Reading reading, Visit visit) {
  Add(Counter::kValuesRead, std::ssize(addresses));
  if (reading == Reading::kBlocks) Add(Counter::kLateReads, std::ssize(addresses));
  for (size_t index = 0; index < addresses.size();) {
    size_t bytes = 0;
    const SectorRuns runs = PlanBatch(addresses, index, &bytes);
    const SectorBuffer buffer(bytes);
    absl::InlinedVector<env::BlockFile::Extent, 4> extents;
    std::span<char> rest = buffer.bytes();
    for (const SectorRun& run : runs) {
      extents.push_back({run.begin, rest.first(run.end - run.begin)});
      rest = rest.subspan(run.end - run.begin);
    }
    const bool is_read = ReadExtents(extents, reading).ok();
    for (size_t run = 0; run < runs.size(); ++run) {
      for (; index < runs[run].end_index; ++index) {
        const ColdAddress address = addresses[index];
        const std::string_view found(&extents[run].bytes[address.offset() - runs[run].begin],
                                     address.size_bytes());
        const std::optional<Record> record =
            is_read ? CheckRecord(found, PlaceOf(address.offset())) : std::nullopt;
        const auto visit_this = [&](const Record& checked) { visit(index, checked); };
        record ? visit_this(*record) : ReadAgain(address, reading, visit_this);
      }
    }
  }
}

void TierFile::ReadAgain(ColdAddress address, Reading reading,
                         absl::FunctionRef<void(const Record&)> visit) {
  NORN_COVER("tier_reads_again");
  Add(Counter::kReadErrors, 1);
  const uint64_t begin = SectorOf(address.offset());
  const SectorBuffer buffer(RoundUpToSector(address.end()) - begin);
  const env::BlockFile::Extent extent{begin, buffer.bytes()};
  const absl::Status status = ReadExtents({&extent, 1}, reading);
  const std::string_view found =
      buffer.view().substr(address.offset() - begin, address.size_bytes());
  const std::optional<Record> record =
      status.ok() ? CheckRecord(found, PlaceOf(address.offset())) : std::nullopt;
  if (record) return visit(*record);
  on_unreadable_(status.ok()
                     ? fmt::format("the record at offset {} has a wrong checksum", address.offset())
                     : std::string(status.message()));
  CHECK_MSG(false, "OnUnreadable has returned");
}

}  // namespace norn::tier
