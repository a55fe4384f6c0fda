#pragma once
// Proposer: applies the change of one command, or of this node's files, at a time to all nodes.
//
//   1. promise  All nodes that are up give their promise (engine/shared_config/turn.h), and this node gets their records.
//   2. check    Each says whether the change would work there.
//   3. commit   This node merges the change, and sends it to them.
//
//   P1  The command gets its usual reply only if the change is applied on every node that is up, and on the disks of a majority of the
//       votes.
//   P2  After an error in the first two rounds nothing has changed. An error in the third is -UNCOMMITTED: the change keeps propagating,
//       unless every node that has it fails first.
//   P3  A node that is too old makes every change fail, except that of scripts: it gets the command itself.
//   P4  Loading a known script does not wait for other proxies, which run no script, once all nodes have confirmed this node's state.
//
// Runs on executor 0.

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "engine/fiber/wait_queue.h"
#include "net/services/shared_config/config_exchange.h"
#include "net/services/shared_config/draft.h"

namespace norn::net {

class Proposer {
 public:
  // The arguments must outlive this object.
  Proposer(Node& node, ConfigExchange& exchange, ConfigStore& store)
      : node_(node), exchange_(exchange), store_(store), queue_(node.env().executor()) {}

  // Returns the reply. Parks, for about twice ConfigExchange::patience at most.
  std::string Run(const SharedCommand& command);

  // Makes the changes of this node's files a record, unless the cluster has them by now. Parks like Run.
  absl::Status Publish(const shared_config::RecordKey& key);

  uint64_t failures() const { return failures_; }

 private:
  struct Attempt {
    bool is_about_scripts() const { return command != nullptr && command->is_about("script"); }

    const SharedCommand* command;  // null: a change of this node's files
    Instant deadline;
    uint64_t version = 0;
    std::set<std::string> libraries = {};
  };

  // Returns false at the deadline. Otherwise EndTurn must follow.
  bool AwaitTurn(Instant deadline);
  void EndTurn();
  std::string RunAlone(Attempt& attempt);
  // The errors of these say what the client is told, without its code. Aborted: another node holds the promises. Unavailable: a node
  // does not respond. ResourceExhausted: there is no majority. Others: a node refuses.
  absl::Status CollectPromises(Attempt& attempt);
  absl::Status TryPromises(Attempt& attempt);
  // Makes the change's delta, and has all nodes check it.
  absl::Status Check(const Attempt& attempt, const shared_config::Change& change,
                     shared_config::State* delta);
  // Fails if the promises have expired, or this node has been reset or has joined a cluster.
  absl::Status CheckPromises();
  absl::Status Commit(const Attempt& attempt, const shared_config::State& delta);
  absl::Status LoadAgain(const Attempt& attempt);
  absl::Status Judge(const Attempt& attempt, const ConfigExchange::Outcomes& outcomes);
  absl::Status NeedMajority(const ConfigExchange::Outcomes& outcomes);
  absl::Status TellOlderNodes(const Attempt& attempt, const ConfigExchange::Outcomes& outcomes);
  void GiveUp(uint64_t version);
  std::string Unchanged(const absl::Status& why);
  Instant Now() { return node_.env().clock().Now(); }

  Node& node_;
  ConfigExchange& exchange_;
  ConfigStore& store_;
  bool running_ = false;
  WaitQueue queue_;
  uint64_t failures_ = 0;
  std::optional<uint64_t> confirmed_digest_;  // of the last state that all nodes that were up had
};

}  // namespace norn::net
