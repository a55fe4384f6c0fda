// A client sends the same requests to an endpoint and to a single server, and the replies must be equal. A request that the endpoint
// refuses is not sent to the single server, so it must have had no effect.
//
// The two may differ once the outcome of a write is unknown, or the cluster was allowed to lose one. The client then begins a new
// generation of keys, in a database of its own while `cluster-databases` has one left. After healing, the keys of each
// earlier generation must still have their values, unless their last use may have been lost.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/key_slot.h"
#include "engine/base/number.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"
#include "scenarios/testbed/workloads/reference/loss_window.h"
#include "scenarios/testbed/workloads/reference/reference_server.h"
#include "scenarios/testbed/workloads/reference/reply_comparison.h"
#include "scenarios/testbed/workloads/reference/request_draw.h"

namespace norn::scenarios::workloads {
namespace {

// Commands of other clients name the databases 0 and 1.
constexpr uint64_t kFirstOwnDatabase = 2;
constexpr Duration kComparePause = Duration::Millis(40);
constexpr int kRoundsAfterHealing = 6;
constexpr int kComparedScanCallsMax = 5000;
constexpr size_t kShownReplyBytes = 300;

// A key that a generation has left behind, with its state on the single server.
struct RetiredDigest {
  std::string key;
  uint64_t digest = 0;
  LossWindow last_use;
};

// The keys that a generation has left behind. An endpoint reads the plain strings, and the simulator reads the others in the nodes.
struct RetiredKeys {
  Commands greeting;
  int64_t database = 0;
  Words read = {"MGET"};
  std::vector<Reply> values = {};
  std::vector<LossWindow> last_uses = {};
  std::vector<RetiredDigest> digests = {};
};

void CheckRetiredDigests(Site& site, const RetiredKeys& keys) {
  for (const auto& [key, digest, last_use] : keys.digests) {
    for (const size_t node : site.PresentNodes()) {
      const NodeView* const view = site.host(node).view();
      const cluster::ClusterNode* const owner =
          view == nullptr ? nullptr : view->OwnerOf(KeySlot(key));
      if (owner == nullptr || owner->id != view->self().id) continue;
      // The engine of an earlier release does not show its data.
      const std::optional<KeyState> state = site.host(node).Peek(keys.database, key);
      if (!state) continue;
      site.Judge(CheckId::kRepliesTrue,
                 state->digest == digest || last_use.MayHaveLostWrites()
                     ? ""
                     : fmt::format("lost: {} has the digest {:x} at node{}, and {:x} on one server",
                                   key, state->digest, node, digest));
    }
  }
}

void CheckRetiredStrings(Site& site, const Door& door, const RetiredKeys& keys) {
  if (keys.values.empty()) return;
  PortClient client(site, door.With(keys.greeting), kPatientTimeout);
  Answer answer;
  site.Await(CheckId::kOptionsHold, kRecoveredWithin, [&] {
    answer = client.Ask({keys.read});
    const bool is_whole = answer.ok() && answer.replies[0].elements.size() == keys.values.size();
    return is_whole ? "" : "unserved: MGET gets " + answer.text();
  });
  for (size_t i = 0; i < keys.values.size(); ++i) {
    const std::string got = ComparableText(answer.replies[0].elements[i], false);
    const std::string expected = ComparableText(keys.values[i], false);
    site.Judge(CheckId::kRepliesTrue,
               got == expected || keys.last_uses[i].MayHaveLostWrites()
                   ? ""
                   : fmt::format("lost: {} is [{}] in the cluster, and [{}] on one server",
                                 keys.read[i + 1], got.substr(0, kShownReplyBytes),
                                 expected.substr(0, kShownReplyBytes)));
  }
}

class ReplyGeneration {
 public:
  ReplyGeneration(Stage& stage, ReferenceServer& reference, const Door& door, uint64_t number)
      : stage_(stage),
        site_(stage.site),
        reference_(reference),
        database_(DatabaseOf(number)),
        greeting_({{"SELECT", std::to_string(database_)},
                   {"HELLO", site_.Pick<std::string>({"2", "3"})}}),
        client_(site_, door.With(greeting_), kPatientTimeout),
        drawer_(stage, fmt::format("compared{}:", number), database_ != 0),
        window_(stage) {
    reference_.Ask({{"FLUSHALL"}});
    reference_.Ask(greeting_);
    reference_.SetLibrary(client_.profile().library());
  }

