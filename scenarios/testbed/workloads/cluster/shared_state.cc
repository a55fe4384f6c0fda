// Users, a role, options, libraries and a script change through any endpoint, while one node is cut off or down, all lose power, or a node joins.
//
// Each item has one writer, so the drill knows its value: that of the last acknowledged change, or of a later one whose outcome is
// unknown. All writers also add key patterns to one common user, which must lose none that was acknowledged.

#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "engine/replication/handshake.h"
#include "scenarios/testbed/run/link.h"
#include "scenarios/testbed/run/site.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kSharedWriters = 3;
constexpr Duration kSharedWithin = Duration::Seconds(40);
constexpr std::string_view kSharedScript = "return 1";
constexpr std::string_view kSharedScriptSha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";

struct SharedItem {
  enum class Kind : uint8_t { kUser, kRole, kOption, kLibrary, kScript };

  // An empty value deletes the item.
  Words Write(const std::string& value) const {
    if (kind == Kind::kOption) return {"CONFIG", "SET", name, value};
    if (kind == Kind::kScript) {
      return value.empty() ? Args("SCRIPT FLUSH")
                           : Words{"SCRIPT", "LOAD", std::string(kSharedScript)};
    }
    if (kind == Kind::kUser) {
      return value.empty() ? Args("ACL DELUSER {}", name)
                           : Args("ACL SETUSER {} reset on >pw +get ~<{}>", name, value);
    }
    if (kind == Kind::kRole) {
      return value.empty() ? Args("ACL DELROLE {}", name)
                           : Args("ACL SETROLE {} resetkeys +get ~<{}>", name, value);
    }
    if (value.empty()) return Args("FUNCTION DELETE {}", name);
    return {
        "FUNCTION", "LOAD", "REPLACE",
        fmt::format("#!lua name={0}\nredis.register_function('{0}', function() return '<{1}>' end)",
                    name, value)};
  }

  Words Read() const {
    if (kind == Kind::kOption) return Args("CONFIG GET {}", name);
    if (kind == Kind::kScript) return Args("SCRIPT EXISTS {}", kSharedScriptSha);
    if (kind == Kind::kUser) return Args("ACL GETUSER {}", name);
    if (kind == Kind::kRole) return Args("ACL GETROLE {}", name);
    return Args("FUNCTION LIST LIBRARYNAME {} WITHCODE", name);
  }

  std::string ValueIn(const Reply& reply) const {
    if (kind == Kind::kOption) return reply.elements.at(1).text;
    if (kind == Kind::kScript) return reply.elements.at(0).text == "1" ? "1" : "";
    const std::string text = FlatText(reply);
    const size_t open = text.find('<');
    return open == text.npos ? "" : text.substr(open + 1, text.find('>', open) - open - 1);
  }

  Kind kind;
  std::string name;
  std::set<std::string> possible = {""};
};

class SharedStateDrill {
 public:
  explicit SharedStateDrill(Site& site) : site_(site) {
    using Kind = SharedItem::Kind;
    for (size_t i = 0; i < kSharedWriters; ++i) {
      items_.push_back({Kind::kUser, fmt::format("user{}", i)});
    }
    items_.push_back({Kind::kLibrary, "lib0"});
    items_.push_back({Kind::kLibrary, "lib1"});
    items_.push_back({Kind::kScript, "script"});
    items_.push_back({Kind::kOption, "acllog-max-len", {"128"}});
    items_.push_back({Kind::kOption, "lfu-log-factor", {"10"}});
    items_.push_back({Kind::kRole, "role"});
    AwaitRest();
  }

  void Round() {
    const size_t victim = site_.prng().Below(site_.nodes());
    switch (site_.prng().Below(6)) {
      case 0:
        ChangeInPeace();
        break;
      case 1:
      case 2:
        CutOff(victim);
        break;
      case 3:
        Restart(victim);
        break;
      case 4:
        CutAllPower();
        break;
      default:
        Rejoin(victim);
    }
    AwaitRest();
  }

 private:
  // ---- what happens to the cluster ----

  // Each change is acknowledged, and then on every node.
  void ChangeInPeace() {
    in_peace_ = true;
    ChangeDuring([] {});
    in_peace_ = false;
  }

