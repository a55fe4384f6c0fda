#pragma once
// SlotCalls: sends a client's command to primaries as SLOTS._READ or SLOTS._FLUSH (engine/families/whole), and reads their answers.
//
// The calls run with a node's rights, and the primary checks the client's right to the inner command. They keep the client's database and durability, and
// WAIT covers a flush. The message of an error is the client's reply.

#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "engine/command/slot_gather.h"
#include "engine/families/whole/part_codec.h"
#include "net/endpoint/hook.h"

namespace norn::net::endpoint {

// Its views lie in the reply of a call.
struct PartAnswer {
  NodeId node = {};
  std::vector<std::string_view> keys = {};  // each as a bulk reply
  whole::PartReport report = {};
};

// Returns the call for `slots`, whose encoded form is `request`. It goes to `node` if that is invited, and else follows a failover.
Call PartCall(std::string_view wrapper, const std::string& request, const SlotRequest& slots,
              const std::string& node, std::span<const std::string_view> args);
// Requires an ended call.
absl::Status ReadPartAnswer(const Call& call, PartAnswer* answer);

struct GatherPlan {
  std::span<const std::string_view> args;
  bool flushes = false;
  // Apart from that, a shard is waited for as long as for any command.
  Instant deadline = Instant::Never();
};

// Passes each answer to `take`, until every slot is finished. An error of `take` ends it. Parks.
using TakePart = absl::FunctionRef<absl::Status(const SlotRequest&, PartAnswer&)>;
absl::Status GatherParts(Request& request, const GatherPlan& plan, TakePart take);

}  // namespace norn::net::endpoint
