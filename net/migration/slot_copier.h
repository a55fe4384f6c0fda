#pragma once
// Copies the keys of migrating slots while clients keep writing to them.
//
// A slot is copied under its shard's token, as commands that go into the same stream as the writes behind it: from then on the
// journal's effects on this slot follow. So the stream needs no cut across slots, and the target runs it from front to back.
//
// A slot with many keys is copied in portions, so that no client waits long; effects on it are sent from the first portion on. If the
// target applies an effect to a key that it lacks, the result is overwritten when the key arrives. If a command has several keys
// (RENAME, SUNIONSTORE), the target may lack some, and a wrong result in the others would remain. So all of its keys are sent again
// at the end, under the token and with all that ran before in the stream.
//
// A large value is kept as of its position in the stream (keyspace/held_values.h), and is sent as many short commands: neither node
// handles all of it at once. Cold values keep their position too, and are read after the token is given back.
//
// Executor 0.

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/cluster/names/slot_set.h"
#include "engine/keyspace/effect_log.h"
#include "engine/node/node.h"
#include "net/migration/export_queue.h"

namespace norn::net {

class SlotCopier {
 public:
  // The commands that recreate some keys of a shard.
  struct Copy {
    uint32_t shard = 0;
    EffectLog log = {};
    std::vector<ExportQueue::Piece> held = {};
    ColdBatch cold{nullptr};

    uint64_t bytes() const { return log.bytes() + cold.bytes(); }
  };

  // `node` and `queue` outlive this.
  SlotCopier(Node& node, ExportQueue& queue, const cluster::SlotSet& slots)
      : node_(node), queue_(queue), uncopied_(slots) {}

  // Queues a few slots of one shard, or one portion of a large slot. Requires: uncopied() is not empty. Parks.
  void CopySome();
  const cluster::SlotSet& uncopied() const { return uncopied_; }

  // Tells whether the slot's copy has begun. The caller must queue each effect on such a slot, and pass it to OnEffect.
  bool IsLive(SlotId slot) const { return live_.Contains(slot); }
  // Notes the keys that must be copied again. `keys` are the indexes of the key arguments in `words`. Never parks.
  void OnEffect(SlotId slot, std::span<const std::string_view> words, std::span<const size_t> keys,
                bool leaves_db);

 private:
  // The progress of a slot that is copied in portions.
  struct Part {
    SlotId slot;
    uint32_t db = 0;
    uint64_t cursor = 0;
    std::set<std::string> again = {};  // its keys that are to be sent once more
  };

  void CopySlots();
  void CopyPortion();
  void FinishPart();
  void CopyUnderToken(uint32_t shard,
                      const std::function<cluster::SlotSet(ExecutorState&, Copy&)>& copy_some);
  Copy NewCopy(uint32_t shard) const;
  // Leaves a gap in the queue for the copy's cold values.
  void Enqueue(Copy& copy);
  // Reads those values and fills the gap. Requires no lock. Parks.
  void FillGap();

  Node& node_;
  ExportQueue& queue_;
  cluster::SlotSet uncopied_;
  cluster::SlotSet live_;
  std::optional<Part> part_;
  ColdBatch gap_values_{nullptr};
};

}  // namespace norn::net
