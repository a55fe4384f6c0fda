#pragma once
// Bytes that grow at the end and are consumed from the front: a connection's input, a reply under way. One contiguous
// block, so that parsing and one write() see it whole. Empty buffers own no memory once Release was called.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <new>
#include <span>
#include <string_view>
#include <utility>

#include "engine/base/lent_bytes.h"

namespace norn {

// How much a buffer may hold, for replies: they grow with what the client asks for. Shared by the buffers of one reply, which each
// keep to it.
struct ByteLimit {
  size_t bytes_max = SIZE_MAX;
  // At the limit: TooManyBytes is thrown, which ends the work at once; else the bytes are dropped, and the work goes on.
  bool throws = false;
  bool exceeded = false;  // bytes are missing
};
struct TooManyBytes {};

// Who makes a long reply gives way to others now and then. Told by the buffer each time when that has grown by kStepBytes. May park,
// while the buffer stays as it is, or throw, which leaves it as it was.
class ReplyPace {
 public:
  static constexpr size_t kStepBytes = 128 * 1024;
  virtual void OnStep() = 0;

 protected:
  ~ReplyPace() = default;
};

class ByteBuffer {
 public:
  ByteBuffer() = default;
  ByteBuffer(const ByteBuffer&) = delete;
  ByteBuffer& operator=(const ByteBuffer&) = delete;
  ByteBuffer(ByteBuffer&& other) noexcept { Swap(other); }
  ByteBuffer& operator=(ByteBuffer&& other) noexcept {
    Swap(other);
    return *this;
  }
  ~ByteBuffer() { std::free(data_); }

  const char* data() const { return data_ + begin_; }
  char* data() { return data_ + begin_; }
  size_t size() const { return end_ - begin_; }
  bool empty() const { return end_ == begin_; }
  size_t capacity() const { return allocated_; }
  std::string_view view() const { return {data_ + begin_, size()}; }

  // Room for `bytes` more behind the end; write there, then Commit what was written. The pointer dies with the next call.
  char* Reserve(size_t bytes) {
    if (__builtin_expect(capacity_ - end_ < bytes, 0)) Grow(bytes);
    return data_ + end_;
  }
  void Commit(size_t bytes) { end_ += bytes; }
  std::span<char> Free() { return {data_ + end_, capacity_ - end_}; }

  void Append(std::string_view bytes) {
    if (bytes.empty()) return;
    std::memcpy(Reserve(bytes.size()), bytes.data(), bytes.size());
    end_ += bytes.size();
  }
  void Append(char c) {
    *Reserve(1) = c;
    ++end_;
  }

  // Null: it grows as long as there is memory. Belongs to this place, not to the bytes: Swap leaves it.
  void set_limit(ByteLimit* limit) { limit_ = limit; }
  ByteLimit* limit() const { return limit_; }
  bool exceeded() const { return limit_ != nullptr && limit_->exceeded; }
  // At least so many bytes will follow: if that is too much, nothing is gained by making them first.
  void Expect(size_t bytes) {
    if (limit_ == nullptr) return;
    if (bytes > limit_->bytes_max - std::min(whole_bytes(), limit_->bytes_max)) Exceed();
  }

  // Null: nothing is lent to it. Belongs to this place, as the limit does.
  void set_lent(LentBytes* lent) { lent_ = lent; }
  LentBytes* lent() const { return lent_; }
  // What stands here, and what is lent to it.
  size_t whole_bytes() const { return size() + (lent_ == nullptr ? 0 : lent_->size_bytes()); }
  // The loan's bytes come next. Requires lent() != nullptr, and bytes before it that came since the last loan.
  void Borrow(LoanPtr loan) {
    Expect(loan->bytes.size());
    if (!exceeded()) lent_->Add(size(), std::move(loan));
  }

  // Null: nobody is told how it grows. Belongs to this place, as the limit does.
  void set_pace(ReplyPace* pace) {
    pace_ = pace;
    ShowRoom(0);
  }
  // Takes the memory for so many bytes more at once, where they are to come in parts.
  void Prepare(size_t bytes) {
    Expect(bytes);
    if (pace_ != nullptr && size() + bytes >= 2 * ReplyPace::kStepBytes) pace_->OnStep();
    if (allocated_ - end_ < bytes) Allocate(bytes);
    ShowRoom(0);
  }

