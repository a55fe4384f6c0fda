#include "scenarios/testbed/workloads/concurrent/script_clients.h"

#include <algorithm>
#include <array>
#include <optional>
#include <vector>

#include "engine/base/number.h"
#include "engine/families/drawn/random_commands.h"
#include "scenarios/testbed/spec/exact_run.h"
#include "scenarios/testbed/workloads/concurrent/drawn_keys.h"
#include "scenarios/testbed/workloads/concurrent/list_writes.h"
#include "scenarios/testbed/workloads/concurrent/typed_client.h"

namespace norn::scenarios::workloads {
namespace {

using Fate = ListRecorder::Fate;

constexpr Duration kSteadyPause = Duration::Millis(80);
constexpr Duration kSteadyTimeout = Duration::Millis(400);
// A varied writer makes up to so many writes without a pause before a step.
constexpr int64_t kBurstWritesMax = 5;
constexpr uint64_t kDrawnWriteOneIn = 3;
constexpr Duration kProbePause = Duration::Millis(200);

// For commands that are not tried again otherwise. ASKING covers only the first.
void TryAndFollowAsk(TagClient& tag_client, size_t tag, const Commands& commands) {
  const Answer answer = tag_client.Try(tag, commands);
  const bool first_failed = answer.answered() && answer.replies[0].IsError();
  if (first_failed && ErrorCode(answer.error()) == "ASK") tag_client.Try(tag, commands);
}

}  // namespace

// Some give up at once, and leave their command behind; some outwait every hold.
Duration ScriptClients::Timeout() {
  return Duration::Millis(site_.Pick<int64_t>({20, 300, 1000, 5000}));
}

void ScriptClients::Write(TagClient& tag_client, size_t tag) {
  ListRecorder& lists = stage_.lists;
  const Instant sent = site_.Now();
  const ListWrite write = DrawListWrite(stage_, tag);
  const Answer answer = tag_client.Try(tag, write.commands);
  const Fate fate = FateOf(answer);
  for (size_t i = 0; i < write.numbers.size(); ++i) {
    size_t length = 0;
    if (fate == Fate::kAcknowledged) {
      const Reply& last = answer.replies.back();
      length = ParseUint64((i < last.elements.size() ? last.elements[i] : last).text).value_or(0);
    }
    lists.End(write.numbers[i], fate, answer.node, site_.Now(), length);
  }
  if (fate == Fate::kAcknowledged) stage_.served_at[tag] = std::max(stage_.served_at[tag], sent);
}

bool ScriptClients::Audit(TagClient& tag_client, size_t tag) {
  const Instant asked = site_.Now();
  const Answer answer = tag_client.ReadAtPrimary(tag, {"LRANGE", stage_.ListOf(tag), "0", "-1"});
  if (!answer.ok()) return false;
  stage_.lists.Read(tag, answer.node, NumbersOf(answer.replies.back()), asked);
  return true;
}

void ScriptClients::WriteDrawnKey(TagClient& tag_client, size_t tag) {
  DrawnKeys& keys = *stage_.drawn_keys;
  const size_t key = keys.DrawKey(tag);
  const DrawnKey::Form form = keys.DrawForm();
  // The second attempt follows an ASK, which is valid only for this key.
  for (int attempts = 0; attempts < 2; ++attempts) {
    const ListWrite write = keys.BeginWrite(key, form);
    const Answer answer = tag_client.Try(tag, write.commands, write.database);
    stage_.lists.End(write.numbers[0], FateOf(answer), answer.node, site_.Now());
    if (ErrorCode(answer.error()) != "ASK") return;
  }
}

Duration ScriptClients::SteadyPause() {
  const std::optional<Duration> step = stage_.NextStepWithin(kSteadyPause);
  if (!step || !site_.scenario().clients.varied) return kSteadyPause;
  const sim::LinkOptions& link = site_.world().fabric().options().link;
  const Duration round_trip = link.latency * 2 + link.jitter;
  if (*step <= round_trip * kBurstWritesMax) return {};
  return *step - Duration::Nanos(site_.prng().Between(0, round_trip.ns * kBurstWritesMax));
}

void ScriptClients::KeepWriting(size_t tag) {
  TagClient tag_client(site_, kSteadyTimeout, connection::kNothing);
  // An exact run reads the drawn keys between its steps, so only its own writers may change them.
  const bool writes_drawn_keys = stage_.drawn_keys != nullptr && !IsExactRun(site_.scenario());
  while (!stage_.ended) {
    const Instant before = stage_.served_at[tag];
    Write(tag_client, tag);
    if (stage_.served_at[tag] == before) continue;
    if (writes_drawn_keys && site_.prng().OneIn(kDrawnWriteOneIn)) WriteDrawnKey(tag_client, tag);
    site_.Sleep(SteadyPause());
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
    if (!role.empty() && role[0].text == "slave") stage_.was_replica[node] = true;
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      const auto& seen = stage_.probed[{node, tag}] = NumbersOf(answer.replies[places[tag]]);
      stage_.lists.SawAt(node, seen, asked);
    }
  }
}

