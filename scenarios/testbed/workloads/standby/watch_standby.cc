// A lone server is the standby of the scenario's single shard, through a balancer. The copy is killed, cut off and stalled now and then,
// whatever the steps do to the shard. README.md lists the checks.

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/replication/handshake.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"
#include "scenarios/testbed/workloads/reference/loss_window.h"
#include "scenarios/testbed/workloads/standby/balancer.h"

namespace norn::scenarios::workloads {
namespace {

constexpr uint16_t kCopyBalancerPort = 7000;
constexpr Duration kCopyWriteTimeout = Duration::Millis(300);
// A full sync that has failed several times is retried after 30 s, and a silent link ends after repl-timeout.
constexpr Duration kCopyHealsWithin = Duration::Seconds(120);

class StandbyWatcher {
 public:
  StandbyWatcher(Stage& stage, const Door& door)
      : stage_(stage),
        site_(stage.site),
        balancer_(site_, kCopyBalancerPort, Balancer::EndpointsOf(HostsOf(door), door.port)),
        copy_(site_.StartSpareServer(OptionsOfCopy())) {}

  void Run() {
    site_.Together(2, [this](size_t i) { i == 0 ? KeepWriting() : KeepStriking(); });
    if (AwaitHealing(stage_)) {
      site_.Await(CheckId::kCopiesEqual, kCopyHealsWithin, [this] { return Inequality(); });
      JudgeShownWrites();
    }
    site_.Outside([this] { copy_.Crash({}); });
  }

 private:
  // A write that got no reply, and that the copy has shown.
  struct ShownWrite {
    std::string key;
    LossWindow window;
  };

  std::vector<const ServerHost*> HostsOf(const Door& door) const {
    std::vector<const ServerHost*> hosts;
    hosts.reserve(door.nodes.size());
    for (const size_t node : door.nodes) hosts.push_back(&site_.host(node));
    return hosts;
  }

  ServerOptions OptionsOfCopy() {
    ServerOptions options = {{"replicaof", balancer_.ip() + " " + balancer_.port()},
                             {"appendonly", site_.Pick<std::string>({"yes", "no"})}};
    if (site_.settings().users) {
      options.insert(options.end(), {{"primaryuser", "admin"}, {"primaryauth", "admin-password"}});
    }
    return options;
  }

  static bool Has(const ServerHost& host, const std::string& key) {
    return host.Peek(0, key).value_or(KeyState()).digest != 0;
  }

  void KeepWriting() {
    TagClient client(site_, kCopyWriteTimeout);
    for (uint64_t round = 0; !stage_.calm; ++round, site_.Sleep(Duration::Millis(50))) {
      ShownWrite write{fmt::format("{}standby{}", stage_.tags[kWatchedTag], round),
                       LossWindow(stage_, kWatchedTag)};
      const Answer answer = client.Try(kWatchedTag, {{"SET", write.key, "1"}});
      if (!answer.ok() && Has(copy_, write.key)) shown_.push_back(std::move(write));
    }
  }

  void KeepStriking() {
    while (!stage_.calm) {
      site_.Sleep(Duration::Millis(site_.prng().Between(200, 1500)));
      const int64_t fault = site_.prng().Between(0, 2);
      if (fault == 0) balancer_.SetCut(true);
      if (fault == 1) balancer_.StallFeeds(true);
      if (fault == 2) site_.Outside([this] { copy_.Crash({.unsynced = sim::UnsyncedFate::kAll}); });
      site_.Sleep(Duration::Millis(site_.prng().Between(10, 500)));
      if (fault == 0) balancer_.SetCut(false);
      if (fault == 1) balancer_.StallFeeds(false);
      if (fault == 2) site_.Outside([this] { copy_.Start(); });
    }
  }

  std::string AskCopy(const Words& command) {
    const Instant deadline = site_.Now() + Duration::Seconds(1);
    auto stream = site_.env().network().Connect(
        fmt::format("{}:{}", copy_.node()->ip(), kServerPort), deadline);
    if (!stream.ok()) return "";
    net::RespClient client(*std::move(stream));
    if (!client.Send(RespCommand(command), deadline)) return "";
    return client.Read(deadline).value_or(Reply()).text;
  }

  const ServerHost* Primary() const {
    for (const size_t node : site_.PresentNodes()) {
      const ServerHost& host = site_.host(node);
      if (host.TakesWrites() && host.view()->self().owns_slots()) return &host;
    }
    return nullptr;
  }

  std::string Inequality() {
    constexpr uint64_t kDigestBytesMax = uint64_t{64} << 20;
    const std::string state = InfoField(AskCopy({"INFO", "replication"}), "standby_state");
    // Steps may make the shard lose writes.
    if (state == "blocked") AskCopy({"REPLICAOF", balancer_.ip(), balancer_.port(), "FORCE"});
    const ServerHost* const primary = Primary();
    if (state != "streaming" || primary == nullptr || !copy_.serving())
      return fmt::format("unequal: the standby's state is \"{}\"", state);
    const bool is_equal = copy_.server()->DataDigest(kDigestBytesMax) ==
                          primary->server()->DataDigest(kDigestBytesMax);
    return is_equal ? "" : "unequal: the standby differs from its source";
  }

  // The copy equals the source by now.
  void JudgeShownWrites() {
    for (const ShownWrite& write : shown_) {
      if (!stage_.promised || write.window.MayHaveLostWrites()) continue;
      site_.Judge(CheckId::kRepliesTrue,
                  Has(copy_, write.key)
                      ? ""
                      : fmt::format("taken back: the source lacks {}, which the standby has shown",
                                    write.key));
    }
  }

  Stage& stage_;
  Site& site_;
  Balancer balancer_;
  ServerHost& copy_;
  std::vector<ShownWrite> shown_;
};

}  // namespace

void WatchStandby(Stage& stage) {
  const Door door = EndpointDoor(stage.site);
  if (door.nodes.empty() || !stage.site.is_single_shard() || stage.site.settings().tls) return;
  StandbyWatcher(stage, door).Run();
}

}  // namespace norn::scenarios::workloads
