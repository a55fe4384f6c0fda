#pragma once
// SCAN through an endpoint: its cursor, and what one primary does with it.
//
// Slots are walked in ascending order, so a cursor means the same at every node. A large slot takes several calls. The position inside it
// is a point in the hash space of one node's tables, and a fingerprint says whose. Any other node begins the slot again.
//
//     | fingerprint: 18 | position: 20 | at the target: 1 | slot: 14 |        53 bits, exact as a double
//
// A slot that moves key by key is walked at its source, then at its target. A key is at the target before it leaves the source, so none
// is missed. At the source the fingerprint includes the target: the position no longer holds once the source has given up the slot,
// even if the slot comes back.
//
//   N1  A key that exists from the first call to the last is replied. It is replied once unless its slot moves or fails over between
//       two calls inside that slot.
//   N2  N1 fails for one slot if its new owner has the fingerprint of the old one: one failover in 262,143.
//
// With cluster-single-shard keys are not kept by slot, and engine/families/keys/scan_commands.cc makes the cursor.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/command/command.h"
#include "engine/command/peer_links.h"
#include "engine/families/scan_options.h"
#include "engine/families/whole/part_codec.h"

namespace norn::whole {

struct ScanCursor {
  static constexpr int kPositionBits = 20;
  static constexpr int kFingerprintBits = 18;

  // Returns nullopt for a number that no endpoint makes.
  static std::optional<ScanCursor> FromNumber(uint64_t number);
  uint64_t ToNumber() const;
  bool operator==(const ScanCursor&) const = default;

  SlotId slot = {};
  bool at_target = false;    // with position 0, the fingerprint is still that of the source
  uint32_t position = 0;     // the highest bits of a hash
  uint32_t fingerprint = 0;  // 0: the slot has not begun
};

// Scans the slots that this node holds, from `from` on, until it has visited about `options.count` keys or meets a slot of another
// node. In that case it also finishes all later slots that are empty, so that scattered slots cost no round trip each. `invited`: the
// owner of from.slot has named this node as its target. Appends the wanted keys, and fills in `report`. Requires every token.
void ScanHeldSlots(CommandContext& c, const PeerLinks::Holding& holding, ScanCursor from,
                   bool invited, const ScanOptions& options, std::vector<std::string>* keys,
                   PartReport* report);

}  // namespace norn::whole
