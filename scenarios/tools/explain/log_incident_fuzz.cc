// Logs come from anywhere and may hold anything: reading, aligning and telling them never fails.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/plain_text.h"
#include "scenarios/tools/explain/clocks.h"
#include "scenarios/tools/explain/log_incident.h"
#include "scenarios/tools/explain/telling.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace norn::scenarios;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const auto text = norn::PlainText(bytes);
  if (!text.ok()) return 0;
  // Two nodes, so that their clocks may differ.
  const size_t half = text->find('\n', text->size() / 2);
  const size_t cut = half == std::string::npos ? text->size() : half + 1;
  std::vector<std::string> unread;
  Incident incident =
      IncidentFromLogs({{"a.log", text->substr(0, cut)}, {"b.log", text->substr(cut)}}, &unread);
  AlignClocks(incident);
  const Telling telling(incident, {});
  telling.Text();
  telling.Json();
  return 0;
}
