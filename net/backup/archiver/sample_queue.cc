#include "net/backup/archiver/sample_queue.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"

namespace norn::net::archive {

void SampleQueue::Add(StreamOffset offset, int64_t unix_ms, Instant now,
                      const Ownership& ownership) {
  Entry entry{offset, unix_ms, now, nullptr};
  if (!entries_.empty()) {
    const Entry& last = entries_.back();
    CHECK(offset >= last.offset);
    entry.unix_ms = std::max(unix_ms, last.unix_ms);  // R2 of records.h
    if (*last.ownership == ownership) entry.ownership = last.ownership;
  }
  if (entry.ownership == nullptr) entry.ownership = std::make_shared<const Ownership>(ownership);
  if (entries_.size() >= 2) {
    const Entry& before_last = entries_[entries_.size() - 2];
    const bool is_thinned =
        entries_.size() >= kSamplesMax && entry.ownership == before_last.ownership;
    if (is_thinned || entry.HasStateOf(before_last)) entries_.pop_back();
  }
  entries_.push_back(std::move(entry));
}

std::optional<SegmentHeader> SampleQueue::Take(Limits limits) {
  size_t count = taken_;
  while (count < entries_.size() && entries_[count].offset <= limits.end_max) {
    const bool has_enough = count > taken_ && entries_[count].offset > limits.wanted_end &&
                            entries_[count].offset > entries_[count - 1].offset;
    if (has_enough) break;
    ++count;
  }
  if (count == taken_) return std::nullopt;
  SegmentHeader header{.begins_unix_ms = entries_.front().unix_ms};
  for (size_t i = 0; i < count; ++i) {
    const Entry& entry = entries_[i];
    if (i == 0 || entry.ownership != entries_[i - 1].ownership) {
      header.ownerships.push_back(*entry.ownership);
    }
    header.samples.push_back({entry.offset, entry.unix_ms, header.ownerships.size() - 1});
  }
  entries_.erase(entries_.begin(), entries_.begin() + static_cast<ptrdiff_t>(count - 1));
  taken_ = 1;
  return header;
}

bool SampleQueue::HasNews() const {
  return !entries_.empty() && (taken_ == 0 || !entries_.back().HasStateOf(entries_.front()));
}

int64_t SampleQueue::waiting_ms() const {
  return entries_.empty() ? 0 : entries_.back().unix_ms - entries_.front().unix_ms;
}

Instant SampleQueue::FirstBeyond(StreamOffset offset) const {
  const auto first = std::ranges::upper_bound(entries_, offset, {}, &Entry::offset);
  return first == entries_.end() ? Instant::Never() : first->made_at;
}

}  // namespace norn::net::archive