// On a connection of its own, which it leaves in whatever state the command put it.
void ScriptClients::Chatter() {
  const Words words = stage_.NextChatter();
  Caller(site_, Duration::Millis(site_.prng().Between(1, 100)))
      .Ask(site_.DrawNode(), Commands{words});
}

bool ScriptClients::HasWorkload() const {
  return std::ranges::any_of(site_.scenario().weights, [](int64_t weight) { return weight > 0; });
}

ClusterClient ScriptClients::MakeClient(size_t number) {
  const Scenario& scenario = site_.scenario();
  ClusterRecord& record = stage_.record;
  const Instant stop_at = site_.Now() + Duration::Nanos(scenario.duration_ns);
  if (record.groups.empty()) {
    record.groups.resize(static_cast<size_t>(scenario.clients.groups.Draw(site_.prng())));
    for (size_t group = 0; group < record.groups.size(); ++group) record.NewKeys(group);
    record.members_of = [this](SlotId slot) { return stage_.observer.MembersOf(slot); };
    record.may_have_read_as_replica = [this](NodeNumber node, Instant since) {
      return stage_.observer.seen().MayHaveReadAsReplica(node, since);
    };
    record.number_of = [this](std::string_view address) {
      return static_cast<NodeNumber>(NodeAtAddress(site_, address).value_or(kUnknownNode));
    };
  }
  ClusterClientSettings settings = ClusterClientSettings::Of(scenario, number, site_.world());
  settings.stop_at = stop_at;
  settings.replicas = static_cast<int64_t>(site_.settings().layout.replicas);
  const Duration timeout = Duration::Nanos(scenario.clients.timeout_ns.Draw(site_.prng()));
  return {settings, site_.RouterSettingsWith(timeout), site_.world(), record};
}

void ScriptClients::AuditWorkload() {
  if (stage_.record.groups.empty()) return;
  ClusterClient client = MakeClient(SIZE_MAX);
  for (KeyNumber key = kScriptTags; key < stage_.record.history.keys.size(); ++key) {
    if (stage_.record.history.keys[key].is_list) client.ReadList(site_.env(), key);
  }
}

void ScriptClients::Work(size_t number) {
  if (HasWorkload()) return MakeClient(number).Run(site_.env());
  if (site_.scenario().clients.varied && number % 4 == 2) return RunTypedClient(stage_, number);
  TagClient tag_client(site_, Timeout());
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
        Write(tag_client, site_.prng().Below(kScriptTags));
        break;
      case 1:
        Audit(tag_client, site_.prng().Below(kScriptTags));
        site_.Sleep(Duration::Millis(think_ms));
        break;
      case 2:
        TryAndFollowAsk(tag_client, own_tag, {others.Next(), others.Next()});
        break;
      default:
        Chatter();
    }
    site_.Sleep(Duration::Micros(site_.prng().Between(0, think_ms * 1000)));
  }
}

}  // namespace norn::scenarios::workloads
