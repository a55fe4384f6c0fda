#pragma once
// What is left of an order about slots (CLUSTER SETSLOT, ADDSLOTS) once it was answered.
//
// The problem. Tools give thousands of such orders in a row. If each is answered only when nodes.conf is on disk, a slot that is
// moved has no owner for as long, and moving 500 empty slots takes seconds.
//
// The design. Where nothing relies on the answer before the file is on disk, an order is answered once it outlives the process
// (OrderNotes). Messages about it wait for the disk anyway (A1 of member.h). What is left for a machine that fails:
//
//   O1  Clients of a slot that came here, or was opened, wait for the file instead of the operator. So what they write is in a slot
//       that this node has after a crash, too. (Of a slot with keys, whose clients are at work, the operator waits.)
//   O2  The source gives a slot up because the target answered that it has it. A crash of the target may undo that, and a claim of
//       the source's that is older than the order may come to the target behind it. So the source tells the target again, until it
//       hears it claim the slot.
//
// Valkey: syncs none of these orders, and repeats none.
//
// What can fail: the machines of source and target both crash within milliseconds of the order. Then an empty slot has no owner, until an operator
// assigns it (`redis-cli --cluster fix`).
//
// Executor 0; SlotOrders is pure.

#include <absl/status/status.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/names/node_id.h"
#include "engine/cluster/names/slot_set.h"
#include "engine/cluster/view/topology.h"
#include "engine/env/disk.h"

namespace norn::cluster {

// When an order is answered: once what it changed is on disk, or before.
enum class AnswerWhen : uint8_t { kSaved, kAtOnce };

class SlotOrders {
 public:
  // How long the claim of a new owner may take before it is told again.
  static constexpr Duration kClaimWithin = Duration::Seconds(1);

  // ---- O1 ----
  void HoldUntilSaved(const SlotSet& slots, uint64_t version) { unsaved_[version] |= slots; }
  // True: fewer slots are held now.
  bool OnSaved(uint64_t version);
  bool holds() const { return !unsaved_.empty(); }
  SlotSet held() const;

  // ---- O2 ----
  // Under a short node timeout the first reminder comes as soon as a heartbeat would.
  void OnGivenAway(SlotId slot, Duration node_timeout, Instant now) {
    given_[slot] = now + std::min(kClaimWithin, Duration::Millis(node_timeout.millis() / 2));
  }
  // Who is to be told now, and of which slots. Forgets those that were claimed.
  std::map<NodeId, SlotSet> Due(const Topology& view, Instant now);

 private:
  friend struct StateFields;
  std::map<uint64_t, SlotSet> unsaved_;  // by the version of the file that will have them
  std::map<SlotId, Instant> given_;      // when to tell the owner next
};

// Orders that were answered before nodes.conf had them, for a process that is killed in between.
//
// A sync takes milliseconds, a write microseconds: what the kernel has survives the process, though not the machine. So an order is
// answered once the state after it stands in a file beside nodes.conf, not synced. Only a state that follows the nodes.conf beside
// it counts: each names the ones it may follow by their checksums. So neither a file that was left behind nor a version of norn
// that does not know it can bring back what is over.
//
//   nodes.conf.orders: one after another "orders <bytes> <crc64 of the text> <crc64 of a nodes.conf>...\n" and the text of a nodes.conf
//
// Valkey: writes nodes.conf itself without a sync, and may find it empty after a power cut.
class OrderNotes {
 public:
  OrderNotes(env::Disk& disk, const std::string& nodes_path);

  // Around each save of nodes.conf. After one that failed either text may be there.
  void OnSaving(std::string_view text);
  void OnSaved();

  // Each parks; one call at a time. Once Add returns Ok the state survives this process.
  absl::Status Add(std::string_view text);
  // What was added is in nodes.conf.
  void Clear();
  bool empty() const { return empty_; }
  uint64_t bytes() const { return end_; }

 private:
  env::Disk& disk_;
  const std::string path_;
  std::vector<uint64_t> follows_;  // checksums of what nodes.conf may be
  std::unique_ptr<env::File> file_;
  uint64_t end_ = 0;
  bool empty_ = false;  // the last process may have left some
};

// Parks. The latest state that was noted after this text of nodes.conf; nullopt: none.
std::optional<std::string> NotedAfter(env::Disk& disk, const std::string& nodes_path,
                                      std::string_view text);

}  // namespace norn::cluster
