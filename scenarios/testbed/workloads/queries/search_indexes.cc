// Three drills about the indexes themselves.
//
// Definitions: indexes, aliases and synonyms are made, extended and dropped while one primary of a cluster is down. Queries meanwhile fail, or say
// that they are partial. When the node is back it must learn all changes, with or without a query that shows it the difference.
//
// Graph: a primary and its replica apply the same writes in the same order, also in transactions, so even a poor approximate search must reply the same.
//
// Failover: a replica loads its data and is told at once to take over. It must refuse while it rebuilds its index, and afterwards find
// every vector, also those that were written while its graph was saved or restored.

#include <map>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"
#include "scenarios/testbed/workloads/models/moving_cluster.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kSpreadWithin = Duration::Seconds(20);

class SearchDefinitionsDrill {
 public:
  explicit SearchDefinitionsDrill(Site& site) : site_(site), shards_(site.nodes()) {
    for (size_t shard = 0; shard < shards_; ++shard) {
      Link(site, shard).Call(Args("HSET {}doc n 1 more 1 text word", site.TagOf(shard)));
    }
    Link(site, 0).Call("FT.CREATE always SCHEMA n NUMERIC text TEXT");
  }

  void Round() {
    const size_t absent = site_.prng().Below(shards_);
    site_.Kill(absent);
    const auto other = [&] { return (absent + 1 + site_.prng().Below(shards_ - 1)) % shards_; };
    for (int i = 0; i < 3; ++i) Change(other());
    const std::string synonym = fmt::format("synonym{}", ++rounds_);
    Link(site_, other()).Call(Args("FT.SYNUPDATE always group word {}", synonym));
    JudgePartial(other());
    site_.Start(absent);
    Link returned(site_, absent, Link::Errors::kAllPass);
    if (site_.prng().OneIn(2)) {
      site_.Await(CheckId::kRepliesTrue, kSpreadWithin, [&] {
        const std::string count = returned.Info("search", "search_number_of_indexes");
        return count == std::to_string(1 + indexes_.size())
                   ? ""
                   : "the node that was down has " + count + " indexes";
      });
    }
    for (size_t node = 0; node < shards_; ++node) {
      Link link(site_, node, Link::Errors::kAllPass);
      site_.Await(CheckId::kErrorsJustified, kSpreadWithin,
                  [&] { return link.Call("FT.SEARCH always * LIMIT 0 0").text; });
    }
    JudgeNames(site_.prng().OneIn(2) ? absent : other());
    const Words query = Args("FT.SEARCH always {} LIMIT 0 0", synonym);
    const Reply reply = Link(site_, other()).Call(query);
    Require(reply.elements[0].text == std::to_string(shards_), query, "misses the synonym");
  }

 private:
  void Change(size_t node) {
    Link link(site_, node);
    const std::string name = fmt::format("i{}", site_.prng().Below(3));
    const uint64_t choice = site_.prng().Below(4);
    if (!indexes_.contains(name)) {
      link.Call(Args("FT.CREATE {} SCHEMA n NUMERIC", name));
      indexes_[name] = false;
    } else if (choice == 0) {
      link.Call(Args("FT.ALIASUPDATE alias {}", name));
      aliased_ = name;
    } else if (choice == 1 && !indexes_[name]) {
      link.Call(Args("FT.ALTER {} SCHEMA ADD more NUMERIC", name));
      indexes_[name] = true;
    } else {
      link.Call(Args("FT.DROPINDEX {}", name));
      indexes_.erase(name);
      if (aliased_ == name) aliased_.clear();
    }
  }

  void Require(bool holds, const Words& command, std::string_view otherwise) {
    site_.Judge(CheckId::kRepliesTrue,
                holds ? "" : fmt::format("{} {}", Shown(command), otherwise));
  }

