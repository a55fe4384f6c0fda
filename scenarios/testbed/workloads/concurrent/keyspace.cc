// The workload `keyspace`: one client overwrites and deletes keys of every tag in several databases, and confirms with WAIT and WAITAOF.
//
// It is the only writer of its keys, so a read must show the last acknowledged write, unless the checker of writes has a reason why that
// one may be lost, and so on backwards. After a write without a reply it goes on with a new key, and the old one may show either value.

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <algorithm>
#include <bit>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>
#include "engine/base/number.h"
#include "scenarios/testbed/workloads/concurrent/drawn_keys.h"
#include "scenarios/testbed/workloads/concurrent/list_writes.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kKeyspaceTimeout = Duration::Millis(600);
constexpr int kKeyspaceRedirectsMax = 3;
constexpr std::string_view kRegisterInfix = "register:";

std::string RegisterValue(WriteId id) { return fmt::format("<value {}>", id); }

class KeyspaceClient {
 public:
  explicit KeyspaceClient(Stage& stage)
      : stage_(stage),
        site_(stage.site),
        history_(stage.record.history),
        caller_(site_, kKeyspaceTimeout) {}

  void Work() {
    std::vector<KeyNumber> keys;
    for (size_t i = 0; i < 2 * kScriptTags; ++i)
      keys.push_back(AddKey(i % kScriptTags, DrawKeptDatabase(site_)));
    for (; !stage_.calm; site_.Sleep(Duration::Millis(site_.prng().Between(1, 30)))) {
      const size_t index = site_.prng().Below(keys.size());
      KeyNumber& key = keys[index];
      if (site_.prng().OneIn(8)) {
        AppendAndWait(index % kScriptTags);
      } else if (Read(key) && Write(key) == ListRecorder::Fate::kUnknown) {
        key = AddKey(index % kScriptTags, history_.keys[key].database);
      }
    }
  }

  // Returns whether a primary has answered. Only a primary runs GETEX.
  bool Read(KeyNumber key) {
    const Instant asked = site_.Now();
    const Answer answer = Ask(key, {{"GETEX", history_.keys[key].name}});
    if (!answer.ok()) return false;
    const ListRead read{.key = key,
                        .node = static_cast<NodeNumber>(answer.node),
                        .invoke_ns = asked.ns,
                        .complete_ns = site_.Now().ns};
    site_.Judge(CheckId::kKeyspaceModel, WhatIsWrong(read, answer.text()));
    return true;
  }

 private:
  KeyNumber AddKey(size_t tag, int64_t database) {
    const KeyNumber key = stage_.record.AddKey(
        fmt::format("{}{}{}", stage_.tags[tag], kRegisterInfix, history_.keys.size()), false);
    history_.keys[key].database = database;
    return key;
  }

  // Follows redirects. The commands run at most once.
  Answer Ask(KeyNumber key, const Commands& commands) {
    size_t& owner = owners_[history_.keys[key].slot];
    std::optional<size_t> importer;
    Answer answer;
    for (int redirects = 0; redirects <= kKeyspaceRedirectsMax; ++redirects) {
      Commands all = {{"SELECT", std::to_string(history_.keys[key].database)}};
      if (importer) all.push_back({"ASKING"});
      all.insert(all.end(), commands.begin(), commands.end());
      answer = caller_.Ask(importer.value_or(owner), all);
      const std::optional<Redirect> redirect = Redirect::Parse(answer.error());
      if (!redirect || answer.ok()) break;
      importer = NodeAtAddress(site_, redirect->address);
      if (ErrorCode(answer.error()) == "MOVED")
        owner = std::exchange(importer, std::nullopt).value_or(owner);
    }
    if (!answer.ok()) owner = site_.DrawNode();
    return answer;
  }

