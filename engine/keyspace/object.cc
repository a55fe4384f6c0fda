#include "engine/keyspace/object.h"

#include "engine/structs/block_mover.h"

namespace norn {

std::unique_ptr<Object> Object::Moved(BlockMover& mover) {
  if (!IsCopiedToMove()) return nullptr;
  // The copy is made in any case, since only the outermost block can be asked about. The answer counts as a hit or a miss, by
  // which a pass tells whether another one is worthwhile.
  const void* const block = dynamic_cast<const void*>(this);
  if (!mover.Wants(block, sizeof(Object))) mover.allocator().AllocateBeside(block);
  mover.NoteCopy(UsedBytes());
  return Copy();
}

}  // namespace norn