  void JudgePartial(size_t node) {
    Link link(site_, node, Link::Errors::kAllPass);
    const Words whole = Args("FT.SEARCH always * LIMIT 0 0 TIMEOUT 200");
    Require(ErrorCode(link.Call(whole).text) == "CLUSTERDOWN", whole,
            "does not fail without a shard");
    const Words some = Args("FT.SEARCH always word SOMESHARDS WITHWARNINGS");
    const Reply reply = link.Call(some);
    Require(!reply.IsError() && reply.elements[1].elements.size() == 1, some, "has no warning");
    Require(reply.elements[0].elements[0].text == std::to_string(shards_ - 1), some,
            "lacks a shard that lives");
  }

  void JudgeNames(size_t node) {
    Link link(site_, node, Link::Errors::kAllPass);
    for (const std::string name : {"alias", "i0", "i1", "i2"}) {
      const auto index = indexes_.find(name == "alias" ? aliased_ : name);
      const Words query = Args("FT.SEARCH {} @more>0 LIMIT 0 0", name);
      const Reply reply = link.Call(query);
      if (index == indexes_.end()) {
        Require(reply.text.starts_with("ERR Unknown index"), query, "finds a dropped name");
      } else if (!index->second) {
        Require(reply.text.find("'more'") != std::string::npos, query, "replies " + reply.text);
      } else {
        Require(!reply.IsError() && reply.elements[0].text == std::to_string(shards_), query,
                "misses the added field " + reply.text);
      }
    }
  }

  Site& site_;
  const size_t shards_;
  std::map<std::string, bool> indexes_;  // whether each has the field `more`
  std::string aliased_;
  int rounds_ = 0;
};

// No byte makes a float infinite.
std::string DrawVector(Prng& prng, size_t bytes) {
  std::string vector;
  while (vector.size() < bytes) vector += static_cast<char>(56 + prng.Below(8));
  return vector;
}

class SearchFailoverDrill {
 public:
  explicit SearchFailoverDrill(Site& site) : site_(site), cluster_(site, /*tags=*/1) {
    Link primary(site, cluster_.PrimaryOf(0));
    primary.Call(
        "FT.CREATE idx SCHEMA v VECTOR HNSW 10 TYPE UINT8 DIM 2 DISTANCE_METRIC L2 M 6 "
        "EF_CONSTRUCTION 24");
    Commands writes;
    for (size_t n = 0; n < kDocuments; ++n) writes.push_back(Write(n));
    primary.Pipeline(writes);
  }

  void Round() {
    cluster_.AwaitReplicas();
    Link replica(site_, cluster_.ReplicaOf(0), Link::Errors::kAllPass);
    bool loading = true;
    site_.Together(2, [&](size_t role) {
      if (role == 0) {
        replica.Call("DEBUG RELOAD");
        loading = false;
      }
      Link primary(site_, cluster_.PrimaryOf(0));
      for (size_t left = site_.prng().Below(20); role == 1 && loading && left > 0; --left) {
        primary.Call(Write(site_.prng().Below(kDocuments)));
      }
    });
    cluster_.AwaitReplicas();
    AwaitRebuild(replica);
    if (site_.prng().OneIn(4)) {
      cluster_.FailOver(0, /*kills=*/true, Args("FT.SEARCH idx * LIMIT 0 0"));
    } else {
      FailOverEarly(replica);
    }
    JudgeNeighbors();
  }

 private:
  static constexpr size_t kDocuments = 1500;  // more than a load reads at once
  static constexpr std::string_view kRebuilding = "search_rebuilding_indexes";

  static std::string KeyOf(size_t n) { return fmt::format("{}{}", MovingCluster::Tag(0), n); }
  // No two documents have the same vector.
  Words Write(size_t n) {
    vectors_[n] = {static_cast<char>(n % 40 * 4 + site_.prng().Below(2)),
                   static_cast<char>(n / 40 * 4 + site_.prng().Below(2))};
    return {"HSET", KeyOf(n), "v", vectors_[n]};
  }

