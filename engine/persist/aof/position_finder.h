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
//   F4  A position is intact if the last long line has the check of what was read before it, and every command since its process opened
//       the log lies in a block that matches its checksum.
//   F5  A transaction counts at its EXEC. One that stays open is cut off, and leaves a position exact.

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "engine/persist/aof/aof_block.h"
#include "engine/persist/aof/aof_position.h"

namespace norn::persist {

class PositionFinder {
 public:
  struct Command {
    std::span<const std::string_view> words;
    uint64_t begin = 0;  // offsets in its file
    uint64_t end = 0;
    bool in_base = false;
    bool leaves_transaction_open = false;
  };

  void OnFile();
  void OnBaseEnd(uint64_t fingerprint) { content_.base = fingerprint; }
  // `line`: without its end; it begins at `offset`. `verified`: the last block that matched its checksum.
  void OnAnnotation(std::string_view line, uint64_t offset,
                    const std::optional<AofBlock>& verified);
  void OnCommand(const Command& command, const std::optional<AofBlock>& verified);

  const AofEnd& end() const { return end_; }
  // For a process that opens the log behind all that was read.
  AofContent ContentAtEnd() const;

 private:
  // Of the commands that were read, with those of an open transaction (F5).
  struct Tally {
    uint64_t hash = 0;
    uint64_t bytes = 0;
    bool unverified = false;  // F4
  };

  void OnPosition(std::string_view line);

  AofEnd end_;
  AofContent content_;
  Tally read_;
  Tally applied_;
  uint64_t block_end_ = 0;     // as the last line of a block in this file says
  bool file_opened_ = false;   // an empty block was read in this file
  bool reopened_ = false;      // and no position since (F3)
  bool foreign_data_ = false;  // F2
};

}  // namespace norn::persist
