#include "scenarios/testbed/workloads/models/status_probes.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "scenarios/testbed/clients/wire.h"

namespace norn::scenarios::workloads {

net::status::ClusterStatus AskStatus(Site& site, size_t node) {
  net::status::Target target{site.AddressOf(node)};
  target.dialer.connect = [&site](std::string_view address, Instant deadline) {
    return site.env().network().Connect(address, deadline);
  };
  if (site.settings().users) target.dialer.credentials = {{"admin", "admin-password"}};
  const auto reports = net::status::SurveyNodes(site.env(), target);
  return net::status::StatusOf(target, reports, site.env().clock().Wall());
}

bool HasEndpoint(const Site& site, size_t node) {
  return !site.host(node).Option("endpoint-port").empty();
}

std::optional<Reply> AskEndpoint(Site& site, size_t node, const Words& command, Duration timeout) {
  const ServerHost& host = site.host(node);
  Wire wire(fmt::format("{}:{}", host.node()->ip(), host.Option("endpoint-port")));
  if (!wire.Connect(site.env(), timeout)) return std::nullopt;
  Commands commands = {command};
  if (site.settings().users) commands.insert(commands.begin(), {"AUTH", "admin", "admin-password"});
  std::optional<std::vector<Reply>> replies = wire.Call(site.env(), commands, timeout);
  if (!replies) return std::nullopt;
  site.CountCommand();
  return std::move(replies->back());
}

Duration ReadyFailsWithin(const Site& site) {
  constexpr Duration kNoticedWithin = Duration::Seconds(3);
  return kNoticedWithin + std::max(site.settings().node_timeout * 2, Duration::Seconds(2));
}

void MakeLastNodeWitness(Site& site) {
  const size_t node = site.nodes() - 1;
  const Words forget = {"CLUSTER", "FORGET", Link(site, node).Call("CLUSTER MYID").text};
  Link(site, node).Call("CLUSTER RESET HARD");
  for (size_t other = 0; other < node; ++other)
    Link(site, other, Link::Errors::kAllPass).Call(forget);
  site.host(node).SetOption("cluster-witness", "yes");
  site.Kill(node);
  site.Start(node);
  Link(site, 0).Call(Args("CLUSTER MEET {} {}", site.host(node).node()->ip(), kServerPort));
}

}  // namespace norn::scenarios::workloads
