// Any bytes are refused, or decode to a value that survives another round.

#include <cstddef>
#include <cstdint>
#include <string>

#include "engine/base/check.h"
#include "net/backup/archive/object_names.h"
#include "net/backup/archive/records.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace norn::net::archive;
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  if (const auto segment = DecodeSegment(bytes)) {
    const auto again = DecodeSegment(EncodeSegment(*segment));
    CHECK(again && again->header == segment->header && again->stream == segment->stream);
  }
  if (const auto mark = DecodeMark(bytes)) CHECK(DecodeMark(EncodeMark(*mark)) == mark);
  if (const auto name = SegmentName::Parse(bytes)) CHECK(name->Path("h").ends_with(bytes));
  norn::WorkPace pace;
  for (const FlushRecord& flush : FindFlushes(bytes, 0, pace)) {
    CHECK(static_cast<size_t>(flush.offset) < size);
  }
  return 0;
}
