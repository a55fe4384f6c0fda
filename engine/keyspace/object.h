#pragma once
// A value that is not a string: what the keyspace must know about a list, set, hash ... to own it.

#include <cstddef>
#include <cstdint>
#include <memory>

#include "engine/keyspace/object_sums.h"

namespace norn {

class BlockMover;
class MoveCursor;

class Object {
 public:
  virtual ~Object() = default;

  // All memory that the object owns, itself included. Must not depend on the number of elements in cost.
  virtual size_t UsedBytes() const = 0;
  // Returns an upper bound for the length of its encoding as a cold value (ColdCodec), at constant cost.
  virtual size_t EncodedBytesMax() const { return UsedBytes(); }
  // A deep copy.
  virtual std::unique_ptr<Object> Copy() const = 0;
  // Roughly the allocations that destroying it frees; above Reclaimer::kEffortAtOnce it is destroyed in steps.
  virtual size_t FreeEffort() const = 0;
  // Frees about `effort` allocations; true when what is left is cheap to destroy. The object is good for nothing else
  // afterwards.
  virtual bool FreeSome(size_t effort) = 0;
  // For a hash: a time (unix ms) before which none of its fields expires; -1 if none has a TTL. At constant cost.
  virtual int64_t FieldExpiryMs() const { return -1; }
  // Its part of what INFO sums up by type. Asked only of values of kNamed, before and after each change.
  virtual ObjectSums Sums() const { return {}; }

  // Moves some of the blocks that it owns (structs/block_mover.h); true at the end. The value and UsedBytes stay as they are.
  virtual bool MoveSome(MoveCursor&, BlockMover&) { return true; }
  // Returns an equal object in new memory, which takes its place; null: it stays. By default a small object is copied whole.
  virtual std::unique_ptr<Object> Moved(BlockMover& mover);

 protected:
  bool IsCopiedToMove() const { return UsedBytes() <= size_t{64} * 1024; }
};

}  // namespace norn
