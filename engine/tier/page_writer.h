#pragma once
// PageWriter: appends records to the pages of a TierFile, and knows which pages are free or sparse.
// A file has one writer, which one fiber at a time may use.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "engine/tier/record.h"
#include "engine/tier/tier_file.h"

namespace norn::tier {

// The failure of an Append that has found no free page.
absl::Status NoFreePage();
bool IsNoFreePage(const absl::Status& status);

class PageWriter {
 public:
  // `file` outlives the writer.
  explicit PageWriter(TierFile& file);

  // Writes `records`, which AppendRecord has made, and adds an address to `written` for each record
  // that is in the file. After a failure, those are the first records. The caller must refer to
  // the addresses before its next call of SurveyPages, which may free their pages. Requires records of
  // at most TierFile::record_bytes_max. Parks.
  enum class Purpose : uint8_t { kNewValues, kCleaning };
  absl::Status Append(std::string_view records, Purpose purpose, std::vector<ColdAddress>* written);

  // Both members are empty while enough pages are free.
  struct Survey {
    std::optional<size_t> page_to_clean = {};  // no page is named twice before ForgetAttempts
    bool has_pinned_page = false;              // only ColdRefs keep some page from being free
  };
  // Looks for pages that have become free, and for the sparsest of the others.
  Survey SurveyPages();
  void ForgetAttempts();
  // Has SurveyPages name this page next, because some of its records could not be moved yet.
  // Cleaning further pages in part could use up the free pages without freeing one.
  void CleanAgain(size_t page) { unfinished_ = page; }

  // Calls `visit` for the records of a page, up to the first damaged one. Parks, and `visit` may
  // call Append.
  void ForEachRecord(size_t page, absl::FunctionRef<void(ColdAddress, const Record&)> visit);

 private:
  struct Page {
    uint32_t written_bytes = 0;
    bool is_listed = false;  // in free_
    bool was_tried = false;  // by the cleaner
  };

  // Lists the next pages that are free, and updates `survey` with the others.
  void SurveySome(size_t count, Survey& survey, uint64_t& best_bytes);
  // Returns an open page with room for the first record. Opens a free page if there is none.
  std::optional<size_t> PageFor(std::string_view records, Purpose purpose);
  size_t RoomIn(size_t page) const { return file_.page_bytes() - pages_[page].written_bytes; }

  TierFile& file_;
  std::vector<Page> pages_;
  std::deque<size_t> free_;
  // The pages that take further records, oldest first. Short records fill the room that long ones
  // have left, so the order of values hardly changes how many fit into the file.
  std::vector<size_t> open_;
  std::optional<size_t> unfinished_;
  size_t survey_at_ = 0;
  // ForEachRecord keeps its buffer: a new one for each page would often take new resident memory.
  std::optional<SectorBuffer> page_buffer_;
};

}  // namespace norn::tier
