#pragma once
// Reads a document as Redis 8.8 and later save it: CBOR (RFC 8949) with definite lengths. Arrays of numbers are typed arrays in little
// endian (RFC 8746), and the tag 65536 marks an array of bfloat16. The only place that sees libcbor, whose streaming decoder neither
// allocates nor recurses.

#include <string_view>

#include "engine/base/work_pace.h"
#include "engine/families/json/packer.h"

namespace norn::json {

// Gives the one value of `bytes` to `packer`, which is good for nothing else after a failure. Parks or throws if `pace` does.
bool ReadCbor(std::string_view bytes, Packer& packer, WorkPace& pace);

}  // namespace norn::json
