#include "engine/command/command_budget.h"
#include "engine/command/node_control.h"
#include "engine/command/replies.h"
#include "engine/command/script_control.h"
#include "engine/families/scripting/compile_cost.h"
#include "engine/families/scripting/script_errors.h"
#include "engine/families/scripting/scripting_handlers.h"

namespace norn::handlers {

void ScriptDebug(CommandContext& c) {
  if (WordIs(c.word(2), "no")) {
    c.session.script_debug = ScriptDebug::kNo;
  } else if (WordIs(c.word(2), "yes")) {
    c.session.script_debug = ScriptDebug::kApart;
  } else if (WordIs(c.word(2), "sync")) {
    c.session.script_debug = ScriptDebug::kInPlace;
  } else {
    return c.reply.Error("ERR Use SCRIPT DEBUG YES/SYNC/NO");
  }
  c.reply.Ok();
}

void ScriptExists(CommandContext& c) {
  c.reply.Array(c.count() - 2);
  for (size_t i = 2; i < c.count(); ++i) {
    c.reply.Integer(c.scripts->FindScript(c.word(i)) != nullptr ? 1 : 0);
  }
}

void ScriptFlush(CommandContext& c) {
  const bool known = c.count() == 2 ||
                     (c.count() == 3 && (WordIs(c.word(2), "sync") || WordIs(c.word(2), "async")));
  if (!known) return c.reply.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  c.scripts->FlushScripts();
  c.reply.Ok();
}

void ScriptHelp(CommandContext& c) {
  ReplyHelp(
      c,
      {
          "DEBUG (YES|SYNC|NO)",
          "    Whether the next EVAL runs in the debugger (redis-cli --ldb). YES: its writes are",
          "    dropped at the end. SYNC: they stay, and other clients wait meanwhile.",
          "EXISTS <sha1> [<sha1> ...]",
          "    For each <sha1>, whether the server knows a script of that name.",
          "FLUSH [ASYNC|SYNC]",
          "    Forget all scripts.",
          "KILL",
          "    End the script that runs, unless it has written.",
          "LOAD <script>",
          "    Keep <script> for EVALSHA, without running it.",
          "SHOW <sha1>",
          "    Reply the text of a script.",
      });
}

void ScriptKillRunning(CommandContext& c) { ReplyKill(c, c.scripts->KillRunning(false), false); }

void ScriptLoad(CommandContext& c) {
  if (!c.node.DataMayGrow(c.word(2).size()) || !c.memory.Take(BytesToCompile(c.word(2))))
    return c.reply.Error(kNoRoomInProcess);
  const absl::StatusOr<ScriptPtr> script = c.scripts->LoadScript(c.word(2));
  if (!script.ok()) return ReplyFailure(c, "ERR ", script.status());
  c.reply.Bulk(View((*script)->sha));
}

void ScriptShow(CommandContext& c) {
  const ScriptPtr script = c.scripts->FindScript(c.word(2));
  if (script == nullptr) return c.reply.Error(kNoScriptFound);
  c.reply.Bulk(script->body);
}

}  // namespace norn::handlers