  // False: the generation has ended.
  bool Round() {
    if (site_.prng().OneIn(20)) client_.Close();
    const uint64_t kind = site_.prng().Below(12);
    if (kind > 4) ComparePipeline();
    if (kind == 0) CompareScan();
    if (kind == 1) CheckWait();
    if (kind == 2) CompareWatch();
    if (kind == 3 && database_ != 0) CompareRandomKey();
    if (kind == 4 && database_ != 0) CompareKeyspaceInfo();
    const bool goes_on = in_step_ && !window_.MayHaveLostWrites();
    // The last round may have changed a key in only one of the two.
    for (auto& [key, window] : std::exchange(used_in_round_, {})) {
      window.EndWrites();
      last_uses_.erase(key);
      if (goes_on) last_uses_.emplace(key, window);
    }
    return goes_on;
  }

  RetiredKeys Retire() {
    RetiredKeys keys{.greeting = greeting_, .database = static_cast<int64_t>(database_)};
    for (const auto& [key, window] : last_uses_) {
      if (IsStringKey(key)) {
        keys.read.push_back(key);
        keys.last_uses.push_back(window);
      } else {
        keys.digests.push_back(
            {key, reference_.host().Peek(keys.database, key).value().digest, window});
      }
    }
    if (!keys.last_uses.empty()) keys.values = reference_.AskOne(keys.read).elements;
    return keys;
  }

  void Disconnect() { client_.Close(); }

  // The latest refusal, or "".
  std::string TakeRefusal() { return std::exchange(refusal_, ""); }

 private:
  uint64_t DatabaseOf(uint64_t number) const {
    const uint64_t databases = ParseUint64(site_.Option("cluster-databases", "1")).value_or(1);
    constexpr uint64_t kDatabasesOfReference = 16;
    const uint64_t own = kFirstOwnDatabase + number;
    const bool others_keep_keys = HasWatcher(site_, "keyspace") || site_.scenario().clients.varied;
    const uint64_t reserved = others_keep_keys ? kKeptDatabases : 0;
    return own + reserved < std::min(databases, kDatabasesOfReference) ? own : 0;
  }

  bool IsStringKey(const std::string& key) const {
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      if (key.starts_with(drawer_.StringKeyPrefix(tag))) return true;
    }
    return false;
  }

  void NoteUses(const Words& command) {
    if (command[0] == "FLUSHDB") last_uses_.clear();
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      const std::string prefix = drawer_.KeyPrefix(tag);
      for (const std::string& argument : command) {
        if (argument.starts_with(prefix)) used_in_round_.try_emplace(argument, stage_, tag);
      }
    }
  }

  Answer Ask(const Commands& commands) {
    for (const Words& command : commands) NoteUses(command);
    met_open_slot_ = !stage_.open_moves.empty();
    Answer answer = client_.Ask(commands);
    node_ = answer.node;
    if (!answer.answered()) NoteRefusal(commands[0], "no reply");
    in_step_ &= answer.answered() || !answer.sent;
    return answer;
  }

  // Returns the reply to a command that writes nothing, unless it was refused.
  std::optional<Reply> Read(const Words& command) {
    Answer answer = Ask({command});
    if (!answer.answered()) return std::nullopt;
    if (OutcomeOfRequest(answer.replies) == RequestOutcome::kAnswered) return answer.replies[0];
    NoteRefusal(command, answer.text());
    return std::nullopt;
  }

  // While a slot moves key by key, a command with keys on both nodes may wait for longer than endpoint-timeout.
  void NoteRefusal(const Words& command, std::string_view reply) {
    refusal_ = fmt::format("{} through node{} got {}", Shown(command), node_, reply);
    if (!stage_.only_planned || met_open_slot_ || !stage_.open_moves.empty()) return;
    site_.Judge(CheckId::kOptionsHold, "disturbed: without any fault, " + refusal_);
  }

  void Expect(const Words& command, const std::string& got, const std::string& expected) {
    if (!in_step_ || window_.MayHaveLostWrites()) return;
    site_.Judge(CheckId::kRepliesTrue,
                got == expected
                    ? ""
                    : fmt::format("differs: node{} replies [{}] to {}, and one server [{}]", node_,
                                  got.substr(0, kShownReplyBytes), Shown(command),
                                  expected.substr(0, kShownReplyBytes)));
  }

  void Compare(const DrawnRequest& request, std::span<const Reply> replies) {
    const RequestOutcome outcome = OutcomeOfRequest(replies);
    in_step_ &= outcome != RequestOutcome::kUnknown;
    if (outcome != RequestOutcome::kAnswered) {
      return NoteRefusal(request.commands[0], FlatText(replies.back()));
    }
    const std::vector<Reply> expected = reference_.Ask(request.commands);
    for (size_t i = 0; i < expected.size(); ++i) {
      Words shown = request.commands[i];
      for (size_t queued = 1; shown[0] == "EXEC" && queued < i; ++queued) {
        shown.push_back("/ " + Shown(request.commands[queued]));
      }
      Expect(shown, ComparableText(replies[i], request.unordered),
             ComparableText(expected[i], request.unordered));
    }
  }

