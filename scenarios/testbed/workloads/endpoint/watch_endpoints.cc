// Plain clients write and read the tags' lists through endpoints, and the checker of writes treats them as all others. Others send any
// command there. In the end every endpoint must serve every tag.

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "engine/families/drawn/random_commands.h"
#include "scenarios/testbed/workloads/concurrent/list_writes.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/endpoint/invalid_requests.h"
#include "scenarios/testbed/workloads/endpoint/pipeline_order.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"

namespace norn::scenarios::workloads {
namespace {

constexpr int64_t kGuestThinkUs = 40'000;
constexpr Duration kServesWithin = Duration::Seconds(30);
constexpr int64_t kPipelineWritesMax = 12;

void GuestThinks(Site& site) {
  site.Sleep(Duration::Micros(site.prng().Between(0, kGuestThinkUs)));
}

Answer WriteThrough(Stage& stage, PortClient& client, size_t tag, bool patient) {
  const ListWrite write = DrawListWrite(stage, tag);
  Answer answer = client.Ask(write.commands);
  for (const size_t number : write.numbers) {
    stage.lists.EndAtEndpoint(number, FateOf(answer), stage.site.Now());
  }
  if (patient) JudgeUndisturbed(stage, write.commands, answer);
  return answer;
}

void ReadThrough(Stage& stage, PortClient& client, size_t tag, ListRecorder::Source source) {
  const Instant asked = stage.site.Now();
  const Commands commands = {{"LRANGE", stage.ListOf(tag), "0", "-1"}};
  const Answer answer = client.Ask(commands);
  JudgeUndisturbed(stage, commands, answer);
  if (!answer.ok()) return;
  stage.lists.ReadAtEndpoint(tag, source, NumbersOf(answer.replies[0]), asked);
}

// One that is not patient leaves its commands behind.
void KeepWritingThrough(Stage& stage, Door door, bool patient) {
  Site& site = stage.site;
  door.fixed = connection::kNothing;
  const Duration hasty = Duration::Millis(site.Pick<int64_t>({2, 20, 300}));
  PortClient client(site, door, patient ? kPatientTimeout : hasty);
  for (; !stage.calm; GuestThinks(site)) {
    const size_t tag = site.prng().Below(kScriptTags);
    WriteThrough(stage, client, tag, patient);
    if (patient && site.prng().OneIn(4)) {
      ReadThrough(stage, client, tag, ListRecorder::Source::kPrimary);
    }
    if (site.prng().OneIn(30)) client.Close();
  }
}

void KeepReadingReplicas(Stage& stage, const Door& door) {
  if (door.nodes.empty()) return;
  Site& site = stage.site;
  PortClient client(site, door, kPatientTimeout);
  for (; !stage.calm; site.Sleep(Duration::Micros(2 * kGuestThinkUs))) {
    ReadThrough(stage, client, site.prng().Below(kScriptTags), ListRecorder::Source::kAnyMember);
    if (site.prng().OneIn(10)) client.Close();
  }
}

Words DrawSplitCommand(Stage& stage) {
  Site& site = stage.site;
  Words words = {site.Pick<std::string>({"MGET", "MSET", "DEL", "UNLINK", "EXISTS", "TOUCH"})};
  for (int64_t keys = site.prng().Between(2, 5); keys > 0; --keys) {
    words.push_back(fmt::format("{}split{}", stage.tags[site.prng().Below(kScriptTags)], keys));
    if (words[0] == "MSET") words.emplace_back("value");
  }
  return words;
}

void KeepSendingAnything(Stage& stage, const Door& door) {
  Site& site = stage.site;
  PortClient client(site, door, Duration::Seconds(1));
  const std::string& tag = stage.tags[site.prng().Below(kScriptTags)];
  RandomCommands others({.prefix = tag,
                         .modules = true,
                         .short_lives = false,
                         .without = site.scenario().NotedForms()},
                        site.prng().Fork());
  for (; !stage.calm; GuestThinks(site)) {
    client.Ask({others.Next(), DrawSplitCommand(stage), others.Next()});
    // It leaves its connection in whatever state the command put it.
    PortClient(site, door, Duration::Millis(site.prng().Between(1, 100)))
        .Ask({stage.NextChatter()});
  }
}

void AwaitService(Stage& stage, const Door& door) {
  Site& site = stage.site;
  while (!stage.ended) GuestThinks(site);
  if (stage.CannotHeal()) return;
  for (const size_t node : door.nodes) {
    if (!site.is_present(node)) continue;
    PortClient client(site, door.At(node), kPatientTimeout);
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      site.Await(CheckId::kOptionsHold, kServesWithin, [&] {
        const Answer answer = WriteThrough(stage, client, tag, true);
        if (FateOf(answer) == ListRecorder::Fate::kAcknowledged) return std::string();
        return fmt::format("unserved: the endpoint of node{} takes no write for tag {}: {}", node,
                           tag, answer.answered() ? answer.error() : "no reply");
      });
    }
  }
}

// Puts every third write into a transaction. `ends` gets the position of each write's last reply.
Commands WithTransactions(const Commands& writes, const std::vector<size_t>& numbers,
                          std::vector<size_t>* ends) {
  Commands commands;
  for (size_t i = 0; i < writes.size(); ++i) {
    const bool wraps = numbers[i] % 3 == 0 && writes[i][0] == "RPUSH";
    if (wraps) commands.push_back({"MULTI"});
    commands.push_back(writes[i]);
    if (wraps) commands.push_back({"EXEC"});
    ends->push_back(commands.size() - 1);
  }
  return commands;
}

// Writes to one or two lists. While a slot moves key by key, a write that also names a key that is nowhere must wait for the end of
// the move, and the next one could run at once.
void SendPipeline(Stage& stage, PortClient& client) {
  Site& site = stage.site;
  const std::array tags = {site.prng().Below(kScriptTags), site.prng().Below(kScriptTags)};
  std::array<std::optional<size_t>, kScriptTags> last;
  const bool with_absent_keys = site.prng().OneIn(4);
  std::vector<size_t> numbers;
  Commands commands;
  for (int64_t left = site.prng().Between(2, kPipelineWritesMax); left > 0; --left) {
    const size_t tag = tags[site.prng().OneIn(4) ? 1 : 0];
    const size_t number = numbers.emplace_back(stage.lists.Begin(tag, site.Now()));
    if (last[tag]) stage.lists.NoteOrder(*last[tag], number);
    last[tag] = number;
    commands.push_back({"RPUSH", stage.ListOf(tag), std::to_string(number)});
    if (!with_absent_keys || !site.prng().OneIn(3)) continue;
    commands.back() = {"EVAL",
                       std::string(kAppendScript),
                       "2",
                       stage.ListOf(tag),
                       stage.tags[tag] + "absent",
                       std::to_string(number)};
  }
  std::vector<size_t> ends;
  commands = WithTransactions(commands, numbers, &ends);
  const Answer answer = client.Ask(commands, Duration::Micros(site.Pick<int64_t>({0, 100, 3000})));
  for (size_t i = 0; i < numbers.size(); ++i) {
    Answer one{.node = answer.node, .sent = answer.sent};
    if (answer.answered()) one.replies = {answer.replies[ends[i]]};
    stage.lists.EndAtEndpoint(numbers[i], FateOf(one), site.Now());
  }
  if (!with_absent_keys) JudgeUndisturbed(stage, commands, answer);
}

// The endpoint routes by a key that is nowhere, so to the target. The list may still be at the source.
void WriteBesideAbsentKey(Stage& stage, PortClient& client, size_t tag) {
  Site& site = stage.site;
  const size_t number = stage.lists.Begin(tag, site.Now());
  const std::string absent = stage.tags[tag] + "absent";
  const std::string list = stage.ListOf(tag);
  const std::string element = std::to_string(number);
  const Commands script = {
      {"EVAL", "return redis.call('RPUSH', ARGV[2], ARGV[1])", "1", absent, element, list}};
  const Commands transaction = {{"WATCH", absent}, {"MULTI"}, {"RPUSH", list, element}, {"EXEC"}};
  const Commands& commands = site.prng().OneIn(2) ? script : transaction;
  if (&commands == &script) stage.lists.NoteUndeclared(number);
  const Answer answer = client.Ask(commands);
  stage.Tell(fmt::format("node{} to write {} after {}: {}", answer.node, number, commands[0][0],
                         answer.answered() ? FlatText(answer.replies.back()) : "no reply"));
  const bool aborted = answer.ok() && answer.replies.back().IsNull();
  stage.lists.EndAtEndpoint(number, aborted ? ListRecorder::Fate::kRefused : FateOf(answer),
                            site.Now());
  if (!answer.error().empty()) client.Close();
}

}  // namespace

