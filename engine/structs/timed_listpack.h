#pragma once
// The bytes of a small hash whose fields have, or had, TTLs: its listpack of names and values, followed by their expiry times.
// Without any times it also marks the compact form of other types (engine/types/compact_form.h). It exists in memory only.
//
//     | listpack | time of field 0 | time of field 1 | ... | earliest + 1: u64, little-endian |
//
//     time       varint; 0: no TTL, else 1 + its distance in ms from the earliest. Zeros at the end are left out.
//     earliest   unix ms; -1: no field has a TTL
//
// A listpack ends with 0xFF and these bytes never do, so the last byte tells the two apart.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace norn {

// A view of either form: a plain listpack reads as one without TTLs.
class TimedListpack {
 public:
  static constexpr int64_t kNoExpiry = -1;

  // `times_ms` has one for each field, in order. Requires that each is kNoExpiry or not negative.
  static std::string Encode(std::string_view listpack, std::span<const int64_t> times_ms);

  // Returns earliest_ms() from the last bytes alone, so the listpack may be half written.
  static int64_t EarliestOf(std::string_view bytes);

  TimedListpack() = default;
  // Requires a valid listpack, or what Encode returned.
  explicit TimedListpack(std::string_view bytes) : listpack_(bytes) {
    if (bytes.back() != '\xff') Split();
  }

  std::string_view listpack() const { return listpack_; }
  bool is_plain() const { return suffix_.empty(); }
  // The bytes behind the listpack.
  size_t suffix_bytes() const { return suffix_.size(); }
  int64_t earliest_ms() const { return earliest_ms_; }

  // Reads the times of the fields in order; behind the last one it returns kNoExpiry.
  class Times {
   public:
    explicit Times(const TimedListpack& of);
    int64_t Next() { return at_ == end_ ? kNoExpiry : Take(); }

   private:
    int64_t Take();

    const char* at_;
    const char* end_;
    int64_t earliest_ms_;
  };

  // Returns the time of the field whose name is at this position of the listpack.
  int64_t TimeAt(uint32_t position) const;

 private:
  void Split();

  std::string_view listpack_;
  std::string_view suffix_;
  int64_t earliest_ms_ = kNoExpiry;
};

}  // namespace norn
