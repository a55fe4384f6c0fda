#include "engine/exec/group/debug_session.h"

#include <algorithm>
#include <utility>

#include "engine/command/table.h"
#include "engine/exec/admit/routing.h"
#include "engine/session/client_registry.h"

namespace norn {

DebugSession::DebugSession(CommandGroup& group, Session& session, ExecutorState& state,
                           Runner& runner, ReplyWriter& reply)
    : group_(group),
      session_(session),
      state_(state),
      runner_(runner),
      reply_(reply),
      apart_(session.script_debug == ScriptDebug::kApart) {
  if (!apart_) return;
  group.SetPropagation(false, false);
  group.options().silent = true;
}

void DebugSession::Show(const std::vector<std::string>& lines) {
  reply_.Array(lines.size());
  for (std::string line : lines) {
    std::ranges::replace_if(
        line, [](char c) { return c == '\r' || c == '\n'; }, ' ');
    reply_.Simple(line);
  }
}

std::vector<std::string> DebugSession::Ask(const std::vector<std::string>& lines) {
  Show(lines);
  std::vector<std::string> words;
  const auto converse = [&] { words = session_.handle->Converse(); };
  if (!apart_) {
    converse();
    return words;
  }
  Swap();
  group_.options().silent = false;
  group_.Aside(converse);
  group_.options().silent = true;
  Swap();
  return words;
}

void DebugSession::End(std::vector<std::string> lines) {
  if (apart_) Swap();
  lines.emplace_back("<endsession>");
  Show(lines);
}

std::string DebugSession::OnCommand(const CommandRef& command) {
  const CommandSpec& spec = *command.spec;
  if (!apart_ || !spec.Has(kWrite)) return {};
  const auto keys = FindKeys(spec, command.Words());
  if (!keys || keys->empty() || spec.Has(kLeavesDb) || spec.Has(kMayLeaveDb)) {
    return "ERR The debugger cannot undo this command: use SCRIPT DEBUG SYNC";
  }
  for (const KeyPosition& key : *keys) {
    const Place place(session_.db, command.words[key.word]);
    if (!others_.contains(place)) others_[place] = Read(place);
  }
  return {};
}

void DebugSession::Swap() {
  for (auto& [place, value] : others_) {
    const DbIndex db = place.first;
    std::optional<SavedKey> here = Read(place);
    PutKeyBack(place.second, value, [&](auto args) { return Do(db, std::move(args)); });
    value = std::move(here);
  }
}

std::optional<std::string> DebugSession::Do(DbIndex db, std::vector<std::string_view> words) {
  CommandRef command{.spec = FindCommand(words[0]),
                     .words = words.data(),
                     .word_count = static_cast<uint32_t>(words.size())};
  command.rights = session_.rights;
  RouteToOnePartition(command, state_.view());
  ByteBuffer out;
  ReplyWriter reply(out, Resp::k2);
  const DbIndex before = std::exchange(session_.db, db);
  runner_.Run(command, session_, reply);
  session_.db = before;
  // Only numbers, strings and nulls are of interest.
  const std::string_view said = out.view();
  const size_t line_end = said.find('\r');
  if (said.starts_with("$-")) return std::nullopt;
  if (!said.starts_with('$')) return std::string(said.substr(1, line_end - 1));
  return std::string(said.substr(line_end + 2, said.size() - line_end - 4));
}

std::optional<SavedKey> DebugSession::Read(const Place& place) {
  return SaveKey(place.second, [&](auto args) { return Do(place.first, std::move(args)); });
}

}  // namespace norn