void WatchMovingSlots(Stage& stage) {
  Site& site = stage.site;
  const Door door = EndpointDoor(site);
  if (door.nodes.empty()) return;
  site.Together(kScriptTags, [&](size_t tag) {
    PortClient client(site, door, kPatientTimeout);
    const auto has_work = [&] { return stage.calm || stage.open_moves.contains(tag); };
    while (site.AwaitStep(Instant::Never(), has_work) && !stage.calm) {
      GuestThinks(site);
      WriteBesideAbsentKey(stage, client, tag);
    }
  });
}

void WatchEndpoints(Stage& stage) {
  const Door door = EndpointDoor(stage.site);
  if (door.nodes.empty()) return;
  stage.site.Together(5, [&](size_t i) {
    if (i == 4) return KeepSendingInvalidRequests(stage);
    if (i == 0) return KeepReadingReplicas(stage, ReadDoor(stage.site));
    if (i == 1) return KeepSendingAnything(stage, door);
    KeepWritingThrough(stage, door, i == 2);
  });
  AwaitService(stage, door);
}

void WatchPipelines(Stage& stage) {
  const Door door = EndpointDoor(stage.site);
  if (door.nodes.empty()) return;
  stage.site.Together(2, [&](size_t part) {
    if (part == 1) return KeepCheckingOrderAcrossSlots(stage, door);
    PortClient client(stage.site, door, kPatientTimeout);
    for (; !stage.calm; GuestThinks(stage.site)) {
      SendPipeline(stage, client);
      if (stage.site.prng().OneIn(30)) client.Close();
    }
  });
}

}  // namespace norn::scenarios::workloads