  // In half of the rounds it still reaches one node, and in some only one direction is cut.
  void CutOff(size_t victim) {
    const size_t spared = site_.prng().Below(2 * site_.nodes());
    const uint64_t open_way = site_.prng().Below(5);
    const auto block = [&](bool blocked) {
      for (size_t other = 0; other < site_.nodes(); ++other) {
        if (other == victim || other == spared) continue;
        if (open_way != 0) site_.Block(victim, other, blocked);
        if (open_way != 1) site_.Block(other, victim, blocked);
      }
    };
    ChangeDuring([&] { block(true); });
    site_.Sleep(site_.settings().node_timeout * 2);
    JudgeEndpoint(victim);
    block(false);
    JudgeEndpoint(victim);
  }

  void Restart(size_t victim) {
    ChangeDuring([&] { site_.CutPower(victim); });
    site_.Start(victim);
    JudgeEndpoint(victim);
  }

  void CutAllPower() {
    ChangeDuring([] {});
    for (size_t node = 0; node < site_.nodes(); ++node) site_.CutPower(node);
    for (size_t node = 0; node < site_.nodes(); ++node) site_.Start(node);
    JudgeEndpoint(site_.prng().Below(site_.nodes()));
  }

  // A replica leaves, and joins again as a new node while changes go on.
  void Rejoin(size_t victim) {
    Link link(site_, victim, Link::Errors::kAllPass);
    const Reply role = link.Call("ROLE");
    if (role.elements.at(0).text != "slave") return ChangeInPeace();
    size_t primary = 0;
    while (fmt::format("{}", site_.host(primary).node()->ip()) != role.elements.at(1).text)
      ++primary;
    const std::string primary_id = Link(site_, primary).Call("CLUSTER MYID").text;
    const std::string old_id = link.Call("CLUSTER MYID").text;
    link.Call("CLUSTER RESET HARD");
    const std::string left = FlatText(link.Call("ACL USERS"));
    site_.Judge(CheckId::kOptionsHold,
                left == "default" ? "" : "a node that was reset keeps the users " + left);
    for (size_t node = 0; node < site_.nodes(); ++node) {
      if (node != victim)
        Link(site_, node, Link::Errors::kAllPass).Call(Args("CLUSTER FORGET {}", old_id));
    }
    alone_ = victim;
    ChangeDuring(
        [&] { link.Call(Args("CLUSTER MEET {} {}", role.elements.at(1).text, kServerPort)); });
    site_.Await(CheckId::kOptionsHold, kSharedWithin, [&] {
      const Reply reply = link.Call(Args("CLUSTER REPLICATE {}", primary_id));
      return reply.IsError() ? reply.text : "";
    });
    alone_ = SIZE_MAX;
    JudgeEndpoint(victim);
  }

  // ---- changes ----

