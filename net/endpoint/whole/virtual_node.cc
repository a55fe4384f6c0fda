// The one node that an endpoint's clients see: a primary without replicas that owns all slots. Its id is the same at every endpoint, so a
// cluster client behind a load balancer never sees its topology change.

#include <fmt/format.h>

#include <string>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/command/replies.h"
#include "engine/families/reach.h"
#include "engine/session/client_registry.h"
#include "net/endpoint/hub.h"
#include "net/endpoint/whole/whole_commands.h"

namespace norn::net::endpoint {
namespace {

constexpr int64_t kLastSlot = kSlotCount - 1;

struct ShownAddress {
  std::string host;
  int64_t port = 0;
};

ShownAddress AddressOfEndpoint(Request& request) {
  const config::Options& options = request.hub().state().options();
  const std::string_view local = LocalAddressOf(request);
  const size_t colon = local.rfind(':');
  std::string_view ip = local.substr(0, colon);
  if (ip.starts_with('[')) ip = ip.substr(1, ip.size() - 2);
  const int64_t port = ParseInt64(local.substr(colon + 1)).value_or(0);
  const int64_t announced = port == options.endpoint_read_port ? options.endpoint_announce_read_port
                                                               : options.endpoint_announce_port;
  const std::string& host = options.endpoint_announce_host;
  return {host.empty() ? std::string(ip) : host, announced != 0 ? announced : port};
}

void ReplyVirtualSlots(const ShownAddress& address, ReplyWriter& reply) {
  reply.Array(1);
  reply.Array(3);
  reply.Integer(0);
  reply.Integer(kLastSlot);
  reply.Array(4);
  reply.Bulk(address.host);
  reply.Integer(address.port);
  reply.Bulk(kVirtualNodeId);
  reply.Map(0);
}

void ReplyVirtualShards(const ShownAddress& address, bool tls, ReplyWriter& reply) {
  reply.Array(1);
  reply.Map(3);
  reply.Bulk("slots");
  reply.Array(2);
  reply.Integer(0);
  reply.Integer(kLastSlot);
  reply.Bulk("nodes");
  reply.Array(1);
  reply.Map(7);
  reply.Bulk("id");
  reply.Bulk(kVirtualNodeId);
  reply.Bulk(tls ? "tls-port" : "port");
  reply.Integer(address.port);
  for (const std::string_view name : {"ip", "endpoint"}) {
    reply.Bulk(name);
    reply.Bulk(address.host);
  }
  reply.Bulk("role");
  reply.Bulk("master");
  reply.Bulk("replication-offset");
  reply.Integer(0);
  reply.Bulk("health");
  reply.Bulk("online");
  reply.Bulk("id");
  reply.Bulk(kVirtualNodeId);
}

void ReplyVirtualRole(ReplyWriter& reply) {
  reply.Array(3);
  reply.Bulk("master");
  reply.Integer(0);
  reply.Array(0);
}

}  // namespace

// Clients give up on a cluster that is not ok, so a failover does not show.
std::string VirtualClusterInfo(const ClusterMap& map) {
  return fmt::format(
      "cluster_state:{0}\r\ncluster_slots_assigned:{1}\r\ncluster_slots_ok:{1}\r\n"
      "cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:1\r\ncluster_size:1\r\n"
      "cluster_current_epoch:1\r\ncluster_my_epoch:1\r\n",
      map.covers_all_slots() ? "ok" : "fail", kSlotCount);
}

std::string_view LocalAddressOf(Request& request) {
  Session& session = request.session();
  CHECK(session.handle != nullptr);
  session.handle->RefreshSizes();  // a connection looks it up only when asked
  return session.local_address;
}

void AnswerAsVirtualNode(Request& request) {
  const std::string_view name = request.spec().name;
  ReplyWriter& reply = request.reply();
  const std::string_view refusal =
      StandaloneRefusal(name, request.session(), request.hub().state().options());
  if (!refusal.empty()) return reply.Error(refusal);
  if (name == "asking" || name == "readonly" || name == "readwrite") return reply.Ok();
  if (name == "role") return ReplyVirtualRole(reply);
  if (name == "myid" || name == "myshardid") return reply.Bulk(kVirtualNodeId);
  if (name == "info") return reply.Verbatim("txt", VirtualClusterInfo(request.hub().map()));
  if (name == "replicas" || name == "slaves") {
    if (request.args()[2] == kVirtualNodeId) return reply.Array(0);
    return reply.Error(fmt::format("ERR Unknown node {}", UpToNul(request.args()[2])));
  }
  const ShownAddress address = AddressOfEndpoint(request);
  if (name == "slots") return ReplyVirtualSlots(address, reply);
  if (name == "shards") return ReplyVirtualShards(address, request.session().tls, reply);
  CHECK(name == "nodes");
  reply.Verbatim("txt", fmt::format("{} {}:{}@0 myself,master - 0 0 1 connected 0-{}\n",
                                    kVirtualNodeId, address.host, address.port, kLastSlot));
}

}  // namespace norn::net::endpoint
