#include "engine/structs/listpack_fold.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <memory>

#include "engine/base/check.h"
#include "engine/base/varint.h"
#include "engine/structs/listpack.h"

namespace norn {
namespace {

constexpr uint8_t kInteger = 255;
constexpr size_t kFrontMore = 254;
constexpr size_t kBehindMore = 7;
constexpr size_t kOwnMore = 31;
constexpr unsigned kOwnShift = 3;
// The numbers before the own bytes of an element: two bytes and three varints.
constexpr size_t kPrefixBytesMax = 2 + 3 * kVarintBytesMax;

// ---- what two texts share ----

uint64_t Load64(const char* at) {
  uint64_t word;
  std::memcpy(&word, at, sizeof(word));
  return word;
}

static_assert(std::endian::native == std::endian::little, "the first byte is the lowest");

size_t SameInFront(std::string_view a, std::string_view b) {
  const size_t most = std::min(a.size(), b.size());
  size_t same = 0;
  for (; same + 8 <= most; same += 8) {
    const uint64_t differ = Load64(a.data() + same) ^ Load64(b.data() + same);
    if (differ != 0) return same + static_cast<size_t>(std::countr_zero(differ)) / 8;
  }
  while (same < most && a[same] == b[same]) ++same;
  return same;
}

size_t SameBehind(std::string_view a, std::string_view b) {
  const size_t most = std::min(a.size(), b.size());
  size_t same = 0;
  for (; same + 8 <= most; same += 8) {
    const uint64_t differ =
        Load64(a.data() + a.size() - same - 8) ^ Load64(b.data() + b.size() - same - 8);
    if (differ != 0) return same + static_cast<size_t>(std::countl_zero(differ)) / 8;
  }
  while (same < most && a[a.size() - 1 - same] == b[b.size() - 1 - same]) ++same;
  return same;
}

// ---- elements ----

// Both halves of so many bytes, which overlap where there are fewer than two halves.
template <size_t kHalf>
void CopyHalves(char* to, const char* from, size_t bytes) {
  char front[kHalf], behind[kHalf];
  std::memcpy(front, from, kHalf);
  std::memcpy(behind, from + bytes - kHalf, kHalf);
  std::memcpy(to, front, kHalf);
  std::memcpy(to + bytes - kHalf, behind, kHalf);
}

// Most pieces are a few bytes: a call for each would be most of unfolding.
void CopyPiece(char* to, const char* from, size_t bytes) {
  if (bytes > 32) {
    std::memcpy(to, from, bytes);
  } else if (bytes >= 16) {
    CopyHalves<16>(to, from, bytes);
  } else if (bytes >= 8) {
    CopyHalves<8>(to, from, bytes);
  } else if (bytes >= 4) {
    CopyHalves<4>(to, from, bytes);
  } else {
    for (size_t i = 0; i < bytes; ++i) to[i] = from[i];
  }
}

char* FoldText(std::string_view text, std::string_view before, char* out) {
  const size_t front = SameInFront(text, before);
  const size_t behind = SameBehind(text.substr(front), before.substr(front));
  const size_t own = text.size() - front - behind;
  *out++ = static_cast<char>(std::min(front, kFrontMore));
  *out++ = static_cast<char>(std::min(behind, kBehindMore) | std::min(own, kOwnMore) << kOwnShift);
  if (front >= kFrontMore) out = PutVarint(front - kFrontMore, out);
  if (behind >= kBehindMore) out = PutVarint(behind - kBehindMore, out);
  if (own >= kOwnMore) out = PutVarint(own - kOwnMore, out);
  CopyPiece(out, text.data() + front, own);
  return out + own;
}

struct FoldedSizes {
  size_t front;
  size_t own;
  size_t behind;
};

// Reads what stands between the first byte of a text, `front`, and its own bytes.
[[gnu::always_inline]] inline FoldedSizes TakeSizes(size_t front, const char*& at) {
  const auto sizes = static_cast<uint8_t>(*at++);
  size_t behind = sizes & kBehindMore;
  size_t own = sizes >> kOwnShift;
  if (front == kFrontMore) front += TakeVarint(at);
  if (behind == kBehindMore) behind += TakeVarint(at);
  if (own == kOwnMore) own += TakeVarint(at);
  return {front, own, behind};
}

// Returns where the element ends; its text is `text` then.
char* UnfoldText(size_t first_byte, const char*& at, std::string_view& text, char* out) {
  const auto [front, own, behind] = TakeSizes(first_byte, at);
  const size_t text_bytes = front + own + behind;
  const size_t head_bytes = WriteListpackTextHead(text_bytes, out);
  char* const begin = out + head_bytes;
  CopyPiece(begin, text.data(), front);
  CopyPiece(begin + front, at, own);
  CopyPiece(begin + front + own, text.data() + text.size() - behind, behind);
  at += own;
  text = {begin, text_bytes};
  return begin + text_bytes + WriteListpackBack(head_bytes + text_bytes, begin + text_bytes);
}

}  // namespace

[[gnu::flatten]] bool FoldListpack(std::string_view listpack, size_t bytes_max, std::string& out) {
  const ListpackView view(listpack);
  if (bytes_max < kListpackHeaderBytes) return false;
  // Room for the element that is too much. Not in `out`, which would set all of it to zero first.
  const std::unique_ptr<char[]> room(new char[bytes_max + kPrefixBytesMax + listpack.size()]);
  const char* const end = room.get() + bytes_max;
  std::memcpy(room.get(), listpack.data(), kListpackHeaderBytes);
  char* to = room.get() + kListpackHeaderBytes;
  std::string_view text = "";
  uint64_t integer = 0;
  for (ListpackView::Position at = view.first(); at != view.end();) {
    const ListpackView::Position begin = at;
    const PackedValue value = view.Take(at);
    // An element of two bytes more than its text has the shortest form.
    const bool is_short_text = !value.is_integer() && at - begin == value.text().size() + 2;
    if (!is_short_text && at - begin != Listpack::BytesFor(value)) return false;
    if (value.is_integer()) {
      *to++ = static_cast<char>(kInteger);
      const auto number = static_cast<uint64_t>(value.integer());
      to = PutVarint(ZigZag(number - integer), to);
      integer = number;
    } else {
      to = FoldText(value.text(), text, to);
      text = value.text();
    }
    if (to > end) return false;
  }
  out.assign(room.get(), to);
  return true;
}

void UnfoldListpack(std::string_view folded, std::span<char> listpack) {
  std::memcpy(listpack.data(), folded.data(), kListpackHeaderBytes);
  char* out = listpack.data() + kListpackHeaderBytes;
  std::string_view text = "";
  uint64_t integer = 0;
  const char* at = folded.data() + kListpackHeaderBytes;
  for (const char* const end = folded.data() + folded.size(); at != end;) {
    const auto front = static_cast<uint8_t>(*at++);
    if (front == kInteger) {
      integer += UnZigZag(TakeVarint(at));
      out += WriteListpackElement(PackedValue::Integer(static_cast<int64_t>(integer)), out);
    } else {
      out = UnfoldText(front, at, text, out);
    }
  }
  *out++ = static_cast<char>(0xff);
  CHECK(out == listpack.data() + listpack.size());
}

[[gnu::flatten]] void FoldedReader::Start(std::string_view folded, size_t index) {
  at_ = folded.data() + kListpackHeaderBytes;
  end_ = folded.data() + folded.size();
  text_.clear();
  integer_ = 0;
  for (size_t i = 0; i <= index; ++i) CHECK(Next());
}

bool FoldedReader::Next() {
  const char* at = at_;  // a local, because a write to the text could change a member
  if (at == end_) return false;
  const auto first_byte = static_cast<uint8_t>(*at++);
  is_integer_ = first_byte == kInteger;
  if (is_integer_) {
    integer_ += UnZigZag(TakeVarint(at));
    at_ = at;
    return true;
  }
  const auto [front, own, behind] = TakeSizes(first_byte, at);
  const size_t replaced = text_.size() - front - behind;
  if (replaced != own) {
    text_.replace(front, replaced, at, own);
  } else if (own == 1) {
    text_[front] = *at;
  } else {
    CopyPiece(text_.data() + front, at, own);
  }
  at_ = at + own;
  return true;
}

}  // namespace norn
