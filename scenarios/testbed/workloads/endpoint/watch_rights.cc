// The user `few` may write the keys `open` on every node, and the keys `atN` only on node N. Whatever else it sends through an endpoint
// must be refused, also where only the key's owner can know that. It may run KEYS only at nodes without data.

#include <array>
#include <string>
#include <utility>

#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kRightsPause = Duration::Millis(60);
constexpr Duration kRightsTimeout = Duration::Millis(400);

// '#' is the hash tag, '~' a blank, and '@' the number of the endpoint's node. Each would write a key that the user may not.
constexpr auto kForbiddenWrites = std::to_array<std::string_view>({
    "SET #closed x",
    "APPEND #open x",
    "EVAL return~redis.call('SET','#closed','x') 1 #open",
    "EVAL return~redis.call('APPEND',KEYS[1],'x') 1 #open",
    "SET #at@ x",
    "SET #at@ x",
    "MSET #at@ x #open x",
    "EVAL return~redis.call('SET',KEYS[1],'x') 1 #at@",
});

class RightsWatch {
 public:
  RightsWatch(Stage& stage, Door door)
      : stage_(stage), site_(stage.site), door_(std::move(door)), admin_(site_, kRightsTimeout) {
    door_.greeting = {{"AUTH", "few", "few-password"}};
    for (size_t node = 0; node < site_.nodes(); ++node) Define(node);
  }

  void Round() {
    Define(site_.prng().Below(site_.nodes()));  // it may have restarted
    const size_t node = door_.nodes[site_.prng().Below(door_.nodes.size())];
    const std::string_view form = kForbiddenWrites[site_.prng().Below(kForbiddenWrites.size())];
    if (form.find('@') != std::string_view::npos && MayOwn(node)) return;
    const bool asks_all = site_.is_proxy(node) && site_.prng().OneIn(4);
    const Words forbidden = asks_all ? Args("KEYS none") : Fill(form, node);
    Commands commands = {forbidden};
    if (site_.prng().OneIn(4)) commands = {{"MULTI"}, forbidden, {"EXEC"}};
    PortClient client(site_, door_.At(node), kPatientTimeout);
    const Commands allowed = {Fill("SET #open x", node)};
    const Answer first = client.Ask(allowed);
    // ACL LOAD deletes the user.
    if (!site_.settings().users) JudgeUndisturbed(stage_, allowed, first);
    const Answer answer = client.Ask(commands);
    if (!answer.answered() || (form.find('@') != std::string_view::npos && MayOwn(node))) return;
    const Reply& last = answer.replies.back();
    const Reply& reply = last.elements.size() == 1 ? last.elements[0] : last;
    site_.Judge(CheckId::kOptionsHold,
                reply.IsError() ? ""
                                : fmt::format("rights: through node{} the user few ran {}", node,
                                              Shown(forbidden)));
  }

 private:
  void Define(size_t node) {
    admin_.Ask(node, fmt::format("ACL SETUSER few reset on >few-password ~*open ~*at{} +set +mset "
                                 "+eval +multi +exec {}keys rate={}",
                                 node, site_.is_proxy(node) ? '+' : '-', rate_));
  }

  // The watched tag stays with shard 0, and nodes change their shard only in ways that need mending, or when it has lost its slots.
  bool MayOwn(size_t node) const {
    if (site_.is_proxy(node)) return false;
    const ClusterLayout& layout = site_.settings().layout;
    return layout.ShardOf(static_cast<NodeNumber>(node)) == 0 ||
           stage_.allowances.ForNode(cost::kMending | cost::kRuin, node, Instant{0}) ||
           (!layout.IsPrimary(static_cast<NodeNumber>(node)) && !stage_.only_planned);
  }

  Words Fill(std::string_view form, size_t node) const {
    std::string line;
    for (const char c : form) {
      line += c == '#'   ? stage_.tags[kWatchedTag]
              : c == '@' ? std::to_string(node)
                         : std::string{c};
    }
    return stage_.Expand(SplitArgs(line));
  }

  Stage& stage_;
  Site& site_;
  Door door_;
  Caller admin_;
  const int rate_ = site_.Pick({0, 0, 5, 50});  // a user that is slowed gets the same replies
};

}  // namespace

void WatchRights(Stage& stage) {
  const Door door = EndpointDoor(stage.site);
  if (door.nodes.empty()) return;
  for (RightsWatch watch(stage, door); !stage.calm; stage.site.Sleep(kRightsPause)) watch.Round();
}

}  // namespace norn::scenarios::workloads
