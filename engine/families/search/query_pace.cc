#include "engine/families/search/query_pace.h"

#include <algorithm>
#include <utility>

#include "engine/command/node_control.h"
#include "engine/session/watched_wait.h"

namespace norn::search {
namespace {

// A look at the connection is a system call. And a client that has only shut down its sending side gets the reply to a short query.
constexpr Duration kClientLookPeriod = Duration::Millis(100);
// A slice takes microseconds. In a longer one the query has waited for something.
constexpr Duration kBilledSliceMax = Duration::Millis(1);

}  // namespace

// A client that has killed itself waits for its replies.
ClientWatch::ClientWatch(Session& session, Instant now)
    : session_(session.in_script || session.close_after_reply ? nullptr : &session),
      look_at_(now + kClientLookPeriod) {}

bool ClientWatch::HasGone(Instant now) {
  if (session_ == nullptr) return false;
  if (now >= look_at_) {
    look_at_ = now + kClientLookPeriod;
    WaitWatched(*session_, [] {});
  }
  return session_->close_after_reply;
}

Pace PaceOfQuery(CommandContext& c, Instant deadline, HeldTokens held) {
  // Under every token, few other commands could use a pause.
  const size_t slices_max = held == HeldTokens::kAll ? 1 : 16;
  auto pause = [&env = c.node.env(), deadline, slices_max, slices = size_t{0},
                &worked = c.session.query_time, counted_at = c.node.env().clock().Now(),
                until = Instant::Past(), client = ClientWatch(c.session, c.instant)]() mutable {
    const Instant before = env.clock().Now();
    worked = worked + std::min(before - std::exchange(counted_at, before), kBilledSliceMax);
    if (++slices < slices_max && before < until) return before < deadline;
    env.executor().Yield();
    const Instant after = env.clock().Now();
    counted_at = after;
    until = after + (after - before);
    slices = 0;
    return after < deadline && !client.HasGone(after);
  };
  return Pace(pause, Pace::kStepsPerPause / slices_max);
}

}  // namespace norn::search
