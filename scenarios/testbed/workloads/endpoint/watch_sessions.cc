// What a client keeps on its connection: a wait for an element, and a WATCH. Some clients keep theirs until all has healed.
//
// Planned steps disturb neither. A fault may end a wait with an error, and may abort a transaction. It never strands a blocked client,
// pops an element for no client, or lets a transaction run after its watched key has changed.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "scenarios/testbed/workloads/concurrent/list_writes.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"
#include "scenarios/testbed/workloads/reference/loss_window.h"

namespace norn::scenarios::workloads {
namespace {

constexpr int64_t kWorkerWaitMsMax = 400;
constexpr Duration kSessionPause = Duration::Millis(15);
constexpr Duration kUnblockTakes = Duration::Millis(100);
// An orderly stop or a manual failover does its work within this.
constexpr Duration kStepLasts = Duration::Millis(15);
constexpr Duration kQueueLook = Duration::Millis(20);
constexpr Duration kPushAgainAfter = Duration::Millis(500);
// A wait of 60 s is not over before this, also by a clock that drifts and jumps.
constexpr Duration kFiniteWaitMin = Duration::Seconds(40);

Answer AskUndisturbed(Stage& stage, PortClient& client, const Commands& commands) {
  Answer answer = client.Ask(commands);
  JudgeUndisturbed(stage, commands, answer);
  return answer;
}

// A worker waits at a new list, and a producer pushes a job. It pushes another only while the list is empty.
class QueueRound {
 public:
  QueueRound(Stage& stage, const Door& door, size_t node, size_t tag, const std::string& name)
      : stage_(stage),
        site_(stage.site),
        tag_(tag),
        key_(stage.tags[tag] + name),
        window_(stage, tag),
        node_(node),
        life_(site_.host(node_).deaths()),
        worker_(site_, door.At(node_), kPatientTimeout),
        producer_(site_, door, kPatientTimeout) {}

  // `after_healing`: the job is not pushed before. Returns why the worker got no job, or "".
  std::string Run(bool after_healing) {
    Answer taken;
    site_.Together(2, [&](size_t i) {
      if (i == 0) return Produce(after_healing);
      taken = Pop();
      returned_ = true;
    });
    CheckList(taken);
    if (taken.ok()) return "";
    return fmt::format("unserved: a worker at node{} got {}", taken.node,
                       taken.answered() ? taken.text() : "no reply");
  }

 private:
  Answer Pop() {
    for (;;) {
      const Commands pop = {{"BLPOP", key_, site_.Pick<std::string>({"0", "60"})}};
      const Instant began = site_.Now();
      Answer answer = worker_.AskWhile(pop, [this] { return KeepsWaiting(); });
      if (!stage_.CannotHeal()) JudgeUndisturbed(stage_, pop, answer);
      if (!answer.ok() || !answer.replies[0].IsNull()) return answer;
      // A node that stands still may run another client's CLIENT UNBLOCK at any later time.
      const bool unblocked = stage_.only_planned
                                 ? stage_.unblocked_at >= site_.Now() - kUnblockTakes
                                 : stage_.unblocked_at != Instant::Past();
      const bool timed_out = pop[0][2] != "0" && site_.Now() - began >= kFiniteWaitMin;
      if (unblocked || timed_out) continue;
      site_.Judge(CheckId::kRepliesTrue,
                  fmt::format("queue: {} at node{} ends without an element after {} ms",
                              Shown(pop[0]), answer.node, (site_.Now() - began).millis()));
    }
  }

  bool KeepsWaiting() {
    // A machine without power closes no connection. A real client notices that by TCP keepalive.
    if (site_.host(node_).deaths() != life_) return false;
    if (stage_.CannotHeal()) return !stage_.calm;
    if (stage_.ended) healed_at_ = std::min(healed_at_, site_.Now());
    if (healed_at_ >= site_.Now() - kRecoveredWithin) return true;
    site_.Judge(CheckId::kRepliesTrue,
                fmt::format("stranded: a worker still waits for {}, which got {} jobs", key_,
                            pushed_.size()));
    return false;
  }

  TagClient& ConnectedToOwner() {
    // The first attempt learns the owner, and the second connects to it.
    for (int i = 0; i < 2; ++i) direct_.Try(tag_, {{"LLEN", key_}});
    return direct_;
  }

  // Pushes the first job so that it is on its way when the step begins. It goes to the owner, since the step may stop an endpoint.
  void PushAtStep(Instant step) {
    TagClient& tag_client = ConnectedToOwner();
    const Duration latency = site_.world().fabric().options().link.latency;
    site_.Sleep(step - site_.Now() +
                Duration::Nanos(site_.prng().Between(-2 * latency.ns, kStepLasts.ns)));
    NotePush(tag_client.Try(tag_, {{"RPUSH", key_, "0"}}), 0);
  }

