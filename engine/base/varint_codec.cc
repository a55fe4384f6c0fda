#include "engine/base/varint_codec.h"

#include <cstring>

#include "engine/base/varint.h"

namespace norn {

void VarintEncoder::Uint(uint64_t number) {
  char room[kVarintBytesMax];
  bytes_.append(room, static_cast<size_t>(PutVarint(number, room) - room));
}

void VarintEncoder::Double(double number) {
  bytes_.append(reinterpret_cast<const char*>(&number), sizeof(number));
}

void VarintEncoder::Text(std::string_view text) {
  Uint(text.size());
  bytes_ += text;
}

void VarintDecoder::Fail() {
  ok_ = false;
  rest_ = {};
}

uint64_t VarintDecoder::Uint(uint64_t max) {
  uint64_t number = 0;
  for (int shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
    const auto byte = static_cast<uint8_t>(rest_[0]);
    rest_.remove_prefix(1);
    number |= uint64_t{byte & 0x7fu} << shift;
    if (number > max) break;
    if (byte < 0x80) return number;
  }
  Fail();
  return 0;
}

std::string_view VarintDecoder::Bytes(size_t count) {
  if (count > rest_.size()) Fail();
  const std::string_view bytes = rest_.substr(0, count);
  rest_.remove_prefix(bytes.size());
  return bytes;
}

double VarintDecoder::Double() {
  double number = 0;
  const std::string_view bytes = Bytes(sizeof(number));
  if (ok_) std::memcpy(&number, bytes.data(), sizeof(number));
  return number;
}

std::vector<std::string> VarintDecoder::Texts() {
  std::vector<std::string> texts;
  for (size_t left = Count(); left > 0 && ok_; --left) texts.emplace_back(Text());
  return texts;
}

}  // namespace norn
