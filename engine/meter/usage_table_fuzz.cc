// Any bytes as a note or as the file: refused, or understood in a way that is written and read back, and merges once.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/check.h"
#include "engine/meter/usage_table.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace norn::meter;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  UsageTable().MergeFile(bytes);
  const std::optional<Note> note = Note::Decode(bytes);
  if (!note) return 0;
  CHECK(Note::Decode(note->Encode()) == note);
  UsageTable table;
  table.Merge(note->cells);
  const uint64_t version = table.version();
  table.Merge(note->cells);
  CHECK(table.version() == version);
  UsageTable loaded;
  CHECK(loaded.MergeFile(table.FileBytes()));
  CHECK(loaded.Sums() == table.Sums());
  return 0;
}
