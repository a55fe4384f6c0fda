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

  // The longest record that Append takes.
  size_t record_bytes_max() const { return file_.page_bytes() / 4 * 3; }

  // Writes `records`, which AppendRecord has made, and adds an address to `written` for each record
  // that is in the file. After a failure, those are the first records. The caller must refer to
  // the addresses before its next call of PageToClean, which may free their pages. Parks.
  enum class Purpose : uint8_t { kNewValues, kCleaning };
  absl::Status Append(std::string_view records, Purpose purpose, std::vector<ColdAddress>* written);

  // Looks for pages that have become free. Returns a sparse page if too few are free, and nullopt
  // if there are enough or no page is worth cleaning. Returns no page twice before ForgetAttempts.
  std::optional<size_t> PageToClean();
  void ForgetAttempts();
  // Has PageToClean return this page next, because some of its records could not be moved yet.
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

  // Lists the next pages that are free, and updates `best` with the sparsest of the others.
  void Survey(size_t count, std::optional<size_t>& best, uint64_t& best_bytes);
  bool OpenNextPage(Purpose purpose);

  TierFile& file_;
  std::vector<Page> pages_;
  std::deque<size_t> free_;
  std::optional<size_t> open_;
  std::optional<size_t> unfinished_;
  size_t survey_at_ = 0;
  // ForEachRecord keeps its buffer: a new one for each page would often take new resident memory.
  std::optional<SectorBuffer> page_buffer_;
};

}  // namespace norn::tier
