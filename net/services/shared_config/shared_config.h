#pragma once
// SharedConfig: keeps what is changed through endpoints equal on all nodes of a cluster (README.md), and answers SharedConfigControl.
//
// Scripts of EVAL are not part of the state, since any node may evict them. An endpoint sends each new one to all nodes that are up,
// and its latest ones to a node that joins or restarts.

#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <vector>

#include "engine/command/shared_config_control.h"
#include "net/services/service.h"
#include "net/services/shared_config/catch_up.h"
#include "net/services/shared_config/proposer.h"

namespace norn::net {

class SharedConfig final : public Service, public SharedConfigControl {
 public:
  explicit SharedConfig(const ServiceContext& service);

  // ---- Service ----
  absl::Status LoadUsers() override { return store_.Load(); }
  absl::Status Start() override;
  void OnEndpoint(endpoint::Hub& hub) override;

  // ---- SharedConfigControl ----
  bool IsCurrent() override { return catch_up_.IsCurrent(); }
  bool AwaitCurrent(Instant deadline) override;
  void Run(const CommandSpec& spec, std::span<const std::string_view> args, const Session& session,
           ReplyWriter& reply) override;
  bool IsNewScript(std::string_view body) override;
  void CacheScript(std::string_view body) override;
  absl::StatusOr<std::string> Answer(std::string_view node, std::string_view request) override;
  void Forget() override;
  void OnAclFileLoaded(const acl::Users& users, const acl::Roles& roles) override;
  void OnFileWritten(const config::Options* options, const acl::Users& users,
                     const acl::Roles& roles) override;
  std::string ExportSettings() override;
  std::string Info() override;
  bool IsBehind() override;
  bool MayLackUsers() override;

 private:
  bool ServesEndpoint();
  // Starts the background exchanges if there is a reason.
  void Wake();
  // Runs until the cluster has all changes of this node's files.
  void PublishFileChanges();
  void QueueScript(std::string_view body);
  void DropFlushedScripts();
  void SendQueuedScripts();
  void SendScripts(const std::vector<std::string>& nodes, std::vector<std::string> scripts);
  Instant Now() { return node_.env().clock().Now(); }

  Node& node_;
  ConfigStore store_;
  ConfigExchange exchange_;
  CatchUp catch_up_;
  Proposer proposer_;
  CoalescedTask publisher_;
  bool started_ = false;

  // ---- scripts of EVAL ----
  std::vector<std::set<ScriptSha>> sent_scripts_;  // one per executor, used only by it
  std::deque<std::string> recent_scripts_;         // oldest first
  size_t recent_bytes_ = 0;
  uint64_t recent_floor_ = 0;  // of the state's scripts, when they were queued
  std::vector<std::string> queued_scripts_;
  CoalescedTask script_sender_;
};

}  // namespace norn::net
