#include "net/migration/export_queue.h"

#include <optional>
#include <utility>

#include "engine/base/byte_buffer.h"
#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/keyspace/effect_log.h"

namespace norn::net {
namespace {

constexpr Knob kPieceBytes("move-piece-bytes", 64 * 1024);

}  // namespace

// A piece is no longer than a message, but for its last command.
void ExportQueue::Append(DbIndex db, std::string_view command) {
  const bool next = pieces_.empty() || pieces_.back().db != db || pieces_.back().value != nullptr ||
                    gap_ == pieces_.size() || pieces_.back().bytes.size() >= kPieceBytes.value();
  if (next) pieces_.push_back({db, {}});
  pieces_.back().bytes += command;
  bytes_ += command.size();
}

void ExportQueue::Push(Piece piece) {
  bytes_ += piece.bytes.size() + piece.value_bytes;
  pieces_.push_back(std::move(piece));
}

void ExportQueue::OpenGap() {
  CHECK(!gap_);
  gap_ = pieces_.size();
}

void ExportQueue::FillGap(std::vector<Piece> pieces) {
  if (!gap_) return;  // TakeAll has ended the migration
  for (const Piece& piece : pieces) bytes_ += piece.bytes.size();
  pieces_.insert(pieces_.begin() + static_cast<ptrdiff_t>(*std::exchange(gap_, std::nullopt)),
                 std::make_move_iterator(pieces.begin()), std::make_move_iterator(pieces.end()));
}

std::string ExportQueue::TakeMessage(size_t wanted_bytes) {
  CHECK(!gap_);
  ByteBuffer out;
  std::optional<DbIndex> selected;
  while (!pieces_.empty() && pieces_.front().value == nullptr && out.size() < wanted_bytes) {
    const Piece& piece = pieces_.front();
    if (selected != piece.db) {
      const Int64Text number(piece.db.value);
      const std::string_view select[] = {"SELECT", number.view()};
      AppendCommand(&out, select);
      selected = piece.db;
    }
    out.Append(piece.bytes);
    bytes_ -= piece.bytes.size();
    pieces_.pop_front();
  }
  return std::string(out.view());
}

const ExportQueue::Piece* ExportQueue::NextValue() const {
  return pieces_.empty() || pieces_.front().value == nullptr ? nullptr : &pieces_.front();
}

void ExportQueue::PopValue() {
  CHECK(NextValue() != nullptr);
  bytes_ -= pieces_.front().value_bytes;
  pieces_.pop_front();
}

std::deque<ExportQueue::Piece> ExportQueue::TakeAll() {
  bytes_ = 0;
  gap_.reset();
  return std::exchange(pieces_, {});
}

uint64_t ExportQueue::CommandBytes() const {
  uint64_t bytes = 0;
  for (const Piece& piece : pieces_) bytes += piece.bytes.size();
  return bytes;
}

}  // namespace norn::net
