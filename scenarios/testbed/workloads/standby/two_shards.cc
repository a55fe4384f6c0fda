// The exclusive workloads of a shard and its standby. README.md lists their checks.

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "engine/base/number.h"
#include "scenarios/testbed/workloads/standby/regions.h"

namespace norn::scenarios::workloads {
namespace {

// ---- while the standby follows ----

// An asynchronous source may lose writes in a fault, and its standby is right to block then.
void HealRegions(Regions& regions, bool was_struck) {
  const bool may_lose = was_struck && !regions.is_synchronous();
  if (may_lose) regions.ExcuseWrites();
  regions.AwaitEqual(may_lose);
  if (may_lose) return regions.ExcuseWrites();
  regions.JudgeWrites(regions.source(), Instant::Never(), regions.is_synchronous());
}

void StrikeSourcePrimary(Regions& regions) {
  Site& site = regions.site();
  const Act act = regions.DrawAct();
  // The standby must leave a silent primary by itself.
  const auto follows_successor = [&] {
    if (act != Act::kPause || !regions.is_synchronous()) return;
    const size_t first = regions.writes().size();
    site.Await(CheckId::kCopiesEqual, kRegionsHealWithin, [&] {
      const std::optional<size_t> copy = regions.PrimaryOf(regions.standby());
      const auto is_there = [&](const Regions::Write& write) {
        return site.host(*copy).Peek(0, write.key).value_or(KeyState()).digest != 0;
      };
      const bool follows =
          copy && std::ranges::any_of(std::span(regions.writes()).subspan(first), is_there);
      return follows ? "" : "unequal: the standby stays with a silent primary";
    });
  };
  regions.Strike(act, regions.AwaitPrimary(regions.source()),
                 Duration::Millis(site.Pick({20, 1500, 1500})), follows_successor);
  HealRegions(regions, /*was_struck=*/true);
}

// The standby's own failover happens while its source is out of reach.
void StrikeStandbyPrimary(Regions& regions) {
  Balancer& source = regions.address(regions.source());
  const bool is_cut = regions.site().prng().OneIn(2);
  if (is_cut) source.SetCut(true);
  regions.Strike(regions.DrawAct(), regions.AwaitPrimary(regions.standby()),
                 Duration::Millis(1500));
  if (is_cut) source.SetCut(false);
  HealRegions(regions, /*was_struck=*/false);
}

void LeadToEmptyShard(Regions& regions) {
  Site& site = regions.site();
  ServerHost& empty = site.StartSpareServer(OptionsOfRegion());
  auto stream = site.env().network().Connect(fmt::format("{}:{}", empty.node()->ip(), kServerPort),
                                             Instant::Never());
  net::RespClient client(std::move(stream).value());
  client.Send("CLUSTER ADDSLOTSRANGE 0 16383\r\n", Instant::Never());
  client.Read(Instant::Never());

  const Instant cut_at = site.Now() - Duration::Millis(500);
  Balancer& source = regions.address(regions.source());
  source.SetTargets(Balancer::EndpointsOf({&empty}, std::string(kRegionEndpointPort)));
  const auto await_block = [&] {
    site.Await(CheckId::kRepliesTrue, kRegionsHealWithin, [&] {
      const std::string state = regions.StandbyState(regions.standby());
      if (state == "blocked") return std::string();
      const std::optional<size_t> copy = regions.PrimaryOf(regions.standby());
      const bool is_empty =
          copy && Caller(site, Duration::Seconds(1)).Ask(*copy, "DBSIZE").text() == "0";
      if (state == "streaming" && is_empty)
        site.Abort(CheckId::kRepliesTrue, "erased: the standby has copied an empty shard");
      return fmt::format("erased: the state of a standby of an empty shard is \"{}\"", state);
    });
    regions.JudgeWrites(regions.standby(), cut_at, /*shown=*/false);
  };
  await_block();
  regions.Strike(Act::kKill, regions.AwaitPrimary(regions.standby()), Duration::Millis(1500));
  await_block();
  source.SetTargets(regions.EndpointsOf(regions.source()));
  site.Outside([&empty] { empty.Crash({}); });
  HealRegions(regions, /*was_struck=*/false);
}

// The standby needs a full sync that is larger than all buffers on its way, and takes none of it.
void StallFullSync(Regions& regions) {
  constexpr size_t kValues = 24;
  constexpr size_t kValueBytes = size_t{64} * 1024;
  Site& site = regions.site();
  Balancer& source = regions.address(regions.source());
  const size_t primary = regions.AwaitPrimary(regions.source());
  Caller caller(site, Duration::Seconds(1));
  const auto write = [&](const Words& command) {
    const Answer answer = caller.Ask(primary, Commands{command});
    site.Judge(
        CheckId::kRepliesTrue,
        answer.ok() ? "" : fmt::format("delayed: {} gets \"{}\"", Shown(command), answer.text()));
  };
  source.SetCut(true);
  write({"CONFIG", "SET", "repl-backlog-size", "16kb"});
  Words erase = {"DEL"};
  for (size_t i = 0; i < kValues; ++i) {
    std::string value(kValueBytes, '\0');
    for (char& byte : value) byte = static_cast<char>(site.prng().Next());
    erase.push_back(fmt::format("large{}", i));
    write({"SET", erase.back(), value});
  }
  source.StallFeeds(true);
  source.SetCut(false);
  site.Await(CheckId::kRepliesTrue, kRegionsHealWithin, [&] {
    const std::string listed = regions.Info(primary, "standby0");
    return listed.contains("state=syncing") ? "" : "the source lists its standby as " + listed;
  });
  site.Sleep(Duration::Millis(300));
  write({"SET", "beside", "1"});

  const auto nodes = Regions::NodesOf(regions.source());
  const size_t replica = *std::ranges::find_if(nodes, [&](size_t node) { return node != primary; });
  regions.Strike(Act::kWipe, replica, Duration::Millis(20));
  site.Await(CheckId::kRepliesTrue, Duration::Seconds(10), [&] {
    return regions.Info(replica, "master_link_status") == "up"
               ? ""
               : "delayed: a replica's full sync waits for a stalled standby";
  });
  source.StallFeeds(false);
  regions.AwaitEqual(/*may_block=*/false);
  write(erase);
  write({"CONFIG", "SET", "repl-backlog-size", "10mb"});
  HealRegions(regions, /*was_struck=*/false);
}

// ---- the operations ----

void SwitchOver(Regions& regions, bool is_first) {
  Site& site = regions.site();
  const size_t from = regions.source();
  const Words to = regions.AddressArgs(regions.standby());
  // A replica that has had a full sync lately links again only after a second, and later after several.
  const bool is_hasty = site.prng().OneIn(2);
  const Words command = Args("FAILOVER TO {} {} TIMEOUT {}", to[0], to[1], is_hasty ? 400 : 2500);
  std::string reply;
  const bool was_struck = regions.StrikeDuring([&] { reply = regions.Order(from, command); });
  if (!was_struck && !is_hasty && is_first)
    site.Judge(CheckId::kRepliesTrue, reply == "OK" ? "" : "refused: " + reply);
  const bool may_lose = was_struck && !regions.is_synchronous();
  site.Await(CheckId::kRepliesTrue, kRegionsHealWithin, [&] {
    reply = regions.Order(from, command);
    if (reply == "OK") return std::string();
    // A shard has lost writes that the other has, or has forgotten its promotion.
    const bool is_stuck = regions.StandbyState(0) == "blocked" ||
                          regions.StandbyState(1) == "blocked" || reply.contains("is the standby");
    if (!may_lose || !is_stuck) return "unfinished: " + reply;
    regions.AllowTwoWriters();
    const std::string forced = regions.Order(1 - from, SplitArgs("REPLICAOF NO ONE FORCE"));
    if (forced != "OK") return "unfinished: " + forced;
    regions.SwapRoles();
    regions.OrderStandby(/*force=*/true);
    regions.SwapRoles();
    return std::string();
  });
  regions.SwapRoles();
  HealRegions(regions, was_struck);
}

// Returns the latest time before which the refusal promises all writes.
Instant RefusePromotion(Regions& regions) {
  Site& site = regions.site();
  const Instant asked_at = site.Now();
  const std::string reply = regions.Order(regions.standby(), SplitArgs("REPLICAOF NO ONE"));
  const Words words = SplitArgs(reply);
  const auto unit = std::ranges::find(words, "ago.");
  const std::optional<int64_t> age_s =
      unit - words.begin() < 2 || unit == words.end() ? std::nullopt : ParseInt64(*(unit - 2));
  if (!reply.starts_with('-') || !age_s)
    site.Abort(CheckId::kRepliesTrue, "a promotion without FORCE replies " + reply);
  return asked_at - Duration::Seconds(*age_s + 1);
}

// The stream stalls for a while before the source is lost, and the source takes writes that the standby never gets.
void LoseSourceAndPromote(Regions& regions, bool strikes) {
  Site& site = regions.site();
  Balancer& source = regions.address(regions.source());
  site.Sleep(Duration::Millis(site.prng().Between(0, 1500)));
  source.StallFeeds(true);
  site.Sleep(Duration::Millis(site.prng().Between(200, 4000)));
  regions.SetWriting(false);
  source.SetCut(true);
  source.StallFeeds(false);
  site.Sleep(Duration::Millis(100));

  const Instant promised_until = RefusePromotion(regions);
  regions.AllowTwoWriters();
  const size_t standby = regions.standby();
  const auto force = [&] { regions.Order(standby, SplitArgs("REPLICAOF NO ONE FORCE")); };
  strikes ? static_cast<void>(regions.StrikeDuring(force)) : force();
  site.Await(CheckId::kRepliesTrue, kRegionsHealWithin, [&] {
    if (regions.TakesWrites(standby)) return "";
    force();
    return "unfinished: the promoted standby takes no writes";
  });
  regions.JudgeWrites(standby, promised_until, /*shown=*/false);
  regions.ExcuseWrites();
  regions.SwapRoles();
}

bool IsSetAside(Regions& regions, const std::string& key) {
  return std::ranges::any_of(Regions::NodesOf(regions.standby()), [&](size_t node) {
    const sim::SimDisk& disk = regions.site().host(node).disk();
    return std::ranges::any_of(disk.FilesIn("."), [&](const std::string& path) {
      return path.contains(".aside-") && disk.Contents(path).contains(key);
    });
  });
}

void RejoinFormerSource(Regions& regions, bool strikes) {
  Site& site = regions.site();
  site.Await(CheckId::kCopiesEqual, kRegionsHealWithin, [&] {
    const size_t primary = regions.AwaitPrimary(regions.source());
    const bool is_alone = regions.is_synchronous() && regions.Info(primary, "sync_replicas") == "0";
    return is_alone ? "unhealed: the promoted shard has no in-sync replica" : "";
  });
  const size_t former = regions.standby();
  const std::string unsent = regions.writes().back().key;
  const bool was_acknowledged = regions.writes().back().acknowledged != Instant::Never();
  const Words to = regions.AddressArgs(regions.source());
  const std::string reply = regions.Order(former, Args("REPLICAOF {} {}", to[0], to[1]));
  site.Judge(CheckId::kRepliesTrue,
             reply.contains("FORCE") ? "" : "erased: REPLICAOF replies " + reply);
  const auto rejoin = [&] {
    regions.Order(former, Args("REPLICAOF {} {} FORCE", to[0], to[1]));
    const Instant until = site.Now() + Duration::Seconds(2);
    while (regions.StandbyState(former) != "streaming" && site.Now() < until)
      site.Sleep(Duration::Millis(50));
  };
  strikes ? static_cast<void>(regions.StrikeDuring(rejoin)) : rejoin();
  site.Await(CheckId::kCopiesEqual, kRegionsHealWithin, [&] {
    if (regions.StandbyState(former) == "streaming") return "";
    rejoin();
    return "unfinished: the former source does not follow";
  });
  regions.address(former).SetCut(false);
  regions.SetWriting(true);
  site.Sleep(Duration::Millis(200));
  regions.AwaitEqual(/*may_block=*/true);
  regions.JudgeWrites(regions.source(), Instant::Never(), /*shown=*/false);
  if (site.Option("appendonly", "no") != "yes" || !was_acknowledged) return;
  site.Judge(CheckId::kRepliesTrue,
             IsSetAside(regions, unsent) ? "" : fmt::format("not aside: no file has {}", unsent));
}

}  // namespace

void StandbyShard(Site& site) {
  Regions regions(site);
  regions.Run([&] {
    for (int64_t round = 0; round < site.settings().rounds; ++round) {
      site.Sleep(Duration::Millis(site.prng().Between(600, 900)));
      site.Pick({StrikeSourcePrimary, StrikeSourcePrimary, StrikeSourcePrimary, StrikeSourcePrimary,
                 StrikeStandbyPrimary, LeadToEmptyShard, StallFullSync})(regions);
    }
  });
}

void Switchovers(Site& site) {
  Regions regions(site);
  regions.Run([&] {
    for (int64_t round = 0; round < site.settings().rounds; ++round) {
      site.Sleep(Duration::Millis(site.prng().Between(100, 300)));
      SwitchOver(regions, /*is_first=*/round == 0);
    }
  });
}

void Promotion(Site& site) {
  Regions regions(site);
  regions.Run([&] {
    LoseSourceAndPromote(regions, /*strikes=*/true);
    RejoinFormerSource(regions, /*strikes=*/false);
  });
}

void Rejoin(Site& site) {
  Regions regions(site);
  regions.Run([&] {
    LoseSourceAndPromote(regions, /*strikes=*/false);
    RejoinFormerSource(regions, /*strikes=*/true);
  });
}

}  // namespace norn::scenarios::workloads
