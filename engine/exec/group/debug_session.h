#pragma once
// DebugSession: a script in the debugger (SCRIPT DEBUG), which stops so that its client can inspect
// it.
//
//   YES   No other client sees the script's writes, and others are served while it is stopped. At
//         each stop, the keys that it has written get their public values back, and the session
//         keeps the script's values until it continues. At the end those are dropped. The script
//         sees what others write meanwhile. WATCH may report a change of such a key.
//   SYNC  The script runs as usual. It holds every lock until it ends, and its writes stay.
//
// Valkey: runs the first mode in a child process, on the data of the script's start.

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

// Requires that `group` has begun, with every lock. The debugger's output goes to `reply`.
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
  // Saves the keys of a command that the script is about to run. Returns an error if the command
  // could not be undone.
  std::string OnCommand(const CommandRef& command);

 private:
  using Place = std::pair<DbIndex, std::string>;

  void Show(const std::vector<std::string>& lines);
  // Runs a command for the debugger itself. Returns its reply as text, or nullopt for a null reply.
  std::optional<std::string> Do(DbIndex db, std::vector<std::string_view> words);
  std::optional<SavedKey> Read(const Place& place);
  // Exchanges the script's values and the public values of the keys that the script has written.
  void Swap();

  CommandGroup& group_;
  Session& session_;
  ExecutorState& state_;
  Runner& runner_;
  ReplyWriter& reply_;
  const bool apart_;
  std::map<Place, std::optional<SavedKey>> others_;  // the values that are not in the keyspace now
};

}  // namespace norn
