#pragma once
// DataUse: how a command, or the queue of an EXEC, uses its node's data. These functions are pure.

#include "engine/command/exec_conditions.h"
#include "engine/exec/admit/command_ref.h"
#include "engine/session/session.h"

namespace norn {

inline bool IsWritingScript(const CommandSpec& spec) {
  return spec.placement == Placement::kScript && !spec.Has(kReadonly);
}

struct DataUse {
  bool any = false;
  bool keys = false;
  bool write = false;
  bool scripted = false;  // a script that may write

  void Add(const CommandSpec& spec) {
    if (spec.Has(kPubSub)) return;
    keys |= spec.key_spec_count > 0;
    write |= spec.Has(kWrite);
    scripted |= IsWritingScript(spec);
    any |= keys || write || (spec.Has(kReadonly) && spec.placement != Placement::kHome);
  }
};

inline DataUse DataUseOf(const CommandRef& command, const Session& session) {
  DataUse use;
  use.Add(*command.spec);
  if (!command.spec->Has(kRunsMulti)) return use;
  if (!ParseExecConditions(command.Words())) return {};                     // any node refuses it
  use.any = use.keys = command.word_count > 1 && session.transaction.open;  // conditions read keys
  for (const QueuedCommand& queued : session.transaction.queue) use.Add(*queued.spec);
  return use;
}

}  // namespace norn
