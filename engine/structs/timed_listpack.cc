#include "engine/structs/timed_listpack.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "engine/base/check.h"
#include "engine/base/varint.h"
#include "engine/structs/listpack.h"

namespace norn {
namespace {

constexpr size_t kEarliestBytes = sizeof(uint64_t);

static_assert(std::endian::native == std::endian::little);

}  // namespace

std::string TimedListpack::Encode(std::string_view listpack, std::span<const int64_t> times_ms) {
  while (!times_ms.empty() && times_ms.back() == kNoExpiry) {
    times_ms = times_ms.first(times_ms.size() - 1);
  }
  int64_t earliest_ms = times_ms.empty() ? kNoExpiry : INT64_MAX;
  for (const int64_t time_ms : times_ms) {
    CHECK(time_ms >= kNoExpiry);
    if (time_ms != kNoExpiry) earliest_ms = std::min(earliest_ms, time_ms);
  }
  std::string bytes(listpack.size() + times_ms.size() * kVarintBytesMax + kEarliestBytes, '\0');
  char* out = bytes.data() + listpack.copy(bytes.data(), listpack.size());
  for (const int64_t time_ms : times_ms) {
    out =
        PutVarint(time_ms == kNoExpiry ? 0 : static_cast<uint64_t>(time_ms - earliest_ms) + 1, out);
  }
  const uint64_t stored = static_cast<uint64_t>(earliest_ms) + 1;
  std::memcpy(out, &stored, kEarliestBytes);
  bytes.resize(static_cast<size_t>(out - bytes.data()) + kEarliestBytes);
  return bytes;
}

void TimedListpack::Split() {
  const std::string_view bytes = listpack_;
  CHECK(bytes.size() > kListpackHeaderBytes + kEarliestBytes);
  uint32_t listpack_bytes = 0;
  std::memcpy(&listpack_bytes, bytes.data(), sizeof(listpack_bytes));
  CHECK(listpack_bytes <= bytes.size() - kEarliestBytes);
  listpack_ = bytes.substr(0, listpack_bytes);
  suffix_ = bytes.substr(listpack_bytes);
  earliest_ms_ = EarliestOf(bytes);
}

int64_t TimedListpack::EarliestOf(std::string_view bytes) {
  if (bytes.back() == '\xff') return kNoExpiry;
  CHECK(bytes.size() > kEarliestBytes);
  uint64_t stored = 0;
  std::memcpy(&stored, bytes.data() + bytes.size() - kEarliestBytes, kEarliestBytes);
  return static_cast<int64_t>(stored - 1);
}

int64_t TimedListpack::TimeAt(uint32_t position) const {
  if (earliest_ms_ == kNoExpiry) return kNoExpiry;
  const ListpackView view(listpack_);
  Times times(*this);
  for (auto at = view.first(); at != position; at = view.Next(view.Next(at))) times.Next();
  return times.Next();
}

TimedListpack::Times::Times(const TimedListpack& of)
    : at_(of.suffix_.data()),
      end_(of.is_plain() ? at_ : at_ + of.suffix_.size() - kEarliestBytes),
      earliest_ms_(of.earliest_ms_) {}

int64_t TimedListpack::Times::Take() {
  const uint64_t stored = TakeVarint(at_);
  return stored == 0 ? kNoExpiry : earliest_ms_ + static_cast<int64_t>(stored - 1);
}

}  // namespace norn
