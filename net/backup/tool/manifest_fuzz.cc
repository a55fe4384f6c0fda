// Fuzzes a manifest's lines, followed by a valid checksum: input is rejected, or survives a round trip unchanged.

#include <cstddef>
#include <cstdint>
#include <string>

#include "engine/base/check.h"
#include "engine/base/sha256.h"
#include "net/backup/tool/manifest.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using norn::net::backup::Manifest;
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  Manifest::Parse(bytes).IgnoreError();
  const std::string lines = "norn-backup 1\ntaken 1 by 0.4.0\n" + bytes + "\n";
  const auto read = Manifest::Parse(lines + "end " + norn::Sha256Hex(lines) + "\n");
  if (!read.ok()) return 0;
  const auto again = Manifest::Parse(read->Format());
  CHECK(again.ok() && *again == *read);
  return 0;
}