  void ChangeDuring(const std::function<void()>& event) {
    site_.Together(kSharedWriters + 1, [&](size_t writer) {
      if (writer == kSharedWriters) {
        site_.Sleep(Duration::Micros(site_.prng().Between(0, 60'000)));
        return event();
      }
      for (int i = 0; i < 5; ++i) {
        site_.Sleep(Duration::Micros(site_.prng().Between(0, 20'000)));
        const size_t item = writer + kSharedWriters * site_.prng().Below(4);
        item < items_.size() ? Change(items_[item]) : AddPattern();
      }
    });
  }

  enum class Outcome : uint8_t { kDone, kNotDone, kUnknown };

  Outcome SendToAnyEndpoint(const Words& command) {
    size_t node = site_.prng().Below(site_.nodes());
    if (node == alone_) node = (node + 1) % site_.nodes();
    const std::optional<Reply> reply = AskEndpoint(node, command);
    if (reply && !reply->IsError()) return Outcome::kDone;
    if (reply && reply->text == "ERR Library not found") return Outcome::kNotDone;
    const std::string error = reply ? reply->text : "no reply";
    if (in_peace_ || error.starts_with("ERR")) {
      site_.Judge(CheckId::kErrorsJustified, fmt::format("{}: {}", Shown(command), error));
    }
    return !reply || error.starts_with("UNCOMMITTED") ? Outcome::kUnknown : Outcome::kNotDone;
  }

  void Change(SharedItem& item) {
    const bool deletes = item.kind != SharedItem::Kind::kOption && site_.prng().OneIn(3);
    std::string value =
        item.kind == SharedItem::Kind::kScript ? "1" : std::to_string(++last_value_);
    if (deletes) value.clear();
    const Outcome outcome = SendToAnyEndpoint(item.Write(value));
    if (outcome == Outcome::kNotDone) return;
    if (outcome == Outcome::kDone) item.possible.clear();
    item.possible.insert(value);
    for (size_t node = 0; in_peace_ && node < site_.nodes(); ++node) {
      site_.Judge(CheckId::kOptionsHold, WrongIn(item, Link(site_, node).Call(item.Read()), node));
    }
  }

  void AddPattern() {
    const std::string pattern = fmt::format("~<{}>", ++last_value_);
    if (SendToAnyEndpoint({"ACL", "SETUSER", "common", pattern}) != Outcome::kDone) return;
    patterns_.push_back(pattern);
  }

  // Returns nullopt if the node is down or dies.
  std::optional<Reply> AskEndpoint(size_t node, const Words& command) {
    const Instant deadline = site_.Now() + kSharedWithin;
    const ServerHost& host = site_.host(node);
    if (!host.serving()) return std::nullopt;
    const uint32_t deaths = host.deaths();
    const auto lives = [&] { return host.deaths() == deaths && site_.Now() < deadline; };
    const auto soon = [&] { return site_.Now() + Duration::Millis(100); };
    auto stream = site_.env().network().Connect(
        fmt::format("{}:{}", host.node()->ip(), site_.Option("endpoint-port", "")), soon());
    if (!stream.ok()) return std::nullopt;
    net::RespClient client(*std::move(stream));
    if (!client.Send(RespCommand(command), deadline)) return std::nullopt;
    std::optional<Reply> reply = client.Read(soon, lives);
    if (reply) site_.CountCommand();
    if (reply || host.deaths() != deaths) return reply;
    site_.Abort(CheckId::kConnection,
                fmt::format("the endpoint of node{} does not reply to {}", node, Shown(command)));
  }

  // ---- verdicts ----

  static std::string WrongIn(const SharedItem& item, const Reply& reply, size_t node) {
    if (reply.IsError()) return fmt::format("node{} replies {}", node, reply.text);
    const std::string value = item.ValueIn(reply);
    if (item.possible.contains(value)) return "";
    return fmt::format("node{} has '{}' for {}, and not one of '{}'", node, value, item.name,
                       fmt::join(item.possible, "', '"));
  }

  // An endpoint may refuse to serve, but not serve with stale users.
  void JudgeEndpoint(size_t node) {
    site_.Together(kSharedWriters, [&](size_t user) {
      const std::optional<Reply> reply = AskEndpoint(node, items_[user].Read());
      if (!reply || reply->text.starts_with("CLUSTERDOWN")) return;
      site_.Judge(CheckId::kOptionsHold, WrongIn(items_[user], *reply, node));
    });
  }

  std::string RestObstacle() {
    std::string first;
    for (size_t node = 0; node < site_.nodes(); ++node) {
      Link link(site_, node, Link::Errors::kAllPass);
      const std::string info = link.Call("INFO cluster replication").text;
      const std::string nodes = link.Call("CLUSTER NODES").text;
      const bool whole = static_cast<size_t>(std::ranges::count(nodes, '\n')) == site_.nodes() &&
                         nodes.find("fail") == nodes.npos && nodes.find("handshake") == nodes.npos;
      if (!whole || InfoField(info, "cluster_shared_current") != "1" ||
          InfoField(info, "master_link_status") == "down" ||
          link.Call("CLUSTER INFO").text.find("cluster_state:ok") == std::string::npos) {
        return fmt::format("node{} is not at rest:\n{}{}", node, nodes, info);
      }
      std::string all = FlatText(link.Call("ACL GETUSER common"));
      for (const std::string& pattern : patterns_) {
        if (all.find(pattern) == all.npos) return fmt::format("node{} has lost {}", node, pattern);
      }
      for (const SharedItem& item : items_) {
        const Reply reply = link.Call(item.Read());
        if (std::string wrong = WrongIn(item, reply, node); !wrong.empty()) return wrong;
        all += fmt::format(" {}={}", item.name, item.ValueIn(reply));
      }
      all += " version " + InfoField(info, "cluster_shared_version");
      if (node == 0) first = all;
      if (all != first) return fmt::format("node0 has {}, node{} has {}", first, node, all);
    }
    return "";
  }

  void AwaitRest() {
    site_.Await(CheckId::kOptionsHold, kSharedWithin, [&] { return RestObstacle(); });
    // What all nodes agree on is settled.
    for (SharedItem& item : items_)
      item.possible = {item.ValueIn(Link(site_, 0).Call(item.Read()))};
  }

  Site& site_;
  std::vector<SharedItem> items_;  // the users first; a writer has every third
  std::vector<std::string> patterns_;
  uint64_t last_value_ = 200;
  size_t alone_ = SIZE_MAX;  // a node that is in no cluster
  bool in_peace_ = false;
};

}  // namespace

void SharedState(Site& site) {
  SharedStateDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

}  // namespace norn::scenarios::workloads
