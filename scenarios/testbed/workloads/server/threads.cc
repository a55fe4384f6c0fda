// What threads must not show to clients: a stale copy of a hot string, a waiter that starves, and a replica between two prefixes of its
// stream.

#include <fmt/format.h>
#include <algorithm>
#include <array>
#include <iterator>
#include <set>
#include <string>
#include <utility>
#include <vector>
#include "engine/base/number.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

int64_t VersionOf(const Reply& reply) { return ParseInt64(reply.text).value_or(0); }

// One client writes rising versions to all keys at once. No read may return an older one than was known at that node when it was sent.
class HotReads {
 public:
  explicit HotReads(Site& site)
      : site_(site), tag_(site.is_cluster() ? "{" + site.TagOf(0) + "}" : "") {
    for (size_t node = 0; node < known_.size(); ++node)
      std::ranges::move(LinksToEveryThread(site, node), std::back_inserter(readers_));
    for (Link& reader : readers_) {
      if (site.is_cluster()) reader.Call("READONLY");
    }
    subscriber_.Call("SUBSCRIBE versions");
  }

  void Round() {
    constexpr int kWrites = 24;
    bool writes = true;
    site_.Together(1 + readers_.size(), [&](size_t client) {
      while (client > 0 && writes) Read(readers_[client - 1]);
      for (int i = 0; i < kWrites && client == 0; ++i) Write();
      writes = false;
    });
  }

 private:
  static constexpr size_t kKeys = 16;

  // Key 0 is the hot one.
  std::string KeyOf(size_t i) const { return fmt::format("{}key:{}", tag_, i); }

  void Write() {
    const std::string version = std::to_string(++version_);
    Words mset = {"MSET"};
    for (size_t i = 0; i < kKeys; ++i) mset.insert(mset.end(), {KeyOf(i), version});
    if (site_.prng().OneIn(8)) {
      AnnounceAndWrite(mset);
    } else {
      writer_.Call(mset);
    }
    known_[0] = version_;
    site_.Sleep(Duration::Micros(site_.prng().Between(0, 200)));
  }

  // A subscriber that hears of the transaction must find its write.
  void AnnounceAndWrite(const Words& mset) {
    const Commands transaction = {
        {"MULTI"}, {"PUBLISH", "versions", "next"}, {"DEBUG", "SLEEP", "0.001"}, mset, {"EXEC"}};
    writer_.Send(transaction);
    subscriber_.Read(transaction[1]);
    known_[0] = version_;
    for (const Words& command : transaction) writer_.Read(command);
  }

  void Read(Link& link) {
    Prng& prng = site_.prng();
    Commands reads(1 + prng.Below(8), Words{"GET", KeyOf(0)});
    for (Words& read : reads) {
      if (prng.OneIn(2))
        read = {"MGET", KeyOf(0), KeyOf(prng.Below(kKeys)), KeyOf(prng.Below(kKeys))};
    }
    int64_t& known = known_[link.node()];
    int64_t least = known;
    for (const Reply& reply : link.Pipeline(reads)) {
      const int64_t version = VersionOf(reply.elements.empty() ? reply : reply.elements[0]);
      std::string wrong;
      if (version < least)
        wrong =
            fmt::format("stale: node{} returns version {} after {}", link.node(), version, least);
      for (const Reply& element : reply.elements) {
        if (VersionOf(element) != version) wrong = "torn: MGET saw half of an MSET";
      }
      site_.Judge(CheckId::kRepliesTrue, wrong);
      least = version;
    }
    known = std::max(known, least);
  }

  Site& site_;
  const std::string tag_;
  Link writer_{site_, 0};
  Link subscriber_{site_, 0};
  std::vector<Link> readers_;
  int64_t version_ = 0;
  std::array<int64_t, 2> known_ = {};  // at the primary and at its replica
};

