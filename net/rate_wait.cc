#include "net/rate_wait.h"

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/words.h"
#include "engine/command/usage_control.h"
#include "engine/session/watched_wait.h"
#include "engine/shard/billing.h"

namespace norn::net {
namespace {

constexpr uint64_t kSlicesPerSecond = 100;
// A client that waits notices a new rate after so long.
constexpr Duration kRateLookPeriod = Duration::Millis(100);

// Returns null unless the session's commands count against a rate. A copy: the session may lose its user while the fiber parks.
acl::UserRef RatedUserOf(const Session& session) {
  const acl::UserRef* const payer = PayerOf(session);
  return payer != nullptr && *payer != nullptr && (*payer)->rate() != 0 ? *payer : nullptr;
}

// The empty name is that of an endpoint's directives.
bool MayChangeUser(const RawCommand& command) {
  const std::string_view name = command.words[0];
  return name.empty() || WordIs(name, "auth") || WordIs(name, "hello") || WordIs(name, "reset");
}

// Its time is set when it becomes the first of its executor, so that executors take turns.
void WaitAsFirst(ExecutorState& state, meter::Account& account, Session& session) {
  env::Clock& clock = state.env.clock();
  const acl::UserRef user = RatedUserOf(session);
  if (user == nullptr) return;
  const Instant until = state.meter.Pay(user, clock.Now());
  for (Instant now = clock.Now(); now < until && !session.close_after_reply;) {
    state.env.executor().Park(std::min(until, now + kRateLookPeriod));
    const Instant before = std::exchange(now, clock.Now());
    account.usage.delayed_us += static_cast<uint64_t>((now - before).micros());
    const acl::UserRef still = RatedUserOf(session);
    if (still == nullptr || still->due_time() != user->due_time()) return;
  }
}

// Returns false if the client has left.
bool AwaitRate(ExecutorState& state, const acl::UserRef& user, Session& session, ReplySink& sink) {
  meter::Account& account = state.meter.AccountOf(user);
  const Instant now = state.env.clock().Now();
  if (account.waiters == 0 && state.meter.Pay(user, now) <= now) return true;
  if (!sink.Drain()) return false;
  return WaitWatched(session, [&] {
    bool is_first = false;
    const absl::Cleanup leave = [&] {
      --account.waiters;
      if (is_first) account.has_first = false;
      if (!account.has_first) account.line.WakeOne();
    };
    // Also behind one that is woken and has not run yet, or a long pipeline would keep its turn.
    for (bool behind = ++account.waiters > 1; behind; behind = account.has_first) {
      account.line.WaitUnless(session.close_after_reply, Instant::Never());
      if (session.close_after_reply) return;
    }
    is_first = account.has_first = true;
    WaitAsFirst(state, account, session);
  });
}

}  // namespace

void RunAtRate(ExecutorState& state, CommandService& service, std::span<const RawCommand> commands,
               Session& session, ReplyWriter& reply, ReplySink& sink) {
  if (UsageControl* const usage = state.node.usage()) usage->Share();
  while (!commands.empty() && !session.close_after_reply && !sink.Gone()) {
    const acl::UserRef user = RatedUserOf(session);
    size_t count = commands.size();
    if (user != nullptr) {
      if (!AwaitRate(state, user, session, sink)) return;
      count = std::clamp<uint64_t>(user->rate() / kSlicesPerSecond, 1, count);
    }
    const auto change = std::ranges::find_if(commands.first(count), MayChangeUser);
    count = std::min(count, static_cast<size_t>(change - commands.begin()) + 1);
    service.Run(commands.first(count), session, reply, sink);
    commands = commands.subspan(count);
    if (user != nullptr) state.meter.Pay(user, state.env.clock().Now());
    if (reply.out().exceeded()) return;
  }
}

}  // namespace norn::net
