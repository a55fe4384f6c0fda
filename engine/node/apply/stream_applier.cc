#include "engine/node/apply/stream_applier.h"

#include <fmt/format.h>
#include <algorithm>
#include <string>
#include <utility>
#include <vector>
#include "engine/base/words.h"
#include "engine/command/status_control.h"
#include "engine/command/table.h"
#include "engine/node/apply/parallel_apply.h"

namespace norn {

StreamApplier::StreamApplier(ExecutorState* const* states)
    : states_(states), dispatcher_(*states[0]), plan_(*states[0]) {
  ResetSession(DbIndex{0});  // orders of the cluster may come before the first primary's
}

void StreamApplier::ResetSession(DbIndex db) {
  session_ = Session();
  session_.LogIn(nullptr);
  session_.from_primary = true;
  session_.db = db;
}

std::optional<MissedWrite> StreamApplier::Run(std::span<const StreamCommand> commands,
                                              absl::FunctionRef<void()> meanwhile) {
  if (!commands.empty()) session_.redis = commands.front().redis;
  size_t bytes = 0;
  for (const StreamCommand& command : commands) bytes += command.bytes;
  const bool plans = commands.size() > 1 && MayApplyInParallel(*states_[0], bytes);
  while (!commands.empty()) {
    size_t count = plans ? 0 : commands.size();
    if (plans && !session_.transaction.open) {
      count = plan_.Read(commands, session_);
      if (RunPlan(meanwhile)) commands = commands.subspan(std::exchange(count, 0));
    }
    if (count < commands.size())
      count += ApplyPlan::SkipUnit(commands.subspan(count), session_.transaction.open);
    RunInOrder(commands.first(count));
    commands = commands.subspan(count);
  }
  return std::exchange(missed_, std::nullopt);
}

bool StreamApplier::RunPlan(absl::FunctionRef<void()> meanwhile) {
  if (!MayApplyInParallel(*states_[0], plan_.bytes())) return false;
  const ParallelResult result = ApplyInParallel(states_, plan_, meanwhile);
  if (result.failed != nullptr) NoteFailure(result.failed->command.Words(), result.error);
  if (result.applied) session_.db = plan_.last_db();
  return result.applied;
}

void StreamApplier::RunInOrder(std::span<const StreamCommand> commands) {
  std::vector<RawCommand> raw;
  raw.reserve(commands.size());
  for (const StreamCommand& command : commands) {
    raw.push_back(
        {command.words.data(), static_cast<uint32_t>(command.words.size()), command.bytes});
  }
  running_ = commands;
  answered_ = 0;
  // What others are refused meanwhile, at this executor too, does not matter.
  const uint64_t errors_before = dispatcher_.errors();
  ReplyWriter reply(replies_, Resp::k2);
  dispatcher_.Run(raw, session_, reply, *this);
  if (dispatcher_.errors() != errors_before) JudgeReplies();
  replies_.Clear();
}

bool StreamApplier::Drain() {
  JudgeReplies();
  return true;
}

void StreamApplier::JudgeReplies() {
  std::string_view replies = replies_.view();
  for (; !replies.empty() && answered_ < running_.size(); ++answered_) {
    const ReplyError error = TakeReply(&replies);
    if (!error.text.empty()) NoteFailure(running_[CauseOf(answered_, error)].words, error.text);
  }
  replies_.Clear();
}

size_t StreamApplier::CauseOf(size_t reply, const ReplyError& error) const {
  const auto is = [&](size_t at, std::string_view name) {
    return WordIs(running_[at].words[0], name);
  };
  if (!is(reply, "exec")) return reply;
  size_t multi = reply;
  while (multi > 0 && !is(multi, "multi")) --multi;
  return is(multi, "multi") ? std::min(multi + 1 + error.element, reply) : reply;
}

void StreamApplier::NoteFailure(std::span<const std::string_view> args, std::string_view error) {
  constexpr size_t kToldBytes = 256;
  if (missed_) return;
  const CommandSpec* spec = ResolveCommand(args).spec;
  const std::string name = QuoteWord(args[0].substr(0, kToldBytes));
  const std::string text(error.substr(0, kToldBytes));
  // An order of a cluster that comes too late, for instance: no key depends on it.
  const bool changes_keys = spec == nullptr || spec->Has(kWrite) ||
                            spec->placement == Placement::kDispatcher || spec->Has(kSelectsDb);
  if (changes_keys) {
    missed_ = MissedWrite{.command = name, .reason = text};
  } else if (!std::exchange(error_told_, true)) {
    if (!states_[0]->log.Wants(env::LogLevel::kWarning)) return;
    LogUserData(states_[0]->node, env::LogLevel::kWarning,
                fmt::format("A command of the primary that changes no key failed here: {}: {}",
                            name, text));
  }
}

}  // namespace norn
