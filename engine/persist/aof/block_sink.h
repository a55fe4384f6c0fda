#pragma once
// Writes commands to a file of the append-only log with checksums (aof_block.h): each Write becomes one block.

#include <string_view>

#include "engine/persist/aof/aof_block.h"
#include "engine/persist/file_sink.h"

namespace norn::persist {

// Writes `commands` behind their checksum line. `offset`: where `file` ends now.
inline absl::Status WriteAofBlock(ByteSink& file, uint64_t offset, std::string_view commands) {
  const absl::Status status =
      file.Write(AofBlockLine::For(commands, offset, /*safe_offset=*/0).Format(offset));
  return status.ok() ? file.Write(commands) : status;
}

class BlockSink final : public ByteSink {
 public:
  explicit BlockSink(FileSink& file) : file_(file) {}

  absl::Status Write(std::string_view commands) override {
    return WriteAofBlock(file_, file_.end(), commands);
  }

 private:
  FileSink& file_;
};

}  // namespace norn::persist
