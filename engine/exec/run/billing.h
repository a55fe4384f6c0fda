#pragma once
// Who pays for a command, and how much (server/manual/metering.md).
//
//   B1  A command is counted by the node that runs it, after it has run. So one that is refused, redirected or forwarded is not.
//   B2  An endpoint that answers from several calls counts the command and its bytes. The calls add only time beyond their bytes.
//   B3  What nodes, replicas and logs send is not counted, and neither are the commands of a script: the script is.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "engine/command/command.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

// B3
inline bool IsOfUser(const Session& session) {
  return session.authenticated && session.peer_link == nullptr && session.replica == nullptr;
}

// Returns null if the session's commands cost nothing.
inline const acl::UserRef* PayerOf(const Session& session) {
  if (session.billing == Billing::kNone || !IsOfUser(session)) return nullptr;
  return session.user != nullptr ? &session.user : &session.endpoint.payer;
}

// `bytes`: of request and reply. `worked`: on the executor. Never parks.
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

// Bill for the usual command, which costs one unit. Returns false, and counts nothing, for any other.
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
