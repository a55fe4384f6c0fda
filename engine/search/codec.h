#pragma once
// The bytes in which nodes of a cluster exchange definitions and results. Adds values to the varints.

#include "engine/base/varint_codec.h"
#include "engine/search/value.h"

namespace norn::search {

class Encoder : public VarintEncoder {
 public:
  void Put(const Value& value);
};

class Decoder : public VarintDecoder {
 public:
  using VarintDecoder::VarintDecoder;

  Value TakeValue() { return ValueAt(0); }

 private:
  Value ValueAt(int depth);
};

}  // namespace norn::search
