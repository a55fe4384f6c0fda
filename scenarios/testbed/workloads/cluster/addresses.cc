// A node changes where others reach it: it restarts with another bus port and nodes file, or announces the address of a relay in front
// of it, as a NAT or a container's port mapping requires. All nodes must show and use the new address, and the shard must still
// replicate and fail over.

#include <memory>

#include "engine/base/check.h"
#include "engine/fiber/spawn.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"
#include "scenarios/testbed/workloads/models/moving_cluster.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kAddressKnownWithin = Duration::Seconds(20);

void RelayBytes(env::Stream& from, env::Stream& to) {
  std::string buffer(16 * 1024, '\0');
  for (env::IoResult moved; moved.ok();) {
    moved = from.Read(buffer, Instant::Never());
    for (size_t at = 0, size = moved.bytes; moved.ok() && at < size; at += moved.bytes) {
      moved = to.Write({buffer.data() + at, size - at}, Instant::Never());
    }
  }
  from.Close();
  to.Close();
}

// Forwards a port of the drill's machine to `target` from now on. Returns the count of connections that it has accepted.
std::shared_ptr<const int> StartRelay(env::Env& env, int port, const std::string& target) {
  auto listening = env.network().Listen(fmt::format("0.0.0.0:{}", port), {});
  CHECK_MSG(listening.ok(), listening.status().ToString());
  const std::shared_ptr<env::Listener> listener = *std::move(listening);
  const auto accepted = std::make_shared<int>(0);
  SpawnFiber(env.executor(), [&env, listener, accepted, target] {
    for (auto incoming = listener->Accept(); incoming.ok(); incoming = listener->Accept()) {
      ++*accepted;
      const std::shared_ptr<env::Stream> outer = *std::move(incoming);
      auto made = env.network().Connect(target, env.clock().Now() + Duration::Seconds(1));
      if (!made.ok()) continue;
      const std::shared_ptr<env::Stream> inner = *std::move(made);
      SpawnFiber(env.executor(), [outer, inner] { RelayBytes(*outer, *inner); });
      SpawnFiber(env.executor(), [outer, inner] { RelayBytes(*inner, *outer); });
    }
  });
  return accepted;
}

class AddressesDrill {
 public:
  explicit AddressesDrill(Site& site) : site_(site), cluster_(site, 1) {
    cluster_.AwaitReplicas();
    // A relay hides where a connection comes from, so every node has to announce its own address.
    for (size_t node = 0; node < site.nodes(); ++node) {
      site.host(node).SetOption("cluster-announce-ip", IpOfNode(node));
      Link(site, node).Call(Args("CONFIG SET cluster-announce-ip {}", IpOfNode(node)));
    }
  }

  void Round() {
    ++round_;
    site_.prng().OneIn(2) ? ChangeBusPort() : AnnounceRelay();
    MovingCluster::Links links = cluster_.NewLinks();
    const Words write = Args("RPUSH {}list x", MovingCluster::Tag(0));
    const std::string length = cluster_.Call(links, 0, write).text;
    site_.Judge(CheckId::kOptionsHold,
                length == std::to_string(round_) ? "" : "RPUSH replies " + length);
    cluster_.FailOver(0, /*kills=*/site_.prng().OneIn(2));
  }

 private:
  std::string IpOfNode(size_t node) const { return site_.host(node).node()->ip(); }

  // Restarts the replica, which the next failover makes the primary.
  void ChangeBusPort() {
    const size_t node = cluster_.ReplicaOf(0);
    ServerHost& host = site_.host(node);
    const std::string id = Link(site_, node).Call("CLUSTER MYID").text;
    if (!bus_ports_.contains(node) && site_.prng().OneIn(2)) {
      site_.Sleep(site_.settings().node_timeout);  // the file no longer changes
      host.PrepareWith([path = host.NodesFilePath()](env::Env& env) {
        CHECK(env.disk().Rename(path, "other.conf").ok());
      });
      host.SetOption("cluster-config-file", "other.conf");
    }
    bus_ports_[node] = 17000 + round_;
    host.SetOption("cluster-port", std::to_string(bus_ports_[node]));
    site_.Kill(node);
    site_.Start(node);
    AwaitShown(id, fmt::format("{}:{}@{}", IpOfNode(node), kServerPort, bus_ports_[node]));
    cluster_.AwaitReplicas();
  }