  std::string WhatIsWrong(const ListRead& read, const std::string& shown) {
    const ListKey& key = history_.keys[read.key];
    const auto wrong = [&](std::string_view kind, const std::string& why) {
      return fmt::format("{}: node{} has {:?} for {} in database {}, {}", kind, read.node, shown,
                         key.name, key.database, why);
    };
    bool may_show_moved_copy = false;
    for (auto id = static_cast<WriteId>(history_.writes.size()); id > 0; --id) {
      const auto& write = history_.Write(id);
      if (write.key != read.key || write.outcome == Outcome::kRefused) continue;
      if (shown == (write.deletes ? "" : RegisterValue(id))) return "";
      may_show_moved_copy |= write.deletes && write.outcome == Outcome::kUnknown &&
                             write.node != read.node && WasForced(write.node);
      if (may_show_moved_copy) continue;
      if (write.outcome == Outcome::kUnknown || !stage_.writes.WhyMissing(id, read).empty())
        continue;
      return wrong(write.deletes ? "undeleted" : "lost",
                   fmt::format("but node{} confirmed write {} at {:.6f} s", write.node, id,
                               Duration::Nanos(write.complete_ns).seconds()));
    }
    // Every write may be missing, so a flipped bit may also have changed one.
    if (shown.empty() || stage_.writes.MayBeCorrupt(read.key)) return "";
    return wrong("invented", "which no write of it has set");
  }

  ListRecorder::Fate Write(KeyNumber key) {
    const std::string name = history_.keys[key].name;
    const auto id = static_cast<WriteId>(stage_.lists.Begin(key, site_.Now()));
    const std::string value = RegisterValue(id);
    const bool deletes = history_.Write(id).deletes = site_.prng().OneIn(3);
    const Words command =
        deletes ? site_.Pick<Words>(
                      {{"DEL", name}, {"UNLINK", name}, {"GETDEL", name}, {"PEXPIREAT", name, "1"}})
                : site_.Pick<Words>(
                      {{"SET", name, value},
                       {"MSET", name, value},
                       {"GETSET", name, value},
                       {"EVAL", "return redis.call('SET', KEYS[1], ARGV[1])", "1", name, value}});
    const std::string streams = Streams();
    const Answer answer =
        Ask(key, site_.prng().OneIn(5) ? Commands{{"MULTI"}, {"DEL", name}, command, {"EXEC"}}
                                       : Commands{command});
    const bool leaves_copy =
        deletes && answer.ok() && WasForcedWithoutOpenSlot(answer.node, history_.keys[key].slot);
    const ListRecorder::Fate fate = leaves_copy ? ListRecorder::Fate::kUnknown : FateOf(answer);
    // A transaction is not rolled back: if its script is refused for memory, only its DEL has run.
    if (answer.ok() && answer.replies.back().elements.size() == 2) {
      const std::vector<Reply>& results = answer.replies.back().elements;
      if (!results[0].IsError() && ErrorCode(results[1].text) == "OOM")
        history_.Write(id).deletes = true;
    }
    stage_.lists.End(id, fate, answer.node, site_.Now());
    if (fate == ListRecorder::Fate::kAcknowledged && !deletes && site_.prng().OneIn(3))
      Confirm(id, streams);
    return fate;
  }

  bool WasForced(size_t node) const {
    return stage_.HappenedAt(node, cost::kNoWait | cost::kOverrules, Instant{0});
  }

  // A forced failover can lose the SETSLOT like any other write. The node then cannot delete a key that has moved (net/migration/slot_moves.md).
  bool WasForcedWithoutOpenSlot(size_t node, SlotId slot) const {
    const NodeView* const view = site_.host(node).view();
    if (view == nullptr || view->migrating().contains(slot) || view->importing().contains(slot) ||
        !WasForced(node))
      return false;
    for (size_t other = 0; other < site_.nodes(); ++other) {
      const NodeView* const theirs = site_.host(other).view();
      if (theirs != nullptr && theirs->importing().contains(slot)) return true;
    }
    return false;
  }

  // Differs after a node has restarted, or has changed its primary.
  std::string Streams() const {
    std::string text;
    for (size_t node = 0; node < site_.nodes(); ++node) {
      const ServerHost& host = site_.host(node);
      text += fmt::format(
          "{} {} ", host.deaths(),
          host.serving() ? host.server()->stream_state().value_or(StreamState()).id : "-");
    }
    return text;
  }

