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
#include "engine/shard/executor_state.h"

namespace norn {

// Returns null if the session's commands cost nothing.
inline const acl::UserRef* PayerOf(const Session& session) {
  const bool is_free = session.billing == Billing::kNone || !session.authenticated ||
                       session.peer_link != nullptr || session.replica != nullptr;  // B3
  if (is_free) return nullptr;
  return session.user != nullptr ? &session.user : &session.payer;
}

// `bytes`: of request and reply. `worked`: on the executor. Never parks.
inline void Bill(ExecutorState& state, const Session& session, const CommandSpec& spec,
                 size_t bytes, Duration worked) {
  const acl::UserRef* const payer = PayerOf(session);
  if (payer == nullptr || session.in_script || spec.Has(kNoAuth)) return;
  meter::Usage& usage = state.meter.AccountOf(*payer).usage;
  const bool whole = session.billing == Billing::kWhole;
  usage.commands += whole ? 1 : 0;
  const int64_t unit_ns = state.options().meter_get_nanoseconds;
  if (__builtin_expect(bytes <= meter::kPartsPerUnit && worked.ns <= unit_ns, 1)) return;
  const uint64_t by_bytes = std::max<uint64_t>(bytes, meter::kPartsPerUnit);
  const uint64_t by_time = static_cast<uint64_t>(std::max<int64_t>(worked.ns, 0)) *
                           meter::kPartsPerUnit / static_cast<uint64_t>(unit_ns);
  usage.extra_parts += std::max(by_bytes, by_time) - (whole ? meter::kPartsPerUnit : by_bytes);
}

}  // namespace norn
