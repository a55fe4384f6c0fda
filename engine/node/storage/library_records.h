#pragma once
// The function libraries of a snapshot. Their code may exceed the memory budget, so it is written from the libraries themselves.

#include <array>
#include <cstddef>
#include <deque>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "engine/keyspace/effect_log.h"
#include "engine/persist/rdb_encoder.h"
#include "engine/script/library.h"

namespace norn {

// Writes the records of an RDB, or without `rdb` whole commands. Releases each library once it is written. Parks if `write` does.
inline absl::Status WriteLibraries(std::deque<LibraryPtr>& libraries,
                                   const persist::RdbEncoder* rdb,
                                   absl::FunctionRef<absl::Status(std::string_view)> write) {
  constexpr size_t kPieceBytes = size_t{1} << 20;
  absl::Status status;
  for (; status.ok() && !libraries.empty(); libraries.pop_front()) {
    const std::string_view code = libraries.front()->code;
    ByteBuffer bytes;
    if (rdb != nullptr) {
      rdb->BeginFunction(code.size(), bytes);
    } else {
      AppendCommand(&bytes, std::array<std::string_view, 3>{"FUNCTION", "LOAD", code});
    }
    status = write(bytes.view());
    for (size_t at = 0; rdb != nullptr && status.ok() && at < code.size(); at += kPieceBytes)
      status = write(code.substr(at, kPieceBytes));
  }
  return status;
}

}  // namespace norn
