#include "engine/persist/aof/position_finder.h"

#include "engine/base/hash.h"

namespace norn::persist {

void PositionFinder::OnFile() {
  block_end_ = 0;
  file_opened_ = false;
}

void PositionFinder::OnAnnotation(std::string_view line, uint64_t offset,
                                  const std::optional<AofBlock>& verified) {
  if (const std::optional<AofBlockLine> block = AofBlockLine::Parse(line, offset)) {
    block_end_ = AofBlock{offset, *block}.end();
    if (block->length > 0) return;
    file_opened_ = reopened_ = true;
    // A rewrite begins a file at offset 0 in the same process, whose data is as it was.
    if (offset == 0) return;
    foreign_data_ = read_.unverified = applied_.unverified = false;
    content_.inherited = applied_.hash;
    return;
  }
  if (!line.starts_with(AofPosition::kPrefix)) return;
  foreign_data_ |= offset >= block_end_;  // F2
  if (foreign_data_) {
    end_ = {};
    return;
  }
  if (!verified || offset >= verified->end()) return;  // F1
  OnPosition(line);
}

void PositionFinder::OnPosition(std::string_view line) {
  end_.position = AofPosition::Parse(line, end_.position);
  end_.exact = end_.position.has_value();
  reopened_ = false;
  // F4
  if (AofPosition::HasLongForm(line)) {
    end_.intact = end_.position && end_.position->check == content_.Check();
  }
  end_.intact &= !read_.unverified;
}

void PositionFinder::OnCommand(const Command& command, const std::optional<AofBlock>& verified) {
  for (const std::string_view word : command.words) read_.hash = HashBytes(word, read_.hash);
  read_.unverified |= !verified || command.end > verified->end();
  if (!command.in_base) {
    read_.bytes += command.end - command.begin;
    foreign_data_ |= !file_opened_ || command.end > block_end_;  // F2
    if (foreign_data_ || reopened_) end_ = {};                   // F3
  }
  if (command.leaves_transaction_open) return;  // F5
  applied_ = read_;
  content_.command_bytes = applied_.bytes;
  end_.exact = false;
}

AofContent PositionFinder::ContentAtEnd() const {
  return {.base = content_.base, .inherited = applied_.hash, .command_bytes = applied_.bytes};
}

}  // namespace norn::persist
