// The steps `rekey`, `switch` and `user`.

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "scenarios/testbed/operations/steps/script_steps.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"

namespace norn::scenarios::workloads {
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
    if (!site.host(node).serving()) return fmt::format("secret: node{} does not run", node);
    // Without a limit that could leave a command behind, to run after the next one.
    const Answer answer = Caller(site, kReachedWithin).Ask(node, Commands{set});
    if (answer.ok() || !site.is_present(node)) return std::string();
    return fmt::format("secret: node{} does not take it: {}", node, answer.text());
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

std::string PatternOfChange(size_t change) { return fmt::format("~change{}:*", change); }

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
  const Door door = SentinelDoor(site).With(NormalDoor(site).greeting);
  if (door.nodes.empty()) return stage.Idle("there is no sentinel-port");
  Disruption& disruption = stage.Begin(node, cost::kHandOver);
  const Answer answer = PortClient(site, door.At(node), kOrderTimeout)
                            .Ask({{"SENTINEL", "FAILOVER", SentinelName(site)}});
  stage.Tell(fmt::format("node{} to SENTINEL FAILOVER: {}", node, answer.text()));
  disruption.ended = site.Now() + (answer.answered() ? Duration() : stage.recovery);
  return answer.ok();
}

bool ChangeSharedUser(Stage& stage, size_t node) {
  const Door door = EndpointDoor(stage.site);
  if (std::ranges::count(door.nodes, node) == 0) return stage.Idle("that node has no endpoint");
  const size_t change = stage.user_changes.size();
  stage.user_changes.push_back(false);
  const Words command = {"ACL", "SETUSER", "shared", "on", ">password", PatternOfChange(change)};
  const Answer answer = PortClient(stage.site, door.At(node), kPatientTimeout).Ask({command});
  stage.Tell(fmt::format("node{} to {}: {}", node, Shown(command), answer.text()));
  stage.user_changes[change] = answer.ok();
  return answer.sent;
}

std::string SharedUserDiffers(Stage& stage) {
  Caller caller(stage.site, kOrderTimeout);
  std::optional<std::string> first;
  for (const size_t node : stage.site.PresentNodes()) {
    const Answer answer = caller.Ask(node, "ACL GETUSER shared");
    if (!answer.ok()) return fmt::format("users: node{} does not show them", node);
    const std::string user = FlatText(answer.replies[0]);
    if (user != first.value_or(user)) {
      return fmt::format("users: node{} has [{}], and another [{}]", node, user, *first);
    }
    first = user;
    for (size_t change = 0; change < stage.user_changes.size(); ++change) {
      const std::string pattern = PatternOfChange(change);
      if (!stage.user_changes[change] || user.find(pattern) != std::string::npos) continue;
      return fmt::format("users: node{} lacks {}, which was acknowledged", node, pattern);
    }
  }
  return "";
}

}  // namespace norn::scenarios::workloads
