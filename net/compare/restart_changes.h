#pragma once
// What a restart with a configuration would change on a running norn node, for `norn-server --check FILE ADDRESS`. No line has a
// secret or the hash of one.

#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/config/options.h"
#include "net/compare/differences.h"
#include "net/compare/server_facts.h"

namespace norn::net::compare {

struct RunningNode {
  ServerFacts facts;
  // What was set through an endpoint, and so outlasts a restart: the values of options, and names such as "user ann" and "role ops".
  Fields shared_options = {};
  std::set<std::string> shared_logins = {};
};

// What the node would start with.
struct NextStart {
  config::Options options;
  bool has_absolute_dir = false;  // otherwise `dir` depends on where the server is started
  std::string acl_text = {};      // the roles and users, as ACL LIST prints them
};

// Parks. FailedPrecondition: the server is not norn, or the address is an endpoint's.
absl::StatusOr<RunningNode> ReadRunningNode(ServerLink& link);

// The differences are the changes. The notes say what cannot be told. Pure.
Findings FindRestartChanges(const RunningNode& node, const NextStart& next);

}  // namespace norn::net::compare
