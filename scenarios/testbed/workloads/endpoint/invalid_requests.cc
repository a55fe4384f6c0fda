#include "scenarios/testbed/workloads/endpoint/invalid_requests.h"

#include <fmt/format.h>

#include <array>
#include <string_view>

#include "scenarios/testbed/operations/steps/orders.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kInvalidRequestPause = Duration::Millis(60);

constexpr auto kInvalidForms = std::to_array<std::string_view>({
    "CLUSTER MIGRATESLOTS SLOTSRANGE 1 1 2 2 3",
    "CLUSTER MIGRATESLOTS SLOTSRANGE 0|9 1|16383|16384 NODE x",
    "CLUSTER MIGRATESLOTS RANGE $slot $slot NODE $id",
    "CLUSTER MIGRATESLOTS SLOTSRANGE $slot $slot NODES $id",
    "CLUSTER MIGRATESLOTS SLOTSRANGE $slot $slot NODE $id SLOTSRANGE $slot $slot NODE $id",
    "CLUSTER CANCELSLOTMIGRATIONS|GETSLOTMIGRATIONS x",
    "CLUSTER SYNCSLOTS ESTABLISH x $id 5|x",
    "CLUSTER SYNCSLOTS FENCE|REMAINING $id|x 16384|x",
    "CLUSTER SYNCSLOTS RECONCILE $id $slot 0 $tagwrites",
    "CLUSTER SYNCSLOTS CLAIM|GONE|GRANT $id 1 $slot",
    "CLUSTER SETSLOT 16384 STABLE",
    "CLUSTER SETSLOT $slot IMPORTING|MIGRATING|NODE x",
    "CLUSTER COUNTKEYSINSLOT 16384|x",
    "CLUSTER ELASTIC SHARDS 3..1|x",
    "CLUSTER ELASTIC DRAIN nobody",
    "SNAPSHOT HOLD|CUT|READ|x",
    "CONFIG SET acllog-max-len 1|x maxmemory",
    "CONFIG SET acllog-max-len x",
    "ACL DELUSER default",
    "ACL SETUSER guest +nosuchcommand",
    "FUNCTION LOAD x",
    "CLIENT KILL 10.9.9.9:1",
    "CLIENT TRACKING ON REDIRECT 999999999",
    "SELECT 99999|-1|x",
});

}  // namespace

void KeepSendingInvalidRequests(Stage& stage) {
  Site& site = stage.site;
  // An earlier release keeps its faults.
  if (!site.Option(kReleaseOption, "").empty()) return;
  const std::array doors = {NormalDoor(site), EndpointDoor(site)};
  for (; !stage.calm; site.Sleep(kInvalidRequestPause)) {
    const std::string_view form = kInvalidForms[site.prng().Below(kInvalidForms.size())];
    const Words request = stage.Expand(DrawForm(form, site.prng(), site.nodes()));
    const Door& door = doors[site.prng().OneIn(3) ? 1 : 0];
    const Answer answer = PortClient(site, door, Duration::Seconds(1)).Ask({request});
    site.Judge(CheckId::kRepliesTrue,
               answer.ok() ? fmt::format("accepted: port {} of node{} replies {} to {}", door.port,
                                         answer.node, FlatText(answer.replies[0]), Shown(request))
                           : "");
  }
}

}  // namespace norn::scenarios::workloads
