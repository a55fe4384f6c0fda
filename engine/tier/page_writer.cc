#include "engine/tier/page_writer.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/work.h"

namespace norn::tier {
namespace {

constexpr size_t kFreePagesWanted = 5;
constexpr size_t kOpenPagesMax = 8;
constexpr size_t kPagesPerSurvey = 4096;

// Returns the length of the first records that fit into `room_bytes` together.
size_t FittingBytes(std::string_view records, size_t room_bytes) {
  size_t bytes = 0;
  while (const std::optional<Record> record = ParseRecord(records.substr(bytes))) {
    if (bytes + record->whole.size() > room_bytes) break;
    bytes += record->whole.size();
  }
  return bytes;
}

}  // namespace

absl::Status NoFreePage() { return absl::OutOfRangeError("the file has no free page"); }

bool IsNoFreePage(const absl::Status& status) { return absl::IsOutOfRange(status); }

PageWriter::PageWriter(TierFile& file) : file_(file), pages_(file.page_count()) {}

std::optional<size_t> PageWriter::PageFor(std::string_view records, Purpose purpose) {
  const size_t bytes = ParseRecord(records).value().whole.size();
  CHECK(bytes <= file_.record_bytes_max());
  for (const size_t page : open_) {
    if (bytes <= RoomIn(page)) return page;
  }
  if (free_.size() <= (purpose == Purpose::kCleaning ? 0 : 1)) return std::nullopt;  // V7
  // Filling a little room would cost many short writes.
  std::erase_if(open_, [this](size_t page) { return RoomIn(page) < file_.page_bytes() / 32; });
  if (open_.size() == kOpenPagesMax)
    open_.erase(std::ranges::min_element(open_, {}, [this](size_t page) { return RoomIn(page); }));
  const size_t page = free_.front();
  free_.pop_front();
  pages_[page] = {};
  file_.NextGeneration(page);
  return open_.emplace_back(page);
}

absl::Status PageWriter::Append(std::string_view records, Purpose purpose,
                                std::vector<ColdAddress>* written) {
  // The open page may be the last one, which the cleaner has taken.
  if (purpose == Purpose::kNewValues && free_.empty()) return NoFreePage();
  while (!records.empty()) {
    const std::optional<size_t> index = PageFor(records, purpose);
    if (!index) return NoFreePage();
    const size_t bytes = FittingBytes(records, RoomIn(*index));
    Page& page = pages_[*index];
    const uint64_t offset = uint64_t{*index} * file_.page_bytes() + page.written_bytes;
    const SectorBuffer buffer(RoundUpToSector(bytes));
    std::memcpy(buffer.bytes().data(), records.data(), bytes);
    std::ranges::fill(buffer.bytes().subspan(bytes), '\0');
    const size_t written_before = written->size();
    for (size_t at = 0; at < bytes; at += written->back().size_bytes()) {
      const size_t size_bytes = ParseRecord(records.substr(at))->whole.size();
      SealRecord(buffer.bytes().subspan(at, size_bytes), file_.PlaceOf(offset + at));
      written->push_back(ColdAddress::Of(offset + at, size_bytes));
    }
    NoteWork(bytes / 400);
    if (absl::Status status = file_.Write(offset, buffer.bytes()); !status.ok()) {
      written->resize(written_before);
      std::erase(open_, *index);  // the next attempt avoids these sectors
      return status;
    }
    page.written_bytes += static_cast<uint32_t>(buffer.bytes().size());
    records.remove_prefix(bytes);
  }
  return absl::OkStatus();
}

void PageWriter::SurveySome(size_t count, Survey& survey, uint64_t& best_bytes) {
  for (; count > 0; --count, survey_at_ = (survey_at_ + 1) % pages_.size()) {
    Page& page = pages_[survey_at_];
    if (page.is_listed || (!open_.empty() && open_.back() == survey_at_)) continue;
    const uint64_t referenced_bytes = file_.ReferencedBytes(survey_at_);
    if (referenced_bytes == 0) {
      page.is_listed = true;
      free_.push_back(survey_at_);
      std::erase(open_, survey_at_);
      if (unfinished_ == survey_at_) unfinished_.reset();
      continue;
    }
    // The cleaner moves only the records of entries.
    const uint64_t bytes =
        referenced_bytes - std::min(referenced_bytes, file_.RefBytes(survey_at_));
    if (bytes == 0) {
      survey.has_pinned_page = true;
    } else if (!page.was_tried && bytes < best_bytes && bytes <= page.written_bytes / 16 * 15) {
      survey.page_to_clean = survey_at_;
      best_bytes = bytes;
    }
  }
}

// A large file is surveyed only until a page is found that is sparser than the average.
PageWriter::Survey PageWriter::SurveyPages() {
  const uint64_t mean_bytes = file_.Load(Counter::kValueBytes) / pages_.size();
  Survey survey;
  uint64_t best_bytes = UINT64_MAX;
  for (size_t left = pages_.size();
       left > 0 && free_.size() < kFreePagesWanted && best_bytes > mean_bytes;) {
    const size_t count = std::min(left, kPagesPerSurvey);
    SurveySome(count, survey, best_bytes);
    left -= count;
  }
  if (unfinished_) survey.page_to_clean = std::exchange(unfinished_, std::nullopt);
  if (free_.size() >= kFreePagesWanted) return {};
  if (survey.page_to_clean) {
    pages_[*survey.page_to_clean].was_tried = true;
    std::erase(open_, *survey.page_to_clean);
  }
  return survey;
}

void PageWriter::ForgetAttempts() {
  for (Page& page : pages_) page.was_tried = false;
}

void PageWriter::ForEachRecord(size_t page,
                               absl::FunctionRef<void(ColdAddress, const Record&)> visit) {
  const uint64_t offset = uint64_t{page} * file_.page_bytes();
  if (!page_buffer_) page_buffer_.emplace(file_.page_bytes());
  const std::span<char> bytes = page_buffer_->bytes().first(pages_[page].written_bytes);
  if (!file_.ReadRaw(offset, bytes).ok()) return file_.Add(Counter::kReadErrors, 1);
  for (size_t at = 0; at < bytes.size();) {
    const std::string_view rest(bytes.data() + at, bytes.size() - at);
    if (StartsWithPadding(rest)) {
      at = RoundUpToSector(at + 1);
      continue;
    }
    const std::optional<Record> record = CheckRecord(rest, file_.PlaceOf(offset + at));
    if (!record) return file_.Add(Counter::kReadErrors, 1);
    visit(ColdAddress::Of(offset + at, record->whole.size()), *record);
    at += record->whole.size();
  }
}

}  // namespace norn::tier
