#pragma once
// Bills a command to its user (server/manual/metering.md).
//
//   B1  The node that runs a command bills it, after it has run. A refused, redirected or forwarded
//       command costs nothing.
//   B2  An endpoint that answers a command from several calls bills the command and its bytes. The
//       calls add only the time that exceeds their bytes.
//   B3  Commands from other nodes, replicas and the AOF cost nothing. A script is billed as a
//       whole, without its commands.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "engine/command/command.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

// Tells whether the session is a user's client (B3).
inline bool IsOfUser(const Session& session) {
  return session.authenticated && session.peer_link == nullptr && session.replica == nullptr;
}

// Returns the user who pays for the session's commands, or null if they cost nothing.
inline const acl::UserRef* PayerOf(const Session& session) {
  if (session.billing == Billing::kNone || !IsOfUser(session)) return nullptr;
  return session.user != nullptr ? &session.user : &session.endpoint.payer;
}

// Bills one command. `bytes` counts its request and reply, and `worked` is its time on the thread.
// Never parks.
[[gnu::noinline]] inline void Bill(ExecutorState& state, const Session& session,
                                   const CommandSpec& spec, size_t bytes, Duration worked) {
  const acl::UserRef* const payer = PayerOf(session);
  if (payer == nullptr || session.in_script || spec.Has(kNoAuth)) return;
  meter::Usage& usage = state.meter.AccountOf(*payer).usage;
  const uint64_t by_bytes = std::max<uint64_t>(bytes, meter::kPartsPerUnit);
  const uint64_t by_time = static_cast<uint64_t>(std::max<int64_t>(worked.ns, 0)) *
                           meter::kPartsPerUnit /
                           static_cast<uint64_t>(state.options().meter_get_nanoseconds);
  const bool whole = session.billing == Billing::kWhole;
  usage.commands += whole ? 1 : 0;
  usage.extra_parts += std::max(by_bytes, by_time) - (whole ? meter::kPartsPerUnit : by_bytes);
}

// The fast path of Bill, for a command that costs one unit. Returns false, and bills nothing, for
// any other command.
inline bool BillOneUnit(ExecutorState& state, const Session& session, const CommandSpec& spec,
                        size_t bytes, Duration took) {
  const bool usual = bytes <= meter::kPartsPerUnit &&
                     took.ns <= state.options().meter_get_nanoseconds &&
                     session.billing == Billing::kWhole && IsOfUser(session) &&
                     !session.in_script && !spec.Has(kNoAuth);
  if (__builtin_expect(!usual, 0)) return false;
  ++state.meter.AccountOf(session.user).usage.commands;
  return true;
}

}  // namespace norn