  void ComparePipeline() {
    std::vector<DrawnRequest> requests(static_cast<size_t>(site_.prng().Between(1, 6)));
    Commands commands;
    for (DrawnRequest& request : requests) {
      request = drawer_.Next();
      commands.insert(commands.end(), request.commands.begin(), request.commands.end());
    }
    const Answer answer = Ask(commands);
    if (!answer.answered()) return;
    std::span<const Reply> replies = answer.replies;
    for (const DrawnRequest& request : requests) {
      Compare(request, replies.first(request.commands.size()));
      replies = replies.subspan(request.commands.size());
    }
  }

  // The client's own write aborts the transaction. So may a move or a broken link, and then nothing of it has run.
  void CompareWatch() {
    const size_t tag = site_.prng().Below(kScriptTags);
    const std::string key = drawer_.Key(tag);
    const LossWindow since_watch(stage_, tag);
    if (!Read({"WATCH", key})) return client_.Close();
    reference_.AskOne({"WATCH", key});
    const DrawnRequest write{{{"APPEND", drawer_.Key(tag), "1"}}};
    const DrawnRequest transaction{{{"MULTI"}, {"APPEND", drawer_.Key(tag), "2"}, {"EXEC"}}};
    const Answer written = Ask(write.commands);
    if (written.answered()) Compare(write, written.replies);
    const Answer done = written.ok() ? Ask(transaction.commands) : Answer();
    const bool may_abort = !stage_.only_planned || since_watch.OwnersChanged();
    if (done.answered() && !(may_abort && done.replies.back().IsNull())) {
      Compare(transaction, done.replies);
    }
    reference_.AskOne({"UNWATCH"});
    if (!done.ok()) client_.Close();
  }

  // Keys may come twice, and the cursor may go from one endpoint to another.
  void CompareScan() {
    Words command = {
        "SCAN", "0", "MATCH", drawer_.pattern(), "COUNT", site_.Pick<std::string>({"20", "1000"})};
    if (site_.prng().OneIn(3)) command.insert(command.end(), {"TYPE", "string"});
    std::set<std::string> got;
    for (int calls = 0; calls == 0 || command[1] != "0"; ++calls) {
      const std::optional<Reply> reply = Read(command);
      if (!reply) return;
      if (reply->elements.size() != 2 || calls == kComparedScanCallsMax) {
        return Expect(command, FlatText(*reply), "a cursor that ends");
      }
      command[1] = reply->elements[0].text;
      for (const Reply& key : reply->elements[1].elements) got.insert(key.text);
      if (site_.prng().OneIn(8)) client_.Close();
    }
    std::set<std::string> expected;
    do {
      const Reply reply = reference_.AskOne(command);
      command[1] = reply.elements.at(0).text;
      for (const Reply& key : reply.elements.at(1).elements) expected.insert(key.text);
    } while (command[1] != "0");
    Expect(command, fmt::format("{}", fmt::join(got, " ")),
           fmt::format("{}", fmt::join(expected, " ")));
  }

  void CompareRandomKey() {
    const Words command = {"RANDOMKEY"};
    const std::optional<Reply> reply = Read(command);
    if (!reply) return;
    const bool exists = !reply->IsNull() && reference_.AskOne({"EXISTS", reply->text}).text == "1";
    Expect(command, exists ? "a key" : ComparableText(*reply, false),
           reference_.AskOne(command).IsNull() ? "_" : "a key");
  }

  void CompareKeyspaceInfo() {
    const Words command = {"INFO", "keyspace"};
    const std::optional<Reply> reply = Read(command);
    const auto counts = [this](const Reply& info) {
      const std::string line = InfoField(info.text, fmt::format("db{}", database_));
      return line.substr(0, line.find(",avg_ttl"));
    };
    if (reply) Expect(command, counts(*reply), counts(reference_.AskOne(command)));
  }

