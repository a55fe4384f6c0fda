#pragma once
// Numbers and texts as bytes. Integers are varints and a text follows its length, as in Protocol Buffers.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace norn {

class VarintEncoder {
 public:
  void Uint(uint64_t number);
  void Double(double number);
  void Text(std::string_view text);
  template <typename Range>
  void Texts(const Range& texts) {
    Uint(texts.size());
    for (const auto& text : texts) Text(text);
  }

  std::string Take() { return std::move(bytes_); }

 private:
  std::string bytes_;
};

// The first error sticks and ends the input, so a parser checks once, at its end.
class VarintDecoder {
 public:
  // `bytes` outlive it and the views that it returns.
  explicit VarintDecoder(std::string_view bytes) : rest_(bytes) {}

  bool ok() const { return ok_; }
  bool done() const { return rest_.empty(); }
  void Fail();

  uint64_t Uint(uint64_t max = UINT64_MAX);
  // Reads the number of items that follow, each of at least one byte.
  size_t Count() { return Uint(rest_.size()); }
  double Double();
  std::string_view Bytes(size_t count);
  std::string_view Text() { return Bytes(Count()); }
  std::vector<std::string> Texts();

 private:
  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace norn
