// The steps `rekey` and `switch`.

#include <string>
#include <utility>

#include "scenarios/drills/endpoint/port_client.h"
#include "scenarios/drills/script/script_steps.h"

namespace norn::scenarios::drills {
namespace {

// The longest step, and a start.
constexpr Duration kReachedWithin = Duration::Seconds(120);

// In the node's configuration, and in its process as soon as there is one.
void GiveSecrets(Site& site, size_t node, const std::string& secret, const std::string& previous) {
  site.host(node).SetOption("cluster-secret", secret);
  site.host(node).SetOption("cluster-secret-previous", previous);
  const Words set = {"CONFIG", "SET", "cluster-secret", secret, "cluster-secret-previous",
                     previous};
  site.Await(CheckId::kOptionsHold, kReachedWithin, [&] {
    if (!site.is_present(node)) return std::string();
    // Without a limit that could leave a command behind, to run after the next one.
    const Answer answer = Caller(site, kReachedWithin).Ask(node, Commands{set});
    return answer.ok() ? ""
                       : fmt::format("secret: node{} does not take it: {}", node, answer.text());
  });
}

void AwaitRenewedLinks(Site& site) {
  Caller caller(site, kOrderTimeout);
  for (size_t node = 0; node < site.nodes(); ++node) {
    site.Await(CheckId::kOptionsHold, kReachedWithin, [&] {
      const bool done =
          !site.is_present(node) || caller.Info(node, "cluster", "cluster_links_to_renew") == "0";
      return done ? "" : fmt::format("secret: node{} does not renew its links", node);
    });
  }
}

}  // namespace

bool ChangeSecret(Stage& stage, size_t first, Duration pause) {
  Site& site = stage.site;
  if (stage.secret.empty()) return stage.Idle("there is no secret, or it is being changed");
  const std::string old = std::exchange(stage.secret, "");
  const std::string fresh = fmt::format("another secret, of {} ns", site.Now().ns);
  for (const std::string& previous : {old, std::string()}) {
    for (size_t i = 0; i < site.nodes(); ++i) {
      GiveSecrets(site, (first + i) % site.nodes(), fresh, previous);
      site.Sleep(pause / static_cast<int64_t>(2 * site.nodes()));
    }
    if (!previous.empty()) AwaitRenewedLinks(site);
  }
  stage.secret = fresh;
  return true;
}

bool SwitchBySentinel(Stage& stage, size_t node) {
  Site& site = stage.site;
  const Door door = SentinelDoor(site);
  if (door.nodes.empty()) return stage.Idle("there is no sentinel-port");
  Deed& deed = stage.Begin(node, cost::kHandOver);
  const Answer answer = PortClient(site, door.At(node), kOrderTimeout)
                            .Ask({{"SENTINEL", "FAILOVER", SentinelName(site)}});
  stage.Tell(fmt::format("node{} to SENTINEL FAILOVER: {}", node, answer.text()));
  deed.ended = site.Now() + (answer.answered() ? Duration() : stage.recovery);
  return answer.ok();
}

}  // namespace norn::scenarios::drills
