#pragma once
// Hands the commands that change all nodes from an endpoint to SharedConfigControl. They show in the statistics and logs of this node.

#include "engine/base/status.h"
#include "engine/command/shared_config_control.h"
#include "engine/command/table.h"
#include "engine/exec/run/runner.h"
#include "engine/families/reach.h"
#include "net/endpoint/hook.h"
#include "net/endpoint/hub.h"
#include "net/endpoint/whole/owner_rights.h"

namespace norn::net {

class SharedConfigHook final : public endpoint::Hook {
 public:
  endpoint::Claim Claims(endpoint::Request& request) override {
    if (!Spreads(request.spec())) return endpoint::Claim::kNone;
    const bool is_queued =
        request.session().transaction.open &&
        EndpointRefusal(request.spec(), request.hub().state().options(), /*in_group=*/true).empty();
    return is_queued ? endpoint::Claim::kNone : endpoint::Claim::kAlone;
  }

  void Run(endpoint::Request& request) override {
    if (request.session().transaction.open) return request.Refuse(kSpreadInMulti);
    const uint32_t rights = request.session().rights;  // the runner notices a change from here on
    if (const absl::Status allowed = endpoint::CheckRightsAtPrimaries(request); !allowed.ok()) {
      return request.Refuse(MessageOf(allowed));
    }
    // The same row, but it needs no token, and this node's role and memory do not matter.
    CommandSpec spec = request.spec();
    spec.placement = Placement::kHome;
    spec.flags &= ~uint64_t{kWrite | kDenyOom};
    spec.handler = [](CommandContext& c) {
      c.node.shared_config()->Run(CommandById(c.spec->id), c.words, c.session, c.reply);
    };
    const std::span<const std::string_view> args = request.args();
    const CommandRef command{.spec = &spec,
                             .words = args.data(),
                             .word_count = static_cast<uint32_t>(args.size()),
                             .rights = rights};
    Runner runner(request.hub().state());
    runner.Run(command, request.session(), request.reply());
  }
};

}  // namespace norn::net
