#pragma once
// Ends of subscriptions that no command of the client asked for: it goes, it says RESET, a slot goes to another shard. The
// client hears nothing more at once; the directories, which need locks, follow. Also tells the clients that watch, cache or wait for
// a key when its writes go to another node.

#include <string_view>

#include "engine/base/slot_set.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/session/session.h"

namespace norn {

// The client listens to nothing any more, and tracks nothing. On its executor. Parks when it listened.
void AbandonSubscriptions(Session& session, ExecutorState& state);

// After the routes changed: clients of this executor lose the shard channels of slots that this shard does not serve, and are
// told. Never parks.
void EndLostShardChannels(ExecutorState& state);

// For slots whose new keys are created at another node from now on: invalidates their keys in the caches of clients, and breaks the
// watches of keys that this shard does not have or serve. Requires state.slot_rules, and no lock. Parks.
void InvalidateSlots(ExecutorState& state, const SlotSet& slots);

// Marks the tracked keys of the slots as changed, or all keys if those are too many to name. The caller passes the changes on. Requires
// the locks of the slots' partitions; without slot rules, every lock. Never parks.
void ChangeTrackedKeys(ExecutorState& state, const SlotSet& slots);

// A write of this key gets -ASK, so the commands that wait for it are redirected too (B7 of blocking.h). Requires its lock. Never parks.
void NoteRedirectedWrite(ExecutorState& state, DbIndex db, std::string_view name);

// Sets KeyEvent::is_echo. `moves`: they are those of a command that moves keys (KeyEvents::NoteMove). Never parks.
void MarkEchoes(std::vector<KeyEvent>& events, const cluster::SlotRoutes& routes, bool moves);

}  // namespace norn