  void AwaitRebuild(Link& link) {
    site_.Await(CheckId::kRepliesTrue, kSpreadWithin, [&] {
      return link.Info("search", kRebuilding) == "0" ? "" : "an index is rebuilt for ever";
    });
  }

  void FailOverEarly(Link& replica) {
    const std::vector<Reply> replies = replica.Pipeline(
        {{"DEBUG", "RELOAD"}, {"INFO", "search"}, {"CLUSTER", "FAILOVER"}, {"INFO", "search"}});
    const bool refused = replies[2].text.find("rebuilding") != std::string::npos;
    std::string wrong;
    if (refused && InfoField(replies[1].text, kRebuilding) == "0") {
      wrong = "a replica refuses a failover for a rebuild that INFO does not show";
    } else if (!replies[2].IsError() && InfoField(replies[3].text, kRebuilding) != "0") {
      wrong = "a replica accepts a planned failover while it rebuilds its index";
    }
    site_.Judge(CheckId::kRepliesTrue, wrong);
    if (replies[2].IsError()) AwaitRebuild(replica);
    cluster_.FailOver(0, /*kills=*/false, Args("FT.SEARCH idx * LIMIT 0 0"));
  }

  void JudgeNeighbors() {
    Link link(site_, cluster_.PrimaryOf(0));
    for (int i = 0; i < 30; ++i) {
      const size_t n = site_.prng().Below(kDocuments);
      const std::string found =
          FlatText(link.Call(Words{"FT.SEARCH", "idx", "*=>[KNN 1 @v $q EF_RUNTIME 40]",
                                   "NOCONTENT", "PARAMS", "2", "q", vectors_[n]}));
      site_.Judge(CheckId::kRepliesTrue,
                  found == "1 " + KeyOf(n)
                      ? ""
                      : fmt::format("the vector of {} finds '{}'", KeyOf(n), found));
    }
  }

  Site& site_;
  MovingCluster cluster_;
  std::map<size_t, std::string> vectors_;
};

}  // namespace

void SearchFailover(Site& site) {
  SearchFailoverDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

void SearchDefinitions(Site& site) {
  SearchDefinitionsDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

void SearchGraph(Site& site) {
  Link primary(site, 0);
  Link replica(site, 1);
  AwaitReplica(site, 0, 1);
  // The index keeps the first in full, the second in 4 bits an element and the third in 8.
  using Kind = std::pair<std::string_view, size_t>;
  const auto [type, bytes] =
      site.Pick<Kind>({{"UINT8 DIM 8", 8}, {"INT8 DIM 128", 128}, {"FLOAT32 DIM 32", 128}});
  primary.Call(
      Args("FT.CREATE idx SCHEMA v VECTOR HNSW 12 TYPE {} DISTANCE_METRIC L2 M 2 EF_CONSTRUCTION 4 "
           "EF_RUNTIME 1",
           type));
  for (int64_t round = 0; round < site.settings().rounds; ++round) {
    Commands writes;
    while (writes.size() < 100) {
      const std::string key = fmt::format("d:{}", site.prng().Below(200));
      const std::string vector = DrawVector(site.prng(), bytes);
      writes.push_back(site.prng().OneIn(8) ? Words{"DEL", key} : Words{"HSET", key, "v", vector});
    }
    if (site.prng().OneIn(2)) {
      writes.insert(writes.begin(), {"MULTI"});
      writes.push_back({"EXEC"});
    }
    primary.Pipeline(writes);
    AwaitReplica(site, 0, 1);
    for (int i = 0; i < 10; ++i) {
      const Words query = {"FT.SEARCH",
                           "idx",
                           "*=>[KNN 2 @v $q]",
                           "NOCONTENT",
                           "PARAMS",
                           "2",
                           "q",
                           DrawVector(site.prng(), bytes)};
      const Reply expected = primary.Call(query);
      site.Judge(CheckId::kCopiesEqual,
                 replica.Call(query) == expected ? "" : "the replica has built another graph");
    }
  }
}

}  // namespace norn::scenarios::workloads
