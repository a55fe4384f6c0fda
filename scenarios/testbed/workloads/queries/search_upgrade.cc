// Queries while a cluster is upgraded node by node from a release without search, and while it is restarted in the same way afterwards.
// The index is created as soon as the cluster accepts it, or when all nodes are new. Without a log, one node goes back for a while.
//
// A writer adds documents with rising numbers and deletes the oldest, so the model is four counters. A query may fail while a primary
// is old or changes; a reply must be complete.

#include <algorithm>
#include <set>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kUpgradeDocuments = 24;
constexpr size_t kUpgradeReaders = 2;
constexpr Duration kUpgradeStepMax = Duration::Seconds(30);

class SearchUpgradeDrill {
 public:
  explicit SearchUpgradeDrill(Site& site)
      : site_(site),
        first_release_(site.Option(kReleaseOption, kThisRelease)),
        is_new_(site.nodes(), first_release_ == kThisRelease),
        calls_(site.nodes()) {
    const ClusterLayout& layout = site.settings().layout;
    for (size_t shard = 0; shard < layout.shards; ++shard) {
      primaries_.push_back(shard);
      tags_.push_back(site.TagOf(shard));
    }
  }

  void Play() {
    site_.Together(2 + kUpgradeReaders, [this](size_t role) {
      if (role == 0) return Operate();
      std::vector<Link> links;
      while (links.size() < site_.nodes()) {
        links.emplace_back(site_, links.size(), Link::Errors::kAllPass);
      }
      while (!over_) {
        role == 1 ? Write(links) : Query(links);
        // Dense when a step begins; a long wait costs few commands.
        site_.Sleep(Duration::Nanos((site_.Now() - began_).ns / 4 + 50'000));
      }
    });
  }

 private:
  // How many documents were added, or deleted.
  struct Progress {
    size_t begun = 0;
    size_t acknowledged = 0;
  };

  size_t ShardOf(size_t node) const {
    return site_.settings().layout.ShardOf(static_cast<NodeNumber>(node));
  }
  size_t NewPrimaries() const {
    return static_cast<size_t>(std::count_if(primaries_.begin(), primaries_.end(),
                                             [this](size_t node) { return is_new_[node]; }));
  }
  std::string KeyOf(size_t n) const { return fmt::format("d:{}{}", tags_[n % tags_.size()], n); }

  Reply Call(std::vector<Link>& links, size_t node, const Words& command) {
    ++calls_[node];
    Reply reply = links[node].Call(command);
    --calls_[node];
    return reply;
  }

  // ---- clients ----

  void Write(std::vector<Link>& links) {
    const bool adds = added_.begun < deleted_.begun + kUpgradeDocuments;
    Progress& progress = adds ? added_ : deleted_;
    const size_t n = progress.begun++;
    const Words command =
        adds ? Words{"HSET", KeyOf(n), "v", std::string(1, static_cast<char>(n)), "x", "red"}
             : Words{"DEL", KeyOf(n)};
    site_.Await(CheckId::kErrorsJustified, kUpgradeStepMax, [&] {
      const Reply reply = Call(links, primaries_[n % primaries_.size()], command);
      return reply.IsError() ? reply.text : "";
    });
    ++progress.acknowledged;
  }

  void Query(std::vector<Link>& links) {
    const size_t node = site_.prng().Below(site_.nodes());
    if (!created_ || !is_new_[node] || node == stopped_) return;
    const std::string wrong = Examine(links, node);
    if (!wrong.empty()) site_.JudgeError(node, wrong);
  }

  // Judges the reply to one query. Returns its error, unless that has a cause.
  std::string Examine(std::vector<Link>& links, size_t node) {
    const bool troubled = handing_over_ || NewPrimaries() < primaries_.size();
    const size_t handovers = handovers_;
    const size_t added = added_.acknowledged;
    const size_t deleted = deleted_.acknowledged;
    // Both find all documents. In dialect 2, the second would find none.
    Words query = site_.prng().OneIn(2)
                      ? Words{"FT.SEARCH", "idx", "*=>[KNN 100 @v $q]", "PARAMS", "2", "q", "x"}
                      : Words{"FT.SEARCH", "idx", "-red cat", "DIALECT", "1"};
    query.insert(query.end(), {"NOCONTENT", "LIMIT", "0", "100"});
    const Reply reply = Call(links, node, query);
    if (reply.IsError()) {
      const bool excused =
          (troubled || handovers != handovers_) && ErrorCode(reply.text) == "CLUSTERDOWN";
      return excused ? "" : reply.text;
    }
    std::multiset<std::string> found;
    for (size_t at = 1; at < reply.elements.size(); ++at) found.insert(reply.elements[at].text);
    std::string wrong;
    for (size_t n = deleted; n < added_.begun; ++n) {
      const size_t count = found.erase(KeyOf(n));
      if (count > 1) wrong = KeyOf(n) + " comes twice";
      if (count == 0 && n >= deleted_.begun && n < added) wrong = KeyOf(n) + " is missing";
    }
    if (!found.empty()) wrong = *found.begin() + " is stale";
    site_.Judge(CheckId::kRepliesTrue,
                wrong.empty() ? "" : fmt::format("{} at node{}", wrong, node));
    return "";
  }

  // ---- the operator ----

  void Operate() {
    const bool early = site_.prng().OneIn(2);
    for (int64_t round = 0; round < site_.settings().rounds; ++round) {
      std::vector<size_t> order;
      for (size_t node = 0; node < site_.nodes(); ++node) {
        order.insert(order.begin() + static_cast<ptrdiff_t>(site_.prng().Below(node + 1)), node);
      }
      for (const size_t node : order) {
        Restart(node, std::string(kThisRelease));
        const bool all_new = std::count(is_new_.begin(), is_new_.end(), false) == 0;
        if (!created_ && (all_new || (early && 2 * NewPrimaries() > primaries_.size()))) Create();
      }
      // An earlier release skips the definitions in a snapshot, but does not read them in a log.
      if (site_.Option("appendonly", "no") == "no") {
        Restart(order[0], first_release_);
        Restart(order[0], std::string(kThisRelease));
      }
      QueryEveryNode();
    }
    over_ = true;
  }

  void Create() {
    const auto is_new = [this](size_t node) { return is_new_[node]; };
    Link link(site_, *std::find_if(primaries_.begin(), primaries_.end(), is_new));
    link.Call(
        "FT.CREATE idx PREFIX 1 d: SCHEMA x TEXT PHONETIC dm:en v VECTOR HNSW 6 TYPE UINT8 DIM 1 "
        "DISTANCE_METRIC L2");
    created_ = true;
    began_ = site_.Now();
    site_.Sleep(Duration::Millis(5));
  }

  void Restart(size_t node, const std::string& release) {
    size_t& primary = primaries_[ShardOf(node)];
    if (node == primary) HandOver(primary);
    stopped_ = node;
    site_.Await(CheckId::kConnection, kUpgradeStepMax,
                [&] { return calls_[node] == 0 ? "" : "a command hangs"; });
    site_.Judge(CheckId::kConnection, site_.Terminate(node) ? "" : "a node refuses to end");
    site_.host(node).SetOption(std::string(kReleaseOption), release);
    is_new_[node] = release == kThisRelease;
    site_.Start(node);
    AwaitReplica(site_, primary, node);
    AwaitAgreement();
    stopped_.reset();
    began_ = site_.Now();
    site_.Sleep(Duration::Millis(2));
  }

  void HandOver(size_t& primary) {
    size_t replica = 0;
    while (replica == primary || ShardOf(replica) != ShardOf(primary)) ++replica;
    AwaitReplica(site_, primary, replica);
    handing_over_ = true;
    ++handovers_;
    began_ = site_.Now();
    Link link(site_, replica);
    link.Call("CLUSTER FAILOVER");
    site_.Await(CheckId::kErrorsJustified, kUpgradeStepMax,
                [&] { return link.Info("replication", "role") == "master" ? "" : "no failover"; });
    primary = replica;
    AwaitAgreement();
    handing_over_ = false;
  }

  // Waits until every node serves, and sends clients to the primaries.
  void AwaitAgreement() {
    for (size_t node = 0; node < site_.nodes(); ++node) {
      Link link(site_, node, Link::Errors::kAllPass);
      for (size_t shard = 0; shard < primaries_.size(); ++shard) {
        const std::string address = fmt::format(" {}:", site_.host(primaries_[shard]).node()->ip());
        site_.Await(CheckId::kErrorsJustified, kUpgradeStepMax, [&] {
          const Reply reply = link.Call(Words{"DEL", tags_[shard]});
          const bool right = reply.IsError() ? reply.text.find(address) != std::string::npos
                                             : node == primaries_[shard];
          return right ? "" : fmt::format("node{} replies {}", node, reply.text);
        });
      }
    }
  }

  // Requires that all nodes are new: then no error has a cause.
  void QueryEveryNode() {
    std::vector<Link> links;
    for (size_t node = 0; node < site_.nodes(); ++node) {
      links.emplace_back(site_, node, Link::Errors::kAllPass);
      site_.Judge(CheckId::kErrorsJustified, Examine(links, node));
    }
  }

  Site& site_;
  const std::string first_release_;
  std::vector<bool> is_new_;       // by node
  std::vector<int> calls_;         // under way, by node
  std::vector<size_t> primaries_;  // by shard
  std::vector<std::string> tags_;  // by shard
  std::optional<size_t> stopped_;  // is down, about to be, or not back in the cluster
  Progress added_;
  Progress deleted_;
  size_t handovers_ = 0;  // that have begun
  Instant began_ = site_.Now();
  bool handing_over_ = false;
  bool created_ = false;
  bool over_ = false;
};

}  // namespace

void SearchUpgrade(Site& site) { SearchUpgradeDrill(site).Play(); }

}  // namespace norn::scenarios::workloads