// One pipeline of slow transactions takes its tokens again as soon as it has released them. Each reader must get in between.
void CheckStarvation(Site& site) {
  constexpr int64_t kTransactions = 60;
  constexpr int64_t kOvertakingsMax = 30;
  Commands pipeline;
  for (int64_t i = 0; i < kTransactions; ++i) {
    for (const char* const line : {"MULTI", "INCR turns", "DEBUG SLEEP 0.002", "EXEC"})
      pipeline.push_back(SplitArgs(line));
  }
  std::vector<Link> links = LinksToEveryThread(site, 0);
  site.Together(links.size(), [&](size_t client) {
    if (client == 0) links[0].Pipeline(pipeline);
    for (int64_t seen = 0; client > 0 && seen < kTransactions;) {
      const int64_t before = std::exchange(seen, VersionOf(links[client].Call("GET turns")));
      site.Judge(CheckId::kRepliesTrue,
                 seen - before <= kOvertakingsMax
                     ? ""
                     : fmt::format("starved: {} transactions overtook a GET", seen - before));
    }
  });
}

// Write number n sets key n % kKeys to n. So in any prefix of the stream, the keys have the latest kKeys numbers.
class PrefixReads {
 public:
  explicit PrefixReads(Site& site) : site_(site), readers_(LinksToEveryThread(site, 1)) {
    for (int64_t i = 0; i < kKeys; ++i) read_all_.push_back(KeyOf(i));
  }

  void Round() {
    constexpr int kPipelines = 16;
    bool writes = true;
    readers_[0].Call("BGSAVE SCHEDULE");
    site_.Together(1 + readers_.size(), [&](size_t client) {
      while (client > 0 && writes) Read(readers_[client - 1]);
      for (int i = 0; i < kPipelines && client == 0; ++i) Write();
      writes = false;
    });
    CompareReplicas(site_);
    AwaitFiles(readers_[0], site_);
  }

 private:
  static constexpr int64_t kKeys = 12;

  static std::string KeyOf(int64_t number) { return fmt::format("key:{}", number % kKeys); }

  Words NextWrite(const char* name, int keys) {
    Words write = {name};
    for (int i = 0; i < keys; ++i) {
      ++written_;
      write.insert(write.end(), {KeyOf(written_), std::to_string(written_)});
    }
    return write;
  }

  Commands NextRequest() {
    switch (site_.prng().Below(24)) {
      case 0:
        return {NextWrite("MSET", 2)};
      case 1:
        return {Args("SELECT 1"), Args("APPEND {} x", KeyOf(written_)), Args("SELECT 0")};
      case 2:
        return {Args("PUBLISH channel {}", written_)};
      case 3:
        return {Args("RPUSH a {}", written_), Args("LMOVE a b LEFT LEFT")};
      case 4:
      case 5:
        inside_transaction_.insert(written_ + 1);
        return {Args("MULTI"), NextWrite("SET", 1), NextWrite("SET", 1), Args("EXEC")};
      default:
        return {NextWrite("SET", 1)};
    }
  }

  void Write() {
    Commands pipeline;
    for (int64_t left = site_.prng().Between(1, 40); left > 0; --left)
      std::ranges::move(NextRequest(), std::back_inserter(pipeline));
    writer_.Pipeline(pipeline);
  }

  void Read(Link& link) {
    const Reply reply = link.Call(read_all_);
    if (reply.elements.empty()) return;  // an error, which the link has judged
    const auto [oldest, newest] = std::ranges::minmax(reply.elements, {}, VersionOf);
    const bool is_prefix = VersionOf(newest) - VersionOf(oldest) < kKeys &&
                           !inside_transaction_.contains(VersionOf(newest));
    site_.Judge(CheckId::kRepliesTrue,
                is_prefix ? ""
                          : fmt::format("prefix: the replica shows write {} beside write {}",
                                        newest.text, oldest.text));
  }

  Site& site_;
  Link writer_{site_, 0};
  std::vector<Link> readers_;
  Words read_all_ = {"MGET"};
  int64_t written_ = 0;
  std::set<int64_t> inside_transaction_;  // writes that no prefix ends with
};

}  // namespace

void HotStrings(Site& site) {
  AwaitReplica(site, 0, 1);
  HotReads reads(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) reads.Round();
  CheckStarvation(site);
}

void ParallelApply(Site& site) {
  AwaitReplica(site, 0, 1);
  Link replica(site, 1);
  AwaitFiles(replica, site);
  PrefixReads reads(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) reads.Round();
  // It resumes from its own files.
  site.Kill(1);
  site.Start(1);
  CompareReplicas(site);
}

}  // namespace norn::scenarios::workloads
