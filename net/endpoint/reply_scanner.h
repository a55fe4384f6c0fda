#pragma once
// ReplyScanner: finds where replies end in bytes that pass by. It keeps none of them and allocates nothing, so depth and length have no
// limit. A return (frames.h) counts as a reply.
//
// Pure; runs anywhere, never parks.

#include <cstdint>
#include <string_view>

namespace norn::net::endpoint {

class ReplyScanner {
 public:
  enum class Result : uint8_t { kWhole, kMore, kMalformed };

  // Reads on in `bytes`, up to the end of one reply, and sets how many belong to it. After kMalformed it must not be used again.
  Result Scan(std::string_view bytes, size_t* taken);

  bool between_replies() const { return elements_ == 0; }
  // Of the string that is under way, by the word of its length.
  uint64_t bytes_due() const { return part_ == Part::kBulk ? number_ : 0; }

 private:
  enum class Part : uint8_t { kKind, kNumber, kLine, kBulk };

  bool TakeKind(char kind);
  bool TakeDigit(char c);
  void EndHeader();

  uint64_t elements_ = 0;  // that the reply still needs, with the one under way
  uint64_t number_ = 0;    // of the header; in kBulk, the bytes that are left
  Part part_ = Part::kKind;
  char kind_ = 0;
  bool negative_ = false;
};

}  // namespace norn::net::endpoint
