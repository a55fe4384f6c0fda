#pragma once
// Finds the replication position (aof_position.h) at the end of a log while its incremental files are read.
//
// A position must never claim commands that the log lacks, nor hide more than one lost write round behind it. So:
//
//   F1  A position counts only inside a block that matches its checksum.
//   F2  A command that the running log did not write there ends all positions until the next process opened the file. It lies outside
//       every block, in one whose line was made a comment, or in a file that a repair wrote anew.
//   F3  A process that opens a file writes an empty block. Commands behind it make earlier positions obsolete: it may have been a
//       release that writes none.

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/persist/aof_block.h"
#include "engine/persist/aof_position.h"

namespace norn::persist {

class PositionFinder {
 public:
  void OnFile();
  // `line`: without its end; it begins at `offset`. `verified`: the last block that matched its checksum.
  void OnAnnotation(std::string_view line, uint64_t offset,
                    const std::optional<AofBlock>& verified);
  // `end`: the offset behind the command.
  void OnCommand(uint64_t end);

  const AofEnd& end() const { return end_; }

 private:
  AofEnd end_;
  uint64_t block_end_ = 0;     // as the last line of a block in this file says
  bool file_opened_ = false;   // an empty block was read in this file
  bool reopened_ = false;      // and no position since (F3)
  bool foreign_data_ = false;  // F2
};

}  // namespace norn::persist