  void NotePush(const Answer& answer, uint64_t job) {
    if (answer.ok()) pushed_.push_back(std::to_string(job));
    all_known_ &= FateOf(answer) != ListRecorder::Fate::kUnknown;
  }

  // Tells whether nothing has happened but an orderly stop of the worker's endpoint, which then passes on what it has popped.
  bool OnlyEndpointStopped() const {
    bool stopped = false;
    for (const Disruption& one : stage_.disruptions) {
      if (one.ended < began_ - stage_.recovery) continue;
      if (one.node != node_ || !one.Has(cost::kStop) || one.Has(cost::kDeath)) return false;
      stopped |= one.began >= began_;
    }
    return stopped;
  }

  void Produce(bool after_healing) {
    const auto wait_until = [this](Instant until) {
      while (!returned_ && site_.Now() < until) site_.Sleep(kQueueLook);
    };
    const std::optional<Duration> step = stage_.NextStepWithin(Duration::Millis(kWorkerWaitMsMax));
    const bool aims = step && !after_healing && !site_.prng().OneIn(4);
    if (aims) {
      PushAtStep(site_.Now() + *step);
      wait_until(site_.Now() + kPushAgainAfter);
    } else {
      site_.Sleep(Duration::Millis(stage_.calm ? 5 : site_.prng().Between(0, kWorkerWaitMsMax)));
    }
    while (after_healing && !stage_.ended && !returned_) site_.Sleep(kQueueLook * 5);
    if (!aims) window_ = LossWindow(stage_, tag_);
    for (uint64_t job = aims ? 1 : 0; !returned_; ++job) {
      if (job == 0 || AskUndisturbed(stage_, producer_, {{"LLEN", key_}}).text() == "0") {
        NotePush(AskUndisturbed(stage_, producer_, {{"RPUSH", key_, std::to_string(job)}}), job);
      }
      wait_until(site_.Now() + kPushAgainAfter);
    }
  }

  // A pop whose outcome is unknown may have taken one job.
  void CheckList(const Answer& taken) {
    const Commands read = {{"LRANGE", key_, "0", "-1"}, {"DEL", key_}};
    const Answer left =
        OnlyEndpointStopped() ? ConnectedToOwner().Try(tag_, read) : producer_.Ask(read);
    if (!left.answered() || left.replies[0].IsError()) return;
    if (!all_known_ || window_.MayHaveLostWrites()) return;
    std::vector<std::string> jobs;
    if (taken.ok()) jobs.push_back(FlatText(taken.replies[0]));
    for (const Reply& job : left.replies[0].elements) jobs.push_back(job.text);
    std::vector<std::string> expected = pushed_;
    if (taken.ok() && !expected.empty()) expected[0] = fmt::format("{} {}", key_, expected[0]);
    const bool may_have_popped = FateOf(taken) == ListRecorder::Fate::kUnknown &&
                                 (taken.answered() || !OnlyEndpointStopped());
    if (may_have_popped && jobs.size() < expected.size()) {
      expected.erase(expected.begin());
    }
    site_.Judge(CheckId::kRepliesTrue,
                jobs == expected
                    ? ""
                    : fmt::format("queue: {} got the jobs [{}]; a worker at node{} got \"{}\", and "
                                  "[{}] are left",
                                  key_, fmt::join(pushed_, " "), taken.node,
                                  taken.answered() ? FlatText(taken.replies[0]) : "",
                                  FlatText(left.replies[0])));
  }

