#include "scenarios/drills/script/script_clients.h"

#include <algorithm>
#include <array>
#include <vector>

#include "engine/families/drawn/random_commands.h"
#include "scenarios/drills/script/list_writes.h"

namespace norn::scenarios::drills {
namespace {

using Fate = WriteBook::Fate;

constexpr Duration kSteadyPause = Duration::Millis(80);
constexpr Duration kSteadyTimeout = Duration::Millis(400);
constexpr Duration kProbePause = Duration::Millis(200);

}  // namespace

// Some give up at once, and leave their command behind; some outwait every hold.
Duration ScriptClients::Timeout() {
  return Duration::Millis(site_.Pick<int64_t>({20, 300, 1000, 5000}));
}

void ScriptClients::Write(Seeker& seeker, size_t tag) {
  WriteBook& book = stage_.book;
  const Instant sent = site_.Now();
  const ListWrite write = DrawListWrite(stage_, tag);
  const Answer answer = seeker.Try(tag, write.commands);
  const Fate fate = FateOf(answer);
  for (const size_t number : write.numbers) book.End(number, fate, answer.node, site_.Now());
  if (fate == Fate::kAcknowledged) stage_.served_at[tag] = std::max(stage_.served_at[tag], sent);
}

bool ScriptClients::Audit(Seeker& seeker, size_t tag) {
  const Instant asked = site_.Now();
  Commands commands = {{"LRANGE", stage_.ListOf(tag), "0", "-1"}};
  // Where replicas answer reads, only a write tells a primary from them.
  const bool redirects = site_.is_cluster() && !site_.is_single_shard();
  if (!redirects) commands = {{"MULTI"}, {"DEL", "none"}, commands[0], {"EXEC"}};
  const Answer answer = seeker.Try(tag, commands);
  if (!answer.ok()) return false;
  const Reply& last = answer.replies.back();
  if (!redirects && last.elements.size() != 2) return false;
  const Reply& list = redirects ? last : last.elements[1];
  site_.Judge(CheckId::kRepliesTrue,
              stage_.book.Read(tag, answer.node, NumbersOf(list), asked, site_.Now()));
  return true;
}

void ScriptClients::KeepWriting(size_t tag) {
  Seeker seeker(site_, kSteadyTimeout);
  while (!stage_.ended) {
    const Instant before = stage_.served_at[tag];
    Write(seeker, tag);
    if (stage_.served_at[tag] != before) site_.Sleep(kSteadyPause);
  }
}

void ScriptClients::Probe(size_t node) {
  Caller caller(site_, kSteadyTimeout);
  for (; !stage_.ended; site_.Sleep(kProbePause)) {
    if (!site_.is_present(node)) continue;
    Commands commands = {{"READONLY"}, {"ROLE"}};
    std::array<size_t, kScriptTags> places = {};
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      if (stage_.open_moves.contains(tag)) commands.push_back({"ASKING"});
      places[tag] = commands.size();
      commands.push_back({"LRANGE", stage_.ListOf(tag), "-100", "-1"});
    }
    const Instant asked = site_.Now();
    const Answer answer = caller.Ask(node, commands);
    if (!answer.answered() || !site_.is_present(node)) continue;
    const std::vector<Reply>& role = answer.replies[1].elements;
    if (!role.empty() && role[0].text != "master") stage_.was_replica[node] = true;
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      const Reply& list = answer.replies[places[tag]];
      const bool imports = stage_.open_moves.contains(tag);
      const bool elsewhere = ErrorCode(list.text) == (imports ? "ASK" : "MOVED");
      if (list.IsError() && !elsewhere) continue;
      stage_.book.SetMember(tag, node, !list.IsError(), site_.Now());
      stage_.book.SawAt(node, NumbersOf(list), asked);
    }
  }
}

// On a connection of its own, which it leaves in whatever state the command put it.
void ScriptClients::Chatter() {
  const Words words = stage_.NextChatter();
  Caller(site_, Duration::Millis(site_.prng().Between(1, 100)))
      .Ask(site_.DrawNode(), Commands{words});
}

void ScriptClients::Work(size_t number) {
  Seeker seeker(site_, Timeout());
  const size_t own_tag = site_.prng().Below(kScriptTags);
  RandomCommands others({.prefix = stage_.tags[own_tag],
                         .modules = true,
                         .short_lives = false,
                         .without = site_.scenario().NotedForms()},
                        site_.prng().Fork());
  const int64_t think_ms = std::max<int64_t>(site_.scenario().clients.count.high * 2, 20);
  while (!stage_.calm) {
    switch (number % 4) {
      case 0:
        Write(seeker, site_.prng().Below(kScriptTags));
        break;
      case 1:
        Audit(seeker, site_.prng().Below(kScriptTags));
        site_.Sleep(Duration::Millis(think_ms));
        break;
      case 2:
        seeker.Try(own_tag, {others.Next(), others.Next()});
        break;
      default:
        Chatter();
    }
    site_.Sleep(Duration::Micros(site_.prng().Between(0, think_ms * 1000)));
  }
}

}  // namespace norn::scenarios::drills
