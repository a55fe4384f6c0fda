#include "engine/persist/load/position_finder.h"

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
    if (offset > 0) foreign_data_ = false;
    return;
  }
  if (!line.starts_with(AofPosition::kPrefix)) return;
  foreign_data_ |= offset >= block_end_;  // F2
  if (foreign_data_) {
    end_ = {};
    return;
  }
  if (!verified || offset >= verified->end()) return;  // F1
  end_.position = AofPosition::Parse(line, end_.position);
  end_.exact = end_.position.has_value();
  reopened_ = false;
}

void PositionFinder::OnCommand(uint64_t end) {
  end_.exact = false;
  foreign_data_ |= !file_opened_ || end > block_end_;     // F2
  if (foreign_data_ || reopened_) end_.position.reset();  // F3
}

}  // namespace norn::persist
