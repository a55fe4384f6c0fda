// Any bytes as a request or a response: refused, or understood in a way that is written and read back, and that the planner survives.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/check.h"
#include "engine/elastic/codec.h"
#include "engine/elastic/planner.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace norn::elastic;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const std::optional<Request> request = DecodeRequest(bytes)) {
    CHECK(DecodeRequest(Encode(*request)) == request);
  }
  const std::optional<Response> response = DecodeResponse(bytes);
  if (!response) return 0;
  CHECK(DecodeResponse(Encode(*response)) == response);
  if (!response->report) return 0;
  Survey survey{.goals = {.least = 1, .most = 4, .grow_memory = 0.5, .grow_busy = 0.5}};
  survey.nodes = {{.id = "a",
                   .name = "a",
                   .slot_count = CountSlots(response->report->slots),
                   .report = response->report},
                  {.id = "b", .name = "b", .report = Report{.limit = {1e6, 1}}}};
  Timers timers;
  CHECK(!MakePlan(survey, timers).reason.empty());
  return 0;
}