  bool HasSynced(size_t node, const std::string& value) const {
    const sim::SimDisk& disk = site_.host(node).disk();
    return std::ranges::any_of(disk.FilesIn("appendonlydir"), [&](const std::string& path) {
      return disk.SyncedContents(path).find(value) != std::string::npos;
    });
  }

  // As many nodes have the value as the reply says.
  void Confirm(WriteId id, const std::string& streams) {
    const auto write = history_.Write(id);
    const ListKey key = history_.keys[write.key];
    const bool of_logs = site_.Option("appendonly", "no") == "yes" && site_.prng().OneIn(2);
    const std::string command = fmt::format("{} {} {}", of_logs ? "WAITAOF 1" : "WAIT",
                                            site_.prng().Between(0, 2), site_.Pick({1, 20, 100}));
    const Answer answer = caller_.Ask(write.node, command);
    const std::optional<KeyState> state = site_.host(write.node).Peek(key.database, key.name);
    if (!answer.ok() || !state || state->digest == 0 || streams != Streams()) return;
    if (stage_.allowances.ForSlot(cost::kFiles | cost::kRuin | cost::kCopy, key.slot, site_.Now()))
      return;
    int64_t holders = 0;
    for (size_t node = 0; node < site_.nodes(); ++node) {
      if (node == write.node || site_.host(node).server() == nullptr) continue;
      // A node that is still starting may replicate already, and does not show its keys.
      const bool holds =
          of_logs ? HasSynced(node, RegisterValue(id))
                  : site_.host(node).Peek(key.database, key.name).value_or(*state) == *state;
      holders += holds ? 1 : 0;
    }
    const Words counts = SplitArgs(FlatText(answer.replies[0]));
    const bool unsynced =
        of_logs && counts.front() == "1" && !HasSynced(write.node, RegisterValue(id));
    site_.Judge(
        CheckId::kKeyspaceModel,
        !unsynced && ParseInt64(counts.back()) <= holders
            ? ""
            : fmt::format("unconfirmed: node{} replies {} to {}, but {} replicas have write {}{}",
                          write.node, fmt::join(counts, " "), command, holders, id,
                          unsynced ? ", and its own log has not synced it" : ""));
  }

  // Gives waited_survives a write to check.
  void AppendAndWait(size_t tag) {
    const auto id = static_cast<WriteId>(stage_.lists.Begin(tag, site_.Now()));
    const Answer answer =
        Ask(static_cast<KeyNumber>(tag), {{"RPUSH", stage_.ListOf(tag), std::to_string(id)}});
    stage_.lists.End(id, FateOf(answer), answer.node, site_.Now(),
                     ParseUint64(answer.text()).value_or(0));
    const uint64_t members = stage_.observer.MembersOf(SlotId{stage_.SlotOf(tag)});
    const int replicas = std::popcount(members) - 1;
    if (!answer.ok() || replicas < 1 || ((members >> answer.node) & 1) == 0) return;
    if (ParseInt64(caller_.Ask(answer.node, fmt::format("WAIT {} 100", replicas)).text()) !=
        replicas)
      return;
    history_.Write(id).holders = members;
    history_.Write(id).held_ns = site_.Now().ns;
  }

  Stage& stage_;
  Site& site_;
  ClusterHistory& history_;
  Caller caller_;
  std::map<SlotId, size_t> owners_;
};

}  // namespace

void RunKeyspaceClient(Stage& stage) { KeyspaceClient(stage).Work(); }

void CheckKeyspace(Stage& stage) {
  KeyspaceClient client(stage);
  for (KeyNumber key = 0; key < stage.record.history.keys.size(); ++key) {
    const std::string name = stage.record.history.keys[key].name;
    if (name.find(kRegisterInfix) == std::string::npos) continue;
    stage.site.Await(CheckId::kSlotsServed, kRecoveredWithin, [&] {
      return client.Read(key) ? "" : "unread: no primary answers for " + name;
    });
  }
}

}  // namespace norn::scenarios::workloads
