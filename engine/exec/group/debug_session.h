#pragma once
// A script in the debugger (SCRIPT DEBUG): it stops, and its client looks around.
//
//   apart     Nobody else sees what it writes, and others are served while it stands. Whenever it stops, the keys that it has
//             written get back what others know of them, and its own values are kept here until it goes on. At the end they
//             are dropped. It sees what others write meanwhile. Clients that WATCH such a key may see a change that is none.
//   in place  It runs as scripts do. Every token is held until it ends, and its writes stay.
//
// Valkey: the first in a child process, on the data as they were at its start.

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/exec/admit/command_ref.h"
#include "engine/exec/group/command_group.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/run/runner.h"
#include "engine/families/scripting/saved_key.h"
#include "engine/script/host.h"

namespace norn {

// Requires: `group` has begun, with every token. What the client is shown goes to `reply`.
class DebugSession final : public DebugConsole {
 public:
  DebugSession(CommandGroup& group, Session& session, ExecutorState& state, Runner& runner,
               ReplyWriter& reply);
  ~DebugSession() override { group_.options().silent = false; }
  DebugSession(const DebugSession&) = delete;
  DebugSession& operator=(const DebugSession&) = delete;

  std::vector<std::string> Ask(const std::vector<std::string>& lines) override;
  void End(std::vector<std::string> lines) override;

  bool apart() const { return apart_; }
  // Before the script runs it. Why it may not; empty: it may.
  std::string OnCommand(const CommandRef& command);

 private:
  using Place = std::pair<DbIndex, std::string>;

  void Show(const std::vector<std::string>& lines);
  // Runs a command of its own; the text of its reply, nullopt for null.
  std::optional<std::string> Do(DbIndex db, std::vector<std::string_view> words);
  std::optional<SavedKey> Read(const Place& place);
  // Swaps the values of the script and those of others.
  void Swap();

  CommandGroup& group_;
  Session& session_;
  ExecutorState& state_;
  Runner& runner_;
  ReplyWriter& reply_;
  const bool apart_;
  std::map<Place, std::optional<SavedKey>>
      others_;  // of the keys that it may have written; while it stands, its own
};

}  // namespace norn
