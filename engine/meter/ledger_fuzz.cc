// Any bytes as a note or as the file: refused, or understood in a way that is written and read back, and merges once.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/check.h"
#include "engine/meter/ledger.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace norn::meter;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  Ledger().MergeFile(bytes);
  const std::optional<Note> note = Note::Decode(bytes);
  if (!note) return 0;
  CHECK(Note::Decode(note->Encode()) == note);
  Ledger ledger;
  ledger.Merge(note->cells);
  const uint64_t version = ledger.version();
  ledger.Merge(note->cells);
  CHECK(ledger.version() == version);
  Ledger loaded;
  CHECK(loaded.MergeFile(ledger.FileBytes()));
  CHECK(loaded.Sums() == ledger.Sums());
  return 0;
}
