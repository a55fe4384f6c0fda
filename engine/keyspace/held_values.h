#pragma once
// Large values on their way into a snapshot or to another node: each is encoded in pieces, between which others have the shard.
//
// The problem. Encoding ten million members takes a second. The copy must show the value as it was at one instant, and no client of
// another key may wait for it.
//
// The design. At that instant the value is held: a twin of its entry points to it. A reader runs the type's ordinary encoder on its
// own fiber, and pauses after each piece. The key's life goes on meanwhile:
//
//   it is read                     nothing happens
//   it is deleted or overwritten   the value stays here until it is encoded
//   a client wants to change it    that client encodes the rest, with pauses, before its command runs (exec/admit/held_writes.h)
//   it is changed unannounced      a string is copied, as a lent one is; of an object the rest is encoded at once
//
//   H1  A held value neither changes, moves nor goes until it is complete or abandoned.
//   H2  Encoding is deterministic: a reader that takes over starts again, and drops the pieces that were made before.
//
// Runs under the shard's token.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/base/byte_buffer.h"
#include "engine/keyspace/entry.h"

namespace norn {

class HeldValues;
class Reclaimer;

class HeldValue {
 public:
  using Step = absl::FunctionRef<void()>;
  // Appends to `out`, and calls `cut` after each piece of work. `cut` empties `out`, and may park or throw.
  using Encode = std::function<void(const Entry& entry, ByteBuffer& out, Step cut)>;

  HeldValue(HeldValues& owner, const Entry& entry, Encode encode);

  // Encodes the rest, in the place of any reader that has paused. Calls `pause` after each piece, which may give the token back for
  // a while. Returns when no piece is left to make, or another reader has taken over.
  void Read(Step pause);
  // The same for a writer that waits. Returns false at once if another writer is reading.
  bool ReadForWriter(Step pause);
  // Makes no more pieces.
  void Abandon();
  // Calls `call`, which must not park, once no more pieces will be made. Requires !ended().
  void CallAtEnd(std::function<void()> call) { at_end_.push_back(std::move(call)); }

  bool writer_reads() const { return writer_reads_; }
  // Returns the memory of the value. Requires !ended().
  uint64_t value_bytes() const { return entry().OutsideBytes(); }
  // Whether no more pieces will be made.
  bool ended() const { return owner_ == nullptr; }
  size_t piece_count() const { return pieces_.size(); }
  // Returns the oldest piece. Requires piece_count() > 0. The last one may be empty.
  ByteBuffer TakePiece();

 private:
  friend class HeldValues;

  const Entry& entry() const { return *reinterpret_cast<const Entry*>(twin_.get()); }

  HeldValues* owner_;
  std::unique_ptr<char[]> twin_;
  Encode encode_;
  std::deque<ByteBuffer> pieces_;
  std::vector<std::function<void()>> at_end_;
  uint64_t made_ = 0;    // pieces, taken or not
  uint64_t reader_ = 0;  // the number of the only one that may go on
  bool writer_reads_ = false;
};

class HeldValues {
 public:
  // `reclaimer` gets a deleted object when its last hold ends.
  explicit HeldValues(Reclaimer& reclaimer) : reclaimer_(reclaimer) {}
  ~HeldValues();
  HeldValues(const HeldValues&) = delete;
  HeldValues& operator=(const HeldValues&) = delete;

  // Returns whether a snapshot holds the value of `entry` instead of encoding it at once.
  static bool IsLarge(const Entry& entry);
  // Requires IsLarge(entry). The caller reads the value to its end, or abandons it.
  std::shared_ptr<HeldValue> Hold(const Entry& entry, HeldValue::Encode encode);

  bool empty() const { return by_value_.empty(); }
  // Returns the oldest hold on the value of `entry`, or null.
  std::shared_ptr<HeldValue> Find(const Entry& entry) const;
  // The object of `entry` is about to change or to leave the shard: encodes the rest for each hold on it.
  void Finish(const Entry& entry);
  // The key of `entry` goes. Returns true if its object is held: the caller must not free it.
  bool Keep(const Entry& entry);

 private:
  friend class HeldValue;

  struct Holds {
    std::vector<std::shared_ptr<HeldValue>> values;
    std::unique_ptr<Object> kept;
  };

  void Release(HeldValue& value);

  Reclaimer& reclaimer_;
  std::unordered_map<uint64_t, Holds> by_value_;  // by address; its order decides nothing
};

}  // namespace norn
