#pragma once
// What an endpoint asks about the users, scripts, libraries and options that are equal on all nodes of its cluster. Implemented by
// net/services/shared_config. Calls come from a fiber of any executor that holds no token.

#include <span>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/acl/users.h"
#include "engine/command/command.h"

namespace norn {

class SharedConfigControl {
 public:
  // Tells whether this node has every acknowledged change. Until then it must run no command of an endpoint's client, AUTH
  // included. Reads the clock; never parks.
  virtual bool IsCurrent() = 0;
  // Parks until it has. Returns false at the deadline: reply kNotCurrent. The client may have lost its user meanwhile.
  virtual bool AwaitCurrent(Instant deadline) = 0;

  // Runs a command of an endpoint's client for the whole cluster, and replies once. Requires: Spreads(spec), the arity is right,
  // and the client's user may run it. Parks.
  virtual void Run(const CommandSpec& spec, std::span<const std::string_view> args,
                   const Session& session, ReplyWriter& reply) = 0;

  // Tells whether CacheScript has work. Never parks.
  virtual bool IsNewScript(std::string_view body) = 0;
  // Before an endpoint runs or queues EVAL or EVAL_RO: gives the script to all nodes, for a later EVALSHA. Parks, for about a second
  // at most.
  virtual void CacheScript(std::string_view body) = 0;

  // NODESHARE: returns the response to a request of that node. An error's message is the reply. Parks.
  virtual absl::StatusOr<std::string> Answer(std::string_view node, std::string_view request) = 0;

  // ---- executor 0 ----
  // This node has left its cluster (CLUSTER RESET). Parks.
  virtual void Forget() = 0;
  // ACL LOAD has read these, and put them in force except where a record wins. Requires: the caller's side holds every token. Parks.
  virtual void OnAclFileLoaded(const acl::Users& users, const acl::Roles& roles) = 0;
  // CONFIG REWRITE has saved these, or ACL SAVE if `options` is null. Parks.
  virtual void OnFileWritten(const config::Options* options, const acl::Users& users,
                             const acl::Roles& roles) = 0;
  // Returns the shared users and options, as lines of commands that restore them (engine/shared_config/settings_script.h). Never parks.
  virtual std::string ExportSettings() = 0;
  // Returns lines of INFO cluster.
  virtual std::string Info() = 0;
  // Tells whether this node serves an endpoint and is not current.
  virtual bool IsBehind() = 0;
  // Tells whether this node is not current, though it has an endpoint, seeds or shared records. Never parks.
  virtual bool MayLackUsers() = 0;

 protected:
  ~SharedConfigControl() = default;
};

inline constexpr std::string_view kNotCurrent =
    "CLUSTERDOWN This node has not caught up with the users and settings of its cluster";
inline constexpr std::string_view kSpreadInMulti =
    "ERR This command changes all nodes, so an endpoint cannot run it inside a transaction";

// Tells whether an endpoint gives this command to SharedConfigControl::Run. No script may call these.
inline bool Spreads(const CommandSpec& spec) {
  if (spec.parent == nullptr) return false;
  const std::string_view name = spec.full_name;
  return name == "acl|setuser" || name == "acl|deluser" || name == "acl|load" ||
         name == "acl|setrole" || name == "acl|delrole" || name == "config|set" ||
         name == "script|load" || name == "script|flush" ||
         (spec.parent->name == "function" && spec.Has(kWrite));
}

}  // namespace norn