  // Drops `bytes` from the front. Requires bytes <= size().
  void Consume(size_t bytes) {
    begin_ += bytes;
    if (begin_ == end_) begin_ = end_ = 0;
  }
  // Drops everything behind the first `size_bytes`.
  void Truncate(size_t size_bytes) {
    end_ = begin_ + size_bytes;
    if (lent_ != nullptr) lent_->Truncate(size_bytes);
  }
  void Clear() {
    begin_ = end_ = 0;
    if (lent_ != nullptr) lent_->Truncate(0);
  }

  // Clears, and gives the memory back when it is more than `keep_bytes`.
  void Release(size_t keep_bytes = 0) {
    Clear();
    if (allocated_ <= keep_bytes) return;
    std::free(data_);
    data_ = nullptr;
    capacity_ = allocated_ = 0;
  }

  void Swap(ByteBuffer& other) noexcept {
    std::swap(data_, other.data_);
    std::swap(begin_, other.begin_);
    std::swap(end_, other.end_);
    std::swap(capacity_, other.capacity_);
    std::swap(allocated_, other.allocated_);
  }

 private:
  static constexpr size_t kLongBytes = size_t{1} << 20;

  void Exceed() {
    limit_->exceeded = true;
    Clear();
    if (limit_->throws) throw TooManyBytes();
  }

  void Grow(size_t bytes) {
    Expect(bytes);
    if (capacity_ - end_ >= bytes) return;  // what was there has been dropped
    if (pace_ != nullptr && size() >= 2 * ReplyPace::kStepBytes) pace_->OnStep();
    if (allocated_ - end_ < bytes) Allocate(bytes);
    ShowRoom(bytes);
  }

  // With a pace there seems to be room for one step only, so that Reserve need not ask.
  void ShowRoom(size_t bytes) {
    capacity_ = pace_ == nullptr
                    ? allocated_
                    : std::min(allocated_, end_ + std::max(bytes, ReplyPace::kStepBytes));
  }

  void Allocate(size_t bytes) {
    if (begin_ > 0 && allocated_ - size() >= bytes &&
        begin_ >= size()) {  // moving costs less than what it frees
      std::memmove(data_, data_ + begin_, size());
    } else {
      size_t wanted = allocated_ < 512 ? 512 : allocated_ * 2;
      while (wanted - size() < bytes) wanted *= 2;
      // The old block and its copy together must not exceed the limit, so this is the last growth. Unwritten pages are not resident.
      if (limit_ != nullptr && wanted > kLongBytes && wanted > limit_->bytes_max / 2)
        wanted = std::max(wanted, limit_->bytes_max);
      std::unique_ptr<char, decltype(&std::free)> grown(static_cast<char*>(std::malloc(wanted)),
                                                        &std::free);
      if (grown == nullptr) throw std::bad_alloc();
      CopyTo(grown.get());
      std::free(data_);
      data_ = grown.release();
      allocated_ = wanted;
    }
    end_ -= begin_;
    begin_ = 0;
  }

  void CopyTo(char* to) {
    constexpr size_t kAtOnce = 8 * ReplyPace::kStepBytes;
    for (size_t done = 0; done < size();) {
      const size_t part = pace_ == nullptr ? size() : std::min(size() - done, kAtOnce);
      std::memcpy(to + done, data_ + begin_ + done, part);
      done += part;
      if (done < size()) pace_->OnStep();
    }
  }

  char* data_ = nullptr;
  size_t begin_ = 0;
  size_t end_ = 0;
  size_t capacity_ = 0;  // up to where Reserve may go on without asking; at most allocated_
  size_t allocated_ = 0;
  ByteLimit* limit_ = nullptr;
  ReplyPace* pace_ = nullptr;
  LentBytes* lent_ = nullptr;
};

}  // namespace norn
