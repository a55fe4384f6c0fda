#include "scenarios/testbed/workloads/reference/reference_server.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/config/table.h"
#include "engine/replication/handshake.h"
#include "scenarios/testbed/operations/steps/orders.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kReferenceRepliesWithin = Duration::Seconds(10);

ServerOptions OptionsOfReference(const Site& site) {
  ServerOptions options = site.settings().options;
  std::erase_if(options, [](const auto& option) {
    const config::Row* const row = config::FindOption(option.first);
    const bool of_cluster_data =
        row != nullptr && (row->Has(config::kShared) || row->name.starts_with("ts-"));
    // Caps are for one node, and this server takes the keys of all shards.
    if (option.first == "key-groups") return true;
    return !of_cluster_data || CostOfOption(row->name) != cost::kNothing || row->name == "timeout";
  });
  return options;
}

}  // namespace

ReferenceServer::ReferenceServer(Site& site)
    : site_(site), host_(site.StartSpareServer(OptionsOfReference(site))) {
  CHECK(!site.settings().tls);
  auto stream = site.env().network().Connect(address(), site.Now() + kReferenceRepliesWithin);
  if (!stream.ok()) site.Abort(CheckId::kConnection, "reference: it refuses a connection");
  client_ = net::RespClient(*std::move(stream));
}

std::string ReferenceServer::address() const {
  return fmt::format("{}:{}", host_.node()->ip(), kServerPort);
}

void ReferenceServer::SetLibrary(std::string_view name) {
  if (name == library_) return;
  library_ = name;
  CHECK(!AskOne({"CLIENT", "SETINFO", "LIB-NAME", library_}).IsError());
}

std::vector<Reply> ReferenceServer::Ask(const Commands& commands) {
  const Instant deadline = site_.Now() + kReferenceRepliesWithin;
  std::string bytes;
  for (const Words& command : commands) bytes += RespCommand(command);
  const bool sent = client_.Send(bytes, deadline);
  std::vector<Reply> replies;
  for (const Words& command : commands) {
    std::optional<Reply> reply = sent ? client_.Read(deadline) : std::nullopt;
    if (!reply) site_.Abort(CheckId::kConnection, "reference: no reply to " + Shown(command));
    replies.push_back(*std::move(reply));
  }
  return replies;
}

Dataset ReadReferenceDataset(Site& site, ReferenceServer& server) {
  Dataset dataset;
  const auto ask = [&server](const Commands& commands) { return server.Ask(commands); };
  if (!ReadServer(site, ask, &dataset)) {
    site.Abort(CheckId::kConnection, "reference: it does not show its keys");
  }
  return dataset;
}

}  // namespace norn::scenarios::workloads