  Stage& stage_;
  Site& site_;
  const size_t tag_;
  const std::string key_;
  LossWindow window_;  // begins before the first push
  const Instant began_ = site_.Now();
  const size_t node_;    // of the worker's endpoint
  const uint32_t life_;  // of that node
  PortClient worker_;
  PortClient producer_;
  TagClient direct_{site_, kPatientTimeout};
  std::vector<std::string> pushed_;  // acknowledged
  bool all_known_ = true;            // each push was acknowledged or refused
  bool returned_ = false;
  Instant healed_at_ = Instant::Never();
};

std::vector<size_t> EndpointsThatStop(const Site& site, const Door& door) {
  std::vector<size_t> nodes;
  for (const std::string& line : site.scenario().drill.steps) {
    const ScriptStep step = ParseStep(line).value();
    const size_t node = step.node % site.nodes();
    if (step.act == Act::kTerm && std::ranges::count(door.nodes, node) > 0) nodes.push_back(node);
  }
  return nodes;
}

void KeepWaitingForJobs(Stage& stage, const Door& door, size_t tag, bool until_healed) {
  Site& site = stage.site;
  uint64_t rounds = 0;
  const std::vector<size_t> stopping = EndpointsThatStop(site, door);
  const auto round = [&] {
    const bool aims = !stopping.empty() && !stage.calm && !site.prng().OneIn(4);
    std::vector<size_t> nodes = aims ? stopping : door.nodes;
    const auto is_absent = [&](size_t node) { return !site.is_present(node); };
    if (stage.calm && !std::ranges::all_of(nodes, is_absent)) std::erase_if(nodes, is_absent);
    const size_t node = nodes[site.prng().Below(nodes.size())];
    const std::string name = fmt::format("queue{}:{}", until_healed ? "-long" : "", rounds++);
    return QueueRound(stage, door, node, tag, name).Run(until_healed);
  };
  while (until_healed ? !stage.ended && !stage.CannotHeal() : !stage.calm) round();
  if (until_healed || !AwaitHealing(stage)) return;
  site.Await(CheckId::kOptionsHold, kRecoveredWithin, round);
}

// Two clients raise counters by WATCH: no two transactions may succeed from one value.
void KeepCounting(Stage& stage, const Door& door) {
  Site& site = stage.site;
  std::map<std::string, LossWindow> raised;  // by key and value; since before the value was read
  const auto raise = [&](PortClient& client) -> std::string {
    const size_t tag = site.prng().Below(2);
    const std::string key = stage.tags[tag] + "counter";
    LossWindow window(stage, tag);
    const Answer read = AskUndisturbed(stage, client, {{"WATCH", key}, {"GET", key}});
    const std::string next = std::to_string(ParseUint64(read.text()).value_or(0) + 1);
    site.Sleep(Duration::Millis(site.prng().Between(1, 3 * kSessionPause.millis())));
    const bool watches = read.ok() && read.error().empty();
    const Answer done =
        watches ? AskUndisturbed(stage, client, {{"MULTI"}, {"SET", key, next}, {"EXEC"}}) : read;
    if (!watches || !done.ok()) client.Close();
    if (!watches || FateOf(done) != ListRecorder::Fate::kAcknowledged ||
        done.replies.back().IsNull()) {
      return fmt::format("unserved: node{} runs no transaction after WATCH", done.node);
    }
    window.EndWrites();
    const auto [earlier, is_first] = raised.try_emplace(key + next, window);
    const bool is_twice = !is_first && !earlier->second.MayHaveLostWrites();
    earlier->second = window;
    site.Judge(CheckId::kRepliesTrue,
               is_twice ? fmt::format("watch: {} was raised to {} twice", key, next) : "");
    return "";
  };
  site.Together(2, [&](size_t) {
    for (PortClient client(site, door, kPatientTimeout); !stage.calm;) raise(client);
  });
  if (!AwaitHealing(stage)) return;
  PortClient client(site, door, kPatientTimeout);
  site.Await(CheckId::kOptionsHold, kRecoveredWithin, [&] { return raise(client); });
}

// Another client changes the watched key before or after a while. Whatever happens meanwhile, the transaction must not run.
void WatchAcrossFaults(Stage& stage, const Door& door, bool until_healed) {
  Site& site = stage.site;
  const size_t tag = site.prng().Below(kScriptTags);
  const std::string key = stage.tags[tag] + "watched";
  const LossWindow window(stage, tag);
  PortClient client(site, door, kPatientTimeout);
  if (!AskUndisturbed(stage, client, {{"WATCH", key}}).ok()) return;
  const Commands change = {{"INCR", key}};
  const bool changes_first = site.prng().OneIn(2);
  if (changes_first && !PortClient(site, door, kPatientTimeout).Ask(change).ok()) return;
  for (int64_t left = site.prng().Between(1, 8); until_healed ? !stage.ended : left > 0; --left) {
    site.Sleep(kPushAgainAfter / 2);
    if (!client.Ask({{"PING"}}).answered()) return;
  }
  if (!changes_first && !PortClient(site, door, kPatientTimeout).Ask(change).ok()) return;
  const Answer done = client.Ask({{"MULTI"}, {"SET", key + ":copy", "x"}, {"EXEC"}});
  if (!done.ok() || window.MayHaveHadTwoWriters()) return;
  site.Judge(CheckId::kRepliesTrue,
             done.replies.back().IsNull()
                 ? ""
                 : fmt::format("watch: node{} runs a transaction, although {} has changed",
                               done.node, key));
}

}  // namespace

void WatchSessions(Stage& stage) {
  Site& site = stage.site;
  const Door door = EndpointDoor(site);
  if (door.nodes.empty()) return;
  site.Together(2 * kScriptTags + 3, [&](size_t i) {
    if (i < 2 * kScriptTags) {
      return KeepWaitingForJobs(stage, door, i % kScriptTags, i >= kScriptTags);
    }
    if (i == 2 * kScriptTags) return KeepCounting(stage, door);
    for (; !stage.calm; site.Sleep(kSessionPause)) WatchAcrossFaults(stage, door, i % 2 == 0);
  });
}

}  // namespace norn::scenarios::workloads
