#include "engine/keyspace/object.h"

#include "engine/structs/block_mover.h"

namespace norn {

std::unique_ptr<Object> Object::Moved(BlockMover& mover) {
  if (!IsCopiedToMove()) return nullptr;
  mover.NoteCopy(UsedBytes());
  return Copy();
}

}  // namespace norn
