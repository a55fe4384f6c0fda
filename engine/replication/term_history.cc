#include "engine/replication/term_history.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <algorithm>
#include <charconv>
#include <utility>
#include "absl/strings/str_split.h"
#include "engine/base/check.h"
#include "engine/base/plant.h"

namespace norn {
namespace {

constexpr size_t kHistoryHeadFields = 5;
constexpr size_t kTermEntryFields = 4;

template <typename Number>
bool ReadHexField(std::string_view field, Number& number) {
  const char* const end = field.data() + field.size();
  const auto [stop, error] = std::from_chars(field.data(), end, number, 16);
  return error == std::errc() && stop == end && !field.starts_with('-');
}

// An entry without an id stands for any entry of its term. It counts only if no entry has the same id, since a shard that has copied
// an outside server has both.
auto FindSameEntry(std::span<const TermEntry> entries, const TermEntry& wanted) {
  const auto with_id = std::ranges::find_if(entries, [&wanted](const TermEntry& entry) {
    return entry.term == wanted.term && entry.id == wanted.id;
  });
  if (with_id != entries.end()) return with_id;
  return std::ranges::find_if(entries, [&wanted](const TermEntry& entry) {
    return entry.term == wanted.term && (entry.id == 0 || wanted.id == 0);
  });
}

bool HasEntryIds(std::span<const TermEntry> entries) {
  return std::ranges::any_of(entries, [](const TermEntry& entry) { return entry.id != 0; });
}

}  // namespace

TermHistory::TermHistory(std::string shard, uint64_t origin)
    : shard_(std::move(shard)), origin_(origin) {
  UpdateText();
}

void TermHistory::UpdateText() {
  text_ = fmt::format("1:{}:{:x}:{}:{:d}", shard_, origin_, end_ ? fmt::format("{:x}", *end_) : "",
                      invalid_);
  for (const TermEntry& entry : entries_) {
    text_ += fmt::format(":{:x}:{:x}:{:x}:{:d}", entry.term, entry.id, entry.first_offset,
                         entry.unclean);
  }
}

std::optional<TermHistory> TermHistory::Parse(std::string_view text) {
  constexpr size_t kTextBytesMax = 1024;
  if (text.size() > kTextBytesMax) return std::nullopt;
  const std::vector<std::string> fields = absl::StrSplit(std::string(text), ':');
  if (fields.size() < kHistoryHeadFields || !std::ranges::all_of(fields[1], absl::ascii_isalnum))
    return std::nullopt;
  TermHistory history(fields[1], 0);
  bool ok = ReadHexField(fields[2], history.origin_);
  if (!fields[3].empty()) ok &= ReadHexField(fields[3], history.end_.emplace());
  history.invalid_ = fields[4] == "1";
  for (size_t at = kHistoryHeadFields; at + kTermEntryFields <= fields.size();
       at += kTermEntryFields) {
    TermEntry& entry = history.entries_.emplace_back();
    ok &= ReadHexField(fields[at], entry.term) && ReadHexField(fields[at + 1], entry.id) &&
          entry.id <= kIdMax && ReadHexField(fields[at + 2], entry.first_offset);
    entry.unclean = fields[at + 3] == "1";
  }
  history.UpdateText();
  ok &= history.text_ == text && history.entries_.size() <= kEntriesMax &&
        std::ranges::is_sorted(history.entries_, {}, &TermEntry::first_offset);
  return ok ? std::optional(std::move(history)) : std::nullopt;
}

std::span<const TermEntry> TermHistory::Reached(StreamOffset offset) const {
  const StreamOffset end = std::min(offset, end_.value_or(offset));
  return {entries_.begin(), std::ranges::upper_bound(entries_, end, {}, &TermEntry::first_offset)};
}

uint64_t TermHistory::TermAt(StreamOffset offset) const {
  const std::span<const TermEntry> reached = Reached(offset);
  return reached.empty() ? 0 : reached.back().term;
}

StreamOffset TermHistory::OffsetAt(StreamOffset offset) const {
  return Reached(offset).empty() ? 0 : std::min(offset, end_.value_or(offset));
}

void TermHistory::Append(std::string_view shard, TermEntry entry) {
  CHECK(entry.id <= kIdMax);
  if (shard != this->shard()) *this = TermHistory(std::string(shard), 0);
  if (entry.id != 0 && end_) entry.first_offset = std::min(entry.first_offset, *end_);
  entries_.resize(Reached(entry.first_offset).size());
  end_.reset();
  const bool goes_on =
      !entries_.empty() && entries_.back().term == entry.term && entries_.back().id == entry.id;
  if (!goes_on) entries_.push_back(entry);
  if (entries_.size() > kEntriesMax) {
    origin_ = OriginBefore(1);
    entries_.erase(entries_.begin());
  }
  UpdateText();
}

void TermHistory::Seal(StreamOffset offset) {
  if (shard_.empty() || end_) return;
  end_ = offset;
  UpdateText();
}

void TermHistory::Invalidate() {
  invalid_ = true;
  UpdateText();
}

bool TermHistory::WouldLoseWrites(StreamOffset offset, const TermHistory& other,
                                  StreamOffset other_offset) const {
  if (shard_.empty() || shard_ != other.shard_)
    return false;  // the node was told to join that shard
  const std::span<const TermEntry> own = Reached(offset);
  const std::span<const TermEntry> theirs = other.Reached(other_offset);
  const bool other_origin = other.Origin() != 0 && other.Origin() != Origin();
  if (own.empty()) return other_origin || sealed();  // a primary's files may have anything
  // A successor of an earlier release tells neither where its term began, nor whether it had restarted or was forced.
  if (!HasEntryIds(theirs))
    return other_origin || (own.back().id != 0 && other.TermAt(other_offset) > own.back().term);
  const StreamOffset end = OffsetAt(offset);
  for (size_t count = own.size(); count > 0; --count) {
    const auto common = FindSameEntry(theirs, own[count - 1]);
    if (common == theirs.end()) continue;
    if (count < own.size() && end > own[count].first_offset) return true;  // they lack a whole term
    const std::span<const TermEntry> later(common + 1, theirs.end());
    if (later.empty()) return end > other_offset;
    return end > later.front().first_offset && std::ranges::any_of(later, &TermEntry::unclean);
  }
  // A list that began under an earlier release does not reach back to the entry that both had.
  return other_origin ||
         (HasEntryIds(own) && (theirs.front().id != 0 || theirs.front().term < own.back().term));
}

uint64_t TermHistory::OriginBefore(size_t entry) const {
  while (entry > 0 && !entries_[entry - 1].unclean) --entry;
  return entry == 0 ? origin_ : entries_[entry - 1].id;
}

}  // namespace norn
