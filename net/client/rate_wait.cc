#include "net/client/rate_wait.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/words.h"
#include "engine/command/usage_control.h"
#include "engine/exec/run/billing.h"
#include "engine/exec/wait/wait.h"
#include "net/client/command_keys.h"

namespace norn::net {
namespace {

constexpr uint64_t kSlicesPerSecond = 100;
// A waiting client checks this often whether its user's rate has changed.
constexpr Duration kRateLookPeriod = Duration::Millis(100);
// A command of unknown cost is assumed to take at least this long on its thread.
constexpr Duration kAssumedWork = Duration::Millis(10);
// The end of another thread's reservation wakes no fiber here, so it is polled, at intervals that
// double between these bounds.
constexpr Duration kReservationPollMin = Duration::Millis(1);
constexpr Duration kReservationPollMax = Duration::Millis(32);

// The commands that run between two charges to the user's account.
struct Slice {
  size_t count = 0;
  Duration estimate;  // the time to reserve for the commands of unknown cost
  std::optional<meter::Reservation> reservation = {};
};

// Returns the user whose rate the session's commands count against, or null. The result is a copy,
// because the session may lose its user while the fiber parks.
acl::UserRef RatedUserOf(const Session& session) {
  const acl::UserRef* const payer = PayerOf(session);
  return payer != nullptr && *payer != nullptr && (*payer)->rate() != 0 ? *payer : nullptr;
}

// An endpoint's directives have an empty name, and may change the user too.
bool MayChangeUser(const RawCommand& command) {
  const std::string_view name = command.words[0];
  return name.empty() || WordIs(name, "auth") || WordIs(name, "hello") || WordIs(name, "reset");
}

enum class Cost : uint8_t {
  kByBytes,  // also for a command that another node admits and bills
  kUnknown,
  // The command may wait for another node. It gets no reservation, because two nodes could wait for
  // each other's reservations.
  kUnknownAndRemote,
};

Cost CostAtEndpoint(const ExecutorState& state, const EndpointFields& endpoint,
                    const CommandSpec& spec, std::span<const std::string_view> args) {
  const cluster::SlotRoutes& routes = state.routes;
  if (state.options().endpoint_only || routes.owners.empty()) return Cost::kByBytes;
  if (!routes.is_primary) {
    return endpoint.reads_at_replicas ? Cost::kUnknownAndRemote : Cost::kByBytes;
  }
  KeySlots slots;
  slots.Add(spec, args, state.slot_rules);
  if (!slots.first && state.slot_rules) return Cost::kUnknownAndRemote;
  const bool here = !slots.several && routes.OwnerOf(slots.first.value_or(SlotId{})) == routes.self;
  return here ? Cost::kUnknown : Cost::kByBytes;
}

// Classifies a command as Runner::TimeToBill does. A command that may block counts by its bytes,
// because it would keep a reservation while it is idle.
Cost CostOf(ExecutorState& state, const Session& session, const RawCommand& command) {
  const std::span<const std::string_view> args(command.words, command.word_count);
  const CommandSpec* const spec = args[0].empty() ? nullptr : state.names.Resolve(args).spec;
  if (spec == nullptr || std::cmp_less(args.size(), std::abs(spec->arity))) return Cost::kByBytes;
  const bool works = NeedsData(*spec) || spec->Has(kRunsMulti);
  if (spec->Has(kConstantTime) || !works || FindTimeout(*spec, args)) return Cost::kByBytes;
  if (session.endpoint.client == nullptr) return Cost::kUnknown;
  return CostAtEndpoint(state, session.endpoint, *spec, args);
}

// Returns the next slice of `commands`. The slice ends with the command that reaches a limit, so
// its last command may have any cost.
Slice NextSlice(ExecutorState& state, const acl::UserRef& user, const Session& session,
                std::span<const RawCommand> commands) {
  constexpr Duration kSliceTime = Duration::Millis(1000 / kSlicesPerSecond);
  const uint64_t assumed_parts = static_cast<uint64_t>(kAssumedWork.ns) * meter::kPartsPerUnit /
                                 static_cast<uint64_t>(state.options().meter_get_nanoseconds);
  const uint64_t parts_max = user->rate() / kSlicesPerSecond * meter::kPartsPerUnit;
  Slice slice;
  uint64_t parts = 0;
  for (const RawCommand& command : commands) {
    ++slice.count;
    parts += std::max<uint64_t>(command.request_bytes, meter::kPartsPerUnit);
    const Cost cost = CostOf(state, session, command);
    if (cost == Cost::kUnknownAndRemote) break;
    if (cost == Cost::kUnknown) {
      slice.estimate = slice.estimate + state.meter.Estimate(user, assumed_parts);
    }
    if (parts >= parts_max || slice.estimate >= kSliceTime || MayChangeUser(command)) break;
  }
  return slice;
}

bool Reserves(ExecutorState& state, const acl::UserRef& user, Slice& slice) {
  if (slice.estimate == Duration()) return true;
  slice.reservation = state.meter.Reserve(user, slice.estimate, state.env.clock().Now());
  return slice.reservation.has_value();
}

// Parks the first waiter of this thread until the user's rate allows it to run. The due time is
// computed only when a client becomes the first, so that threads take turns.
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

// Parks until the slice has its reservation. The commands that hold other reservations are charged
// when they end, so the rate is awaited again after each pause.
void AwaitReservation(ExecutorState& state, const acl::UserRef& user, Session& session,
                      Slice& slice) {
  env::Clock& clock = state.env.clock();
  meter::Account& account = state.meter.AccountOf(user);
  Duration pause = kReservationPollMin;
  for (;; pause = std::min(pause * 2, kReservationPollMax)) {
    WaitAsFirst(state, account, session);
    const acl::UserRef still = RatedUserOf(session);
    if (session.close_after_reply || still == nullptr || still->due_time() != user->due_time())
      return;
    if (Reserves(state, still, slice)) return;
    const Instant before = clock.Now();
    account.released.WaitUnless(session.close_after_reply, before + pause);
    account.usage.delayed_us += static_cast<uint64_t>((clock.Now() - before).micros());
  }
}

// Parks until the slice may run. Returns false if the client has disconnected.
bool AwaitRate(ExecutorState& state, const acl::UserRef& user, Session& session, ReplySink& sink,
               Slice& slice) {
  meter::Account& account = state.meter.AccountOf(user);
  const Instant now = state.env.clock().Now();
  if (account.waiters == 0 && state.meter.Pay(user, now) <= now && Reserves(state, user, slice)) {
    return true;
  }
  if (!sink.Drain()) return false;
  return Wait("rate", session, [&] {
    bool is_first = false;
    const absl::Cleanup leave = [&] {
      --account.waiters;
      if (is_first) account.has_first = false;
      if (!account.has_first) account.line.WakeOne();
    };
    // A client also queues behind a waiter that is woken and has not run yet. Otherwise a long
    // pipeline would keep its turn.
    for (bool behind = ++account.waiters > 1; behind; behind = account.has_first) {
      account.line.WaitUnless(session.close_after_reply, Instant::Never());
      if (session.close_after_reply) return;
    }
    is_first = account.has_first = true;
    AwaitReservation(state, user, session, slice);
  });
}

}  // namespace

void RunAtRate(ExecutorState& state, CommandService& service, std::span<const RawCommand> commands,
               Session& session, ReplyWriter& reply, ReplySink& sink) {
  if (UsageControl* const usage = state.node.usage()) usage->Share();
  while (!commands.empty() && !session.close_after_reply && !sink.Gone() && !session.blocked) {
    const acl::UserRef user = RatedUserOf(session);
    if (user == nullptr) {
      const auto change = std::find_if(commands.begin(), commands.end() - 1, MayChangeUser);
      const size_t count = static_cast<size_t>(change - commands.begin()) + 1;
      service.Run(commands.first(count), session, reply, sink);
      commands = commands.subspan(count);
    } else {
      Slice slice = NextSlice(state, user, session, commands);
      const bool admitted = AwaitRate(state, user, session, sink, slice);
      if (admitted) service.Run(commands.first(slice.count), session, reply, sink);
      commands = commands.subspan(slice.count);
      const Instant now = state.env.clock().Now();
      state.meter.Pay(user, now);
      if (slice.reservation) state.meter.Release(user, *slice.reservation, now);
      if (!admitted) return;
    }
    if (reply.out().exceeded()) return;
  }
}

}  // namespace norn::net
