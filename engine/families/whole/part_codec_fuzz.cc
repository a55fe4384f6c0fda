// Any bytes as an endpoint's request and as a primary's report. What decodes is encoded to bytes that decode to the same.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/check.h"
#include "engine/families/whole/part_codec.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using norn::whole::PartReport;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (norn::SlotRequest request; norn::whole::DecodeSlotRequest(bytes, &request)) {
    norn::SlotRequest again;
    CHECK(norn::whole::DecodeSlotRequest(norn::whole::EncodeSlotRequest(request), &again));
    CHECK(again.slots == request.slots);
    CHECK(again.invited == request.invited);
  }
  if (PartReport report; report.Decode(bytes)) {
    PartReport again;
    CHECK(again.Decode(report.Encode()));
    CHECK(again.Encode() == report.Encode());
  }
  return 0;
}
