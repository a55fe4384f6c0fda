// Any bytes as a term history: refused, or one that can be extended.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "engine/base/check.h"
#include "engine/replication/term_history.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string bytes(data, data + size);
  for (const std::string& text : {bytes, "1:a:0::0" + bytes}) {
    std::optional<norn::TermHistory> history = norn::TermHistory::Parse(text);
    if (!history) continue;
    history->Append("a", {.term = 9, .id = 1, .first_offset = 5});
    CHECK(history->TermAt(5) == 9);
    CHECK(norn::TermHistory::Parse(history->text()) == history);
  }
  return 0;
}
