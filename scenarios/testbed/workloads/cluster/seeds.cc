// Nodes that have cluster-secret and cluster-seeds. All restart at each other's addresses; one restarts without the secret, and is not
// heard; then all start empty under two names, and found two clusters, each once.

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "engine/base/check.h"
#include "scenarios/testbed/run/link.h"
#include "scenarios/testbed/run/site.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kFormedWithin = Duration::Seconds(30);
constexpr size_t kFounderCount = 3;

class SeedsDrill {
 public:
  explicit SeedsDrill(Site& site) : site_(site), all_(site.nodes()) {
    CHECK(site.nodes() >= 2 * kFounderCount);
    std::iota(all_.begin(), all_.end(), size_t{0});
  }

  // One node also gets an address that no node knows.
  void Reshuffle() {
    const std::string seeds = SeedsOf(all_);
    for (const size_t node : all_) site_.Kill(node);
    for (const size_t node : all_) {
      site_.host(node).SetOption("cluster-seeds", seeds);
      Readdress(node, IpOf(site_.prng().Below(all_.size())));
    }
    Readdress(site_.prng().Below(all_.size()), fmt::format("10.9.0.{}", ++fresh_addresses_));
    site_.Together(all_.size(), [&](size_t node) { site_.Start(node); });
    AwaitCluster(all_);
  }

  // The others still know its id.
  void TurnStranger() {
    const size_t stranger = all_.back();
    ServerHost& host = site_.host(stranger);
    site_.Kill(stranger);
    host.SetOption("cluster-secret", "");
    host.SetOption("cluster-seeds", "");
    site_.Start(stranger);
    for (int i = 0; i < 20; ++i) {
      Ask(stranger, "PUBLISH channel message");
      site_.Sleep(Duration::Millis(150));
    }
    for (const size_t node : all_) {
      const bool heard = Ask(node, "CLUSTER INFO").find("publish_received") != std::string::npos;
      site_.Judge(CheckId::kOptionsHold, heard ? "a node without the secret was heard" : "");
      const bool told = !InfoField(Ask(node, "INFO cluster"), "cluster_last_refusal").empty();
      site_.Judge(CheckId::kOptionsHold, told ? "" : fmt::format("node{} names no refusal", node));
    }
    host.SetOption("cluster-secret", site_.Option("cluster-secret", ""));
  }

  void FoundTwoClusters() {
    const auto middle = all_.begin() + static_cast<ptrdiff_t>(all_.size() / 2);
    const std::vector<size_t> left(all_.begin(), middle);
    const std::vector<size_t> right(middle, all_.end());
    for (const size_t node : all_) site_.Kill(node);
    Name(left, "left", right);
    Name(right, "right", left);
    const size_t late = left[kFounderCount - 1];
    site_.Together(all_.size(), [&](size_t node) {
      if (node != late) site_.Start(node);
    });
    AwaitCluster(right);
    site_.Sleep(Duration::Seconds(10));
    ExpectNoSlots(left[0], "while a founder is away");
    site_.Start(late);
    AwaitCluster(left);
    // The first founder loses its disk, after its replica has a copy.
    Ask(left[1], "CLUSTER REPLICATE " + Ask(left[0], "CLUSTER MYID"));
    site_.Await(CheckId::kOptionsHold, kFormedWithin, [&] {
      const bool up = InfoField(Ask(left[1], "INFO replication"), "master_link_status") == "up";
      return up ? "" : "the replica has no copy";
    });
    site_.Kill(left[0]);
    LoseDisk(left[0]);
    site_.Start(left[0]);
    site_.Sleep(Duration::Seconds(10));
    ExpectNoSlots(left[0], "for the second time");
    Ask(left[1], "CLUSTER FAILOVER TAKEOVER");
    AwaitCluster(left);
    AwaitCluster(right);
  }

 private:
  std::string IpOf(size_t node) const { return site_.host(node).node()->ip(); }
  std::string Ask(size_t node, const std::string& line) {
    return Link(site_, node, Link::Errors::kAllPass).Call(line).text;
  }
  void Readdress(size_t node, const std::string& ip) {
    site_.Outside([&] { site_.world().Readdress(site_.host(node).node(), ip); });
  }
  void LoseDisk(size_t node) {
    site_.host(node).SetOption("cluster-config-file", fmt::format("nodes-{}.conf", ++fresh_files_));
  }

  std::string SeedsOf(const std::vector<size_t>& nodes) const {
    std::string seeds;
    for (const size_t node : nodes) seeds += (seeds.empty() ? "" : " ") + IpOf(node);
    return seeds;
  }

  // Their last seed is a node of the other cluster.
  void Name(const std::vector<size_t>& nodes, const std::string& name,
            const std::vector<size_t>& others) {
    for (const size_t node : nodes) {
      ServerHost& host = site_.host(node);
      host.SetOption("cluster-name", name);
      host.SetOption("cluster-seeds", SeedsOf(nodes) + " " + IpOf(others[0]));
      host.SetOption("cluster-founders", std::to_string(kFounderCount));
      host.SetOption("cluster-announce-human-nodename", fmt::format("node{}", node));
      LoseDisk(node);
    }
  }

  void ExpectNoSlots(size_t node, std::string_view when) {
    const std::string nodes = Ask(node, "CLUSTER NODES");
    const size_t own = nodes.find("myself");
    const bool has_none = nodes.substr(0, nodes.find('\n', own)).ends_with("connected");
    site_.Judge(CheckId::kOptionsHold,
                has_none ? "" : fmt::format("node{} founds a cluster {}", node, when));
  }

  // Waits until each of them serves, and shows exactly these nodes, up and at their addresses.
  void AwaitCluster(const std::vector<size_t>& nodes) {
    for (const size_t node : nodes) {
      site_.Await(CheckId::kOptionsHold, kFormedWithin, [&] {
        const std::string shown = Ask(node, "CLUSTER NODES");
        bool right = static_cast<size_t>(std::ranges::count(shown, '\n')) == nodes.size() &&
                     shown.find("fail") == std::string::npos &&
                     shown.find("disconnected") == std::string::npos &&
                     Ask(node, "CLUSTER INFO").starts_with("cluster_state:ok");
        for (const size_t other : nodes) {
          const std::string line = fmt::format("{} {}:", Ask(other, "CLUSTER MYID"), IpOf(other));
          right = right && shown.find(line) != std::string::npos;
        }
        return right ? "" : fmt::format("node{} shows {:?}", node, shown);
      });
    }
  }

  Site& site_;
  std::vector<size_t> all_;
  int fresh_addresses_ = 0;
  int fresh_files_ = 0;
};

}  // namespace

void Seeds(Site& site) {
  SeedsDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Reshuffle();
  drill.TurnStranger();
  drill.FoundTwoClusters();
}

}  // namespace norn::scenarios::workloads
