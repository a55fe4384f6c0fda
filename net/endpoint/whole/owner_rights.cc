#include "net/endpoint/whole/owner_rights.h"

#include <fmt/format.h>

#include <cstdlib>
#include <string>
#include <vector>

#include "net/endpoint/hub.h"
#include "net/endpoint/whole/raw_replies.h"

namespace norn::net::endpoint {
namespace {

// Longer than a call is repeated for a user that the node does not know.
constexpr Duration kDryRunPatience = Duration::Seconds(2);

// Requires a command without keys. Its arguments are left out, since they may be long or secret.
Call DryRunCall(Request& request, const NodeId& node) {
  const CommandSpec& spec = request.spec();
  std::vector<std::string_view> line = {spec.name};
  if (spec.parent != nullptr) line.insert(line.begin(), spec.parent->name);
  line.resize(static_cast<size_t>(std::abs(spec.arity)), "0");
  Call call{.to = Target::Node(node),
            .args = {"ACL", "DRYRUN", request.Keep(std::string(request.session().user_name()))},
            .repeatable = true,
            .as_node = true};
  call.args.insert(call.args.end(), line.begin(), line.end());
  return call;
}

absl::Status DenialOfDryRun(const Call& call) {
  if (const std::optional<std::string_view> denial = StringOfReply(call.reply)) {
    return absl::AbortedError(fmt::format("NOPERM {}", *denial));
  }
  if (!call.reply.starts_with("-NOPERM") && !call.reply.starts_with("-ERR User")) {
    return absl::OkStatus();
  }
  return absl::AbortedError(
      fmt::format("NOPERM User {} is not known to node {}", call.args[2], call.node.short_name()));
}

}  // namespace

absl::Status CheckRightsAtPrimaries(Request& request) {
  Hub& hub = request.hub();
  std::vector<Call> calls;
  for (const MapNode* shard : hub.map().shards()) {
    if (shard->id == hub.map().self() || shard->health != cluster::Health::kUp) continue;
    calls.push_back(DryRunCall(request, shard->id));
  }
  if (calls.empty()) return absl::OkStatus();
  request.Ask(calls, hub.state().env.clock().Now() + kDryRunPatience);
  for (const Call& call : calls) {
    if (hub.IsOlder(call.node)) continue;
    if (absl::Status status = DenialOfDryRun(call); !status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace norn::net::endpoint
