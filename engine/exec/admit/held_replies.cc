#include "engine/exec/admit/held_replies.h"

#include <algorithm>

#include "engine/base/plant.h"

namespace norn {
namespace {

// Scripts and transactions may reach keys that they do not name.
bool ReachesAnyKey(const CommandSpec& spec) {
  return spec.placement == Placement::kScript || spec.Has(kRunsMulti);
}

}  // namespace

bool NeedsLease(const CommandRef& command) {
  const CommandSpec& spec = *command.spec;
  if (spec.Has(kWrite) || ReachesAnyKey(spec)) return true;
  if (spec.Has(kPubSub) || spec.placement == Placement::kDispatcher) return false;
  return command.has_slot() || (spec.Has(kReadonly) && spec.placement != Placement::kHome);
}

bool NeedsLease(const CommandRef& command, const Session& session) {
  if (!command.spec->Has(kRunsMulti)) return NeedsLease(command);
  if (command.word_count > 1 || !session.watched.empty()) return true;
  return std::ranges::any_of(session.transaction.queue, [](const QueuedCommand& queued) {
    return queued.spec->key_spec_count > 0 || NeedsLease(CommandRef{.spec = queued.spec});
  });
}

bool TouchesData(const CommandRef& command) {
  const CommandSpec& spec = *command.spec;
  return NeedsLease(command) || spec.Has(kShowsData) ||
         (spec.shows_data != nullptr && spec.shows_data(command.Words()));
}

void HeldReplies::BeginAt(size_t reply_bytes) {
  if (!held_at_.empty()) return;
  free_bytes_ = reply_bytes;
  kept_.clear();
}

void HeldReplies::Hold(const CommandRef& command) {
  const bool writes = command.spec->Has(kWrite) || ReachesAnyKey(*command.spec);
  if (writes ? NORN_PLANTED("sync-unheld-write") : NORN_PLANTED("sync-dirty-read")) {
    return held_at_.push_back(kept_.size());
  }
  held_at_.push_back(kept_.size());
  // The cursor of CLUSTERSCAN names only the first slot that it reads.
  if (!command.has_slot() || command.spans_slots || ReachesAnyKey(*command.spec) ||
      command.spec->Has(kTouchesArbitraryKeys)) {
    whole_keyspace_ = true;
  } else if (slots_.empty() || slots_.back() != command.slot) {
    slots_.push_back(command.slot);
  }
}

void HeldReplies::Refuse(ByteBuffer& replies) const {
  replies.Truncate(std::min(free_bytes_, replies.size()));
  const std::string_view kept = kept_;
  size_t done = 0;
  for (const size_t at : held_at_) {
    replies.Append(kept.substr(done, at - done));
    replies.Append(kUncommitted);
    done = at;
  }
  replies.Append(kept.substr(done));
}

void HeldReplies::Clear() {
  constexpr size_t kKeptBytesMax = 4096;
  slots_.clear();
  whole_keyspace_ = false;
  held_at_.clear();
  free_bytes_ = 0;
  kept_.clear();
  if (kept_.capacity() > kKeptBytesMax) kept_.shrink_to_fit();
}

}  // namespace norn