  void AnnounceRelay() {
    const size_t node = cluster_.PrimaryOf(0);
    Link admin(site_, node);
    const std::string id = admin.Call("CLUSTER MYID").text;
    const std::string info = admin.Call("CLIENT INFO").text;
    const size_t begin = info.find(" addr=") + 6;
    const std::string ip = info.substr(begin, info.find(':', begin) - begin);
    const int port = 7000 + round_;
    const int bus_port = 8000 + round_;
    const int own_bus_port = bus_ports_.contains(node) ? bus_ports_[node] : kBusPort;
    const auto clients =
        StartRelay(site_.env(), port, fmt::format("{}:{}", IpOfNode(node), kServerPort));
    const auto peers =
        StartRelay(site_.env(), bus_port, fmt::format("{}:{}", IpOfNode(node), own_bus_port));
    admin.Call(Args(
        "CONFIG SET cluster-announce-ip {} cluster-announce-port {} cluster-announce-bus-port {}",
        ip, port, bus_port));
    AwaitShown(id, fmt::format("{}:{}@{}", ip, port, bus_port));
    ExpectRedirects(node, fmt::format("{}:{}", ip, port));
    site_.Await(CheckId::kOptionsHold, kAddressKnownWithin, [&] {
      if (*peers + 1 < static_cast<int>(site_.nodes()))
        return "not all nodes use the announced bus port";
      return *clients == 0 ? "the replica does not use the announced port" : "";
    });
    cluster_.AwaitReplicas();
    admin.Call(Args(
        "CONFIG SET cluster-announce-ip {} cluster-announce-port 0 cluster-announce-bus-port 0",
        IpOfNode(node)));
    AwaitShown(id, fmt::format("{}:{}@{}", IpOfNode(node), kServerPort, own_bus_port));
    ExpectRedirects(node, fmt::format("{}:{}", IpOfNode(node), kServerPort));
    cluster_.AwaitReplicas();
  }

  // Waits until every node shows that one as healthy and connected at the address.
  void AwaitShown(const std::string& id, const std::string& address) {
    for (Link& link : cluster_.NewLinks()) {
      site_.Await(CheckId::kOptionsHold, kAddressKnownWithin, [&] {
        const std::string nodes = link.Call("CLUSTER NODES").text;
        const size_t begin = std::min(("\n" + nodes).find("\n" + id), nodes.size());
        const std::string line = nodes.substr(begin, nodes.find('\n', begin) - begin);
        const bool right = line.starts_with(fmt::format("{} {} ", id, address)) &&
                           line.find("fail") == std::string::npos &&
                           line.find(" connected") != std::string::npos;
        return right ? "" : fmt::format("node{} shows {:?} for {}", link.node(), line, address);
      });
    }
  }

  void ExpectRedirects(size_t owner, const std::string& address) {
    for (Link& link : cluster_.NewLinks()) {
      if (link.node() == owner) continue;
      site_.Await(CheckId::kOptionsHold, kAddressKnownWithin, [&] {
        const std::string reply = link.Call(Words{"DEL", MovingCluster::Tag(0)}).text;
        return reply.ends_with(" " + address)
                   ? ""
                   : fmt::format("node{} replies {}", link.node(), reply);
      });
    }
  }

  Site& site_;
  MovingCluster cluster_;
  int round_ = 0;
  std::map<size_t, int> bus_ports_;  // of the nodes that have restarted
};

}  // namespace

void Addresses(Site& site) {
  AddressesDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

}  // namespace norn::scenarios::workloads
