#include "engine/keyspace/held_values.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/work.h"
#include "engine/keyspace/reclaimer.h"

namespace norn {
namespace {

// One step of a walk shows some 30 entries to a snapshot, and a command may delete thousands.
constexpr Knob kLargeValueBytes("held-value-bytes", 32 * 1024);

// A short member takes about so many bytes. A piece is long only where a long element was copied, which costs less.
constexpr size_t kPieceBytesPerUnit = 8;
constexpr size_t kPieceUnitsMax = 10'000;

// Ends an encoder whose value may be gone.
struct ReaderIsReplaced {};

}  // namespace

HeldValue::HeldValue(HeldValues& owner, const Entry& entry, Encode encode)
    : owner_(&owner), twin_(new char[entry.SizeBytes()]), encode_(std::move(encode)) {
  std::memcpy(twin_.get(), static_cast<const void*>(&entry), entry.SizeBytes());
}

void HeldValue::Read(Step pause) {
  if (ended()) return;
  const uint64_t reader = ++reader_;
  uint64_t piece = 0;
  ByteBuffer out;
  const auto keep_piece = [&] {
    NoteWork(std::min(out.size() / kPieceBytesPerUnit, kPieceUnitsMax));
    if (piece++ < made_) return out.Clear();  // H2
    ++made_;
    pieces_.push_back(std::exchange(out, ByteBuffer()));
  };
  try {
    encode_(entry(), out, [&] {
      keep_piece();
      pause();
      if (reader != reader_) throw ReaderIsReplaced();
    });
  } catch (const ReaderIsReplaced&) {
    return;
  }
  CHECK(piece == made_);  // H2
  keep_piece();
  Abandon();
}

bool HeldValue::ReadForWriter(Step pause) {
  if (std::exchange(writer_reads_, true)) return false;
  Read(pause);
  return true;
}

void HeldValue::Abandon() {
  if (ended()) return;
  ++reader_;
  for (const auto& call : std::exchange(at_end_, {})) call();
  std::exchange(owner_, nullptr)->Release(*this);
}

ByteBuffer HeldValue::TakePiece() {
  CHECK(!pieces_.empty());
  ByteBuffer piece = std::move(pieces_.front());
  pieces_.pop_front();
  return piece;
}

HeldValues::~HeldValues() {
  for (auto& [address, holds] : by_value_) {
    for (const std::shared_ptr<HeldValue>& value : holds.values) {
      value->owner_ = nullptr;
      if (value->entry().IsString()) StringBlock::TakeBack(value->entry().value().block());
    }
  }
}

bool HeldValues::IsLarge(const Entry& entry) {
  if (entry.encoding() < Encoding::kOutside || entry.IsPacked() || entry.IsCompressed() ||
      entry.IsCold())
    return false;
  if (entry.IsString() && entry.value().block()->loans == StringBlock::kLoansMax) return false;
  return entry.OutsideBytes() >= kLargeValueBytes.value();
}

std::shared_ptr<HeldValue> HeldValues::Hold(const Entry& entry, HeldValue::Encode encode) {
  CHECK(IsLarge(entry));
  if (entry.IsString()) ++entry.value().block()->loans;  // H1, by L1 of entry.h
  auto value = std::make_shared<HeldValue>(*this, entry, std::move(encode));
  by_value_[entry.value().word].values.push_back(value);
  return value;
}

std::shared_ptr<HeldValue> HeldValues::Find(const Entry& entry) const {
  if (empty() || entry.encoding() < Encoding::kOutside || entry.IsCold()) return nullptr;
  const auto holds = by_value_.find(entry.value().word);
  return holds == by_value_.end() ? nullptr : holds->second.values.front();
}

void HeldValues::Finish(const Entry& entry) {
  if (entry.encoding() != Encoding::kObject) return;
  while (const std::shared_ptr<HeldValue> value = Find(entry)) value->Read([] {});
}

bool HeldValues::Keep(const Entry& entry) {
  if (empty() || entry.encoding() != Encoding::kObject) return false;
  const auto holds = by_value_.find(entry.value().word);
  if (holds == by_value_.end()) return false;
  CHECK(holds->second.kept == nullptr);
  holds->second.kept.reset(entry.object());
  return true;
}

void HeldValues::Release(HeldValue& value) {
  const ValueView view = value.entry().value();
  const auto at = by_value_.find(view.word);
  CHECK(at != by_value_.end());
  Holds& holds = at->second;
  std::erase_if(holds.values, [&value](const auto& held) { return held.get() == &value; });
  if (view.encoding == Encoding::kOutside) StringBlock::TakeBack(view.block());
  if (!holds.values.empty()) return;
  if (holds.kept != nullptr) reclaimer_.Discard(std::move(holds.kept));
  by_value_.erase(at);
}

}  // namespace norn
