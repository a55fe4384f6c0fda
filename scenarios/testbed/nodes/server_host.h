#pragma once
// One machine with a server on it: starts it, lets it die, and remembers what its disk did to it, because that decides
// what may be asked of the next life.

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "scenarios/testbed/nodes/server.h"
#include "sim/world.h"

namespace norn::scenarios {

class DataDelays;

class ServerHost {
 public:
  ServerHost(sim::World& world, sim::Node* node, const ServerFactory& factory,
             ServerOptions options);
  ~ServerHost();

  sim::Node* node() const { return node_; }
  // Null while the node is down. It may still be starting.
  Server* server() const { return server_.get(); }
  sim::SimDisk& disk() const { return node_->sim_disk(); }
  DataDelays& delays() const { return *delays_; }
  const ServerFactory& factory() const { return factory_; }
  const ServerOptions& options() const { return options_; }

  // An option of the next life; it replaces an earlier one of that name. Value "": no such option.
  void SetOption(const std::string& name, const std::string& value);
  // "": it is not set.
  std::string Option(std::string_view name) const;
  // Returns cluster-config-file. Start makes its directory.
  std::string NodesFilePath() const;

  // Done once, by the next life before anything else.
  void PrepareWith(std::function<void(env::Env&)> prepare) { prepare_ = std::move(prepare); }
  // That is under way, or still to come.
  bool prepares() const { return prepare_ != nullptr || preparing_; }

  // A new life on what the disk kept. Requires: the node is down.
  void Start();
  void Crash(const sim::CrashOptions& options);
  // SIGTERM. `done(true)`: the process has ended, and is buried; `done(false)`: it refused to, or was killed before. Requires:
  // serving().
  void Stop(std::function<void(bool ended)> done);
  // A client is about to send SHUTDOWN, so an end with exit code 0 is no failure; or that was refused.
  void ExpectEnd(bool expected) { told_ = expected ? Told::kToEnd : Told::kNothing; }
  bool is_told_to_end() const { return told_ == Told::kToEnd; }
  // Removes what is left of a process that has ended or could not start.
  void Bury();

  // Start of this life returned Ok, and it has not ended.
  bool serving() const;
  // Of a node that serves, in a cluster; else null.
  const NodeView* view() const { return serving() ? server_->view() : nullptr; }
  // Requires: view() is there.
  DataPlace data() const { return server_->data(); }
  std::optional<InnerState> inner() const { return serving() ? server_->inner() : std::nullopt; }
  std::optional<std::string> AuditIndexes() const {
    return serving() ? server_->AuditIndexes() : std::nullopt;
  }
  std::optional<std::string> AuditGroups() const {
    return serving() ? server_->AuditGroups() : std::nullopt;
  }
  // It runs, and would take a write of its own slots now.
  bool TakesWrites() const;
  std::optional<KeyState> Peek(int64_t db, std::string_view key) const {
    return serving() ? server_->Peek(db, key) : std::nullopt;
  }
  std::vector<std::string> PeekList(std::string_view key) const {
    return serving() ? server_->PeekList(key) : std::vector<std::string>();
  }
  // It is a replica of one of these nodes of a cluster, and has copied that one's data.
  bool HasCopyFrom(const std::vector<ServerHost*>& hosts) const;
  // This life ended by itself without being told to, or its Start failed; Bury it.
  bool failed() const {
    return !start_error_.empty() || (node_->state() == sim::NodeState::kDown && EndedUntold());
  }
  Instant now() const { return world_.now(); }  // the world's
  uint32_t deaths() const { return deaths_; }
  uint64_t lines_logged() const { return lines_logged_; }  // in all lives
  const std::string& last_line() const { return last_line_; }
  // Those of them that the controller of an elastic cluster logged.
  uint64_t controller_lines() const { return controller_lines_; }
  uint32_t release_changes() const { return release_changes_; }
  const std::string& release() const { return release_; }  // of this life, or the last
  Instant died_at() const { return died_at_; }
  // The last time its machine died with it.
  bool machine_died() const { return machine_died_; }

  // Why it did not start or ended: the status of Start and the last lines of its log.
  std::string LastWords() const;
  // A line of its log.
  void Hear(env::LogLevel level, std::string_view line);

  // Something a disk may do only if it is broken has reached what this life reads: it may refuse to start.
  bool MayRefuse() const { return holes_ || Unreliable(); }
  // Likewise, and in ways that no reader can notice: nothing can be asked of its data any more.
  bool Unreliable() const;
  // Its data id file vouches for the written log, and no fault has damaged that: a kill must not end its membership.
  bool VouchesForWritten();

 private:
  // Requires: the node is down.
  bool EndedUntold() const;
  void AwaitEnd(std::function<void(bool ended)> done);
  void NoteDeath(sim::UnsyncedFate fate, const sim::DiskCounters& before);

  sim::World& world_;
  sim::Node* const node_;
  const ServerFactory& factory_;
  ServerOptions options_;
  std::function<void(env::Env&)> prepare_;
  const std::unique_ptr<DataDelays> delays_;
  std::unique_ptr<Server> server_;
  bool preparing_ = false;
  bool started_ = false;
  enum class Told : uint8_t { kNothing, kToEnd, kRefused };
  Told told_ = Told::kNothing;  // this life
  std::string start_error_;
  std::deque<std::string> log_;  // of this life, the last lines
  uint32_t deaths_ = 0;
  uint64_t lines_logged_ = 0;
  std::string last_line_;
  uint64_t controller_lines_ = 0;
  std::string release_;  // of the last life
  uint32_t release_changes_ = 0;
  Instant died_at_{0};
  bool machine_died_ = false;
  uint64_t failed_syncs_of_earlier_lives_ = 0;
  bool lied_to_ = false;     // a machine died after a sync that did nothing
  bool lost_syncs_ = false;  // a machine died after a life that did not survive its failed sync
  bool holes_ = false;       // a machine's death left a later write and not an earlier one
};

}  // namespace norn::scenarios