  // One server has no replicas, so the count of WAIT is compared with the nodes that truly have each key.
  void CheckWait() {
    const LossWindow since_write(stage_);
    const uint64_t deaths = Deaths();
    DrawnRequest write{{{"MSET"}}};
    Words& words = write.commands[0];
    Commands sets;
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      if (tag > 0 && site_.prng().OneIn(3)) continue;
      sets.push_back({"SET", drawer_.Key(tag), std::to_string(site_.Now().ns)});
      words.insert(words.end(), sets.back().begin() + 1, sets.back().end());
    }
    const Commands& writes = drawer_.may_mset_across_slots() ? write.commands : sets;
    const Answer written = Ask(writes);
    for (size_t i = 0; written.answered() && i < writes.size(); ++i) {
      Compare({{writes[i]}}, std::span(written.replies).subspan(i, 1));
    }
    const auto replicas = static_cast<int64_t>(site_.settings().layout.replicas);
    const int timeout_ms = site_.Pick({1, 20});
    const Words wait = Args("WAIT {} {}", site_.prng().Between(0, 2), timeout_ms);
    const std::optional<Reply> reply = written.ok() ? Read(wait) : std::nullopt;
    if (!reply || since_write.OwnersChanged() || Deaths() != deaths) return;
    if (!in_step_ || window_.MayHaveLostWrites()) return;
    if (stage_.allowances.ForAnyShard(cost::kCopy | cost::kMending, site_.Now()))
      return;  // a replica may have been emptied
    const int64_t counted = ParseInt64(reply->text).value_or(replicas + 1);
    for (size_t at = 1; at < words.size(); at += 2) {
      const std::vector<size_t> nodes = NodesThatHave(words[at]);
      site_.Judge(
          CheckId::kRepliesTrue,
          counted < std::ssize(nodes)
              ? ""
              : fmt::format("wait: node{} counts {} replicas, and only the nodes {} have {}", node_,
                            counted, fmt::join(nodes, ", "), words[at]));
    }
  }

  uint64_t Deaths() const {
    uint64_t deaths = 0;
    for (size_t node = 0; node < site_.nodes(); ++node) deaths += site_.host(node).deaths();
    return deaths;
  }

  std::vector<size_t> NodesThatHave(const std::string& key) const {
    const auto database = static_cast<int64_t>(database_);
    const std::optional<KeyState> written = reference_.host().Peek(database, key);
    std::vector<size_t> nodes;
    for (size_t node = 0; node < site_.nodes(); ++node) {
      const ServerHost& host = site_.host(node);
      // The engine of an earlier release does not show its data, nor does a node that replicates before its start has ended.
      const bool runs = host.node()->state() != sim::NodeState::kDown;
      if (runs && host.Peek(database, key).value_or(*written) == written) {
        nodes.push_back(node);
      }
    }
    return nodes;
  }

  Stage& stage_;
  Site& site_;
  ReferenceServer& reference_;
  const uint64_t database_;  // 0: shared with other clients
  const Commands greeting_;
  PortClient client_;
  RequestDrawer drawer_;
  const LossWindow window_;
  std::map<std::string, LossWindow> used_in_round_;  // by key
  std::map<std::string, LossWindow> last_uses_;      // by key, in earlier rounds
  bool in_step_ = true;                              // both have run the same writes
  bool met_open_slot_ = false;
  size_t node_ = 0;  // of the latest request
  std::string refusal_;
};

}  // namespace

void WatchReplies(Stage& stage) {
  Site& site = stage.site;
  const Door door = EndpointDoor(site);
  if (door.nodes.empty() || site.settings().tls) return;
  ReferenceServer reference(site);
  std::optional<ReplyGeneration> generation;
  std::vector<RetiredKeys> retired;
  // Returns why the round was not compared in full, or "".
  const auto round = [&]() -> std::string {
    if (!generation && LossWindow(stage).MayHaveLostWrites()) return "a slot has no single owner";
    if (!generation) generation.emplace(stage, reference, door, retired.size());
    const bool goes_on = generation->Round();
    std::string refusal = generation->TakeRefusal();
    if (goes_on) return refusal;
    retired.push_back(generation->Retire());
    generation.reset();
    return refusal;
  };
  for (; !stage.calm; site.Sleep(kComparePause)) round();
  // The endpoint would close a connection that is idle for so long.
  if (generation && site.Option("timeout", "0") != "0") generation->Disconnect();
  if (!AwaitHealing(stage)) return;
  for (int rounds = 0; rounds < kRoundsAfterHealing; ++rounds) {
    site.Await(CheckId::kOptionsHold, kRecoveredWithin, [&] {
      const std::string why = round();
      return why.empty() ? why : "unserved: " + why;
    });
  }
  for (const RetiredKeys& keys : retired) {
    CheckRetiredStrings(site, door, keys);
    CheckRetiredDigests(site, keys);
  }
}

}  // namespace norn::scenarios::workloads
