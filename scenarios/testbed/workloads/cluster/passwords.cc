// The workload `passwords`: a cluster without cluster-secret gets a password and changes it, one node at a time, while its links break.
// No primary changes, and no node joins without the current password. Then the nodes' files get a new password, one after the other:
// it replaces one that was set at an endpoint, but not one that is set there after the first node has restarted.

#include <fmt/format.h>

#include <string>
#include <vector>

#include "net/peer/login.h"
#include "scenarios/testbed/run/link.h"
#include "scenarios/testbed/run/site.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kPasswordsWithin = Duration::Seconds(40);

class PasswordsDrill {
 public:
  explicit PasswordsDrill(Site& site) : site_(site), passwords_(site.nodes()) {}

  void MeetProtectedServer() {
    const std::string ip =
        site_.StartSpareServer({{"cluster-enabled", "yes"}, {"protected-mode", "yes"}})
            .node()
            ->ip();
    const size_t node = site_.DrawNode();
    site_.Await(CheckId::kOptionsHold, kPasswordsWithin, [&] {
      Ask(node, {"CLUSTER", "MEET", ip, std::to_string(kServerPort)});
      const std::string info = Ask(node, {"INFO", "cluster"}).text;
      return InfoField(info, "cluster_last_refusal").starts_with(ip + ": it is in protected mode")
                 ? ""
                 : "a server in protected mode does not refuse another machine on its bus";
    });
  }

  // With `overlaps`, by the steps of security.md. Otherwise as with Valkey, where a node has one password at a time.
  void ChangeByCommand(const std::string& fresh, bool overlaps) {
    const std::string old = passwords_.front();
    const std::string roles = Roles();
    if (overlaps && !old.empty()) {
      SetOnEachNode({"requirepass", fresh, "requirepass-previous", old}, fresh);
      SetOnEachNode({"primaryauth", fresh}, fresh);
      SetOnEachNode({"requirepass-previous", ""}, fresh);
    } else {
      SetOnEachNode({"requirepass", fresh, "primaryauth", fresh}, fresh);
    }
    for (size_t node = 0; node < site_.nodes(); ++node) {
      site_.Await(CheckId::kOptionsHold, kPasswordsWithin, [&] {
        const std::string info = Ask(node, {"INFO", "cluster"}).text;
        const bool is_done = InfoField(info, "cluster_password") == "required" &&
                             InfoField(info, "cluster_links_to_renew") == "0";
        return is_done ? "" : fmt::format("node{} does not require the password", node);
      });
    }
    site_.Judge(CheckId::kOptionsHold,
                Roles() == roles ? "" : "a change of the password has caused a failover");
    ExpectNoJoin(old);
  }

  void ChangeInFiles() {
    const std::string old = passwords_.front();
    AddAtEndpoint("leaked");
    for (size_t node = 0; node < site_.nodes(); ++node) {
      site_.Kill(node);
      site_.host(node).SetOption("requirepass", "of-the-file");
      site_.host(node).SetOption("requirepass-previous", old);
      site_.Start(node);
      if (node == 0) AwaitLogin("leaked", false);
      if (node == 0) AddAtEndpoint("later");
      AwaitAllCurrent();
    }
    site_.Sleep(site_.settings().node_timeout);
    AwaitLogin("leaked", false);
    AwaitLogin("of-the-file", true);
    AwaitLogin("later", true);
  }

 private:
  // Returns an error if the server does not answer.
  Reply AskAt(const ServerHost& host, std::string_view port, const std::string& password,
              const Words& command) {
    const Instant deadline = site_.Now() + kPasswordsWithin;
    const Reply silence{.type = net::ReplyType::kError, .text = "no reply", .elements = {}};
    auto stream =
        site_.env().network().Connect(fmt::format("{}:{}", host.node()->ip(), port), deadline);
    if (!stream.ok()) return silence;
    net::RespClient client(*std::move(stream));
    const std::vector<std::string_view> login = {"AUTH", password};
    if (!password.empty()) net::AskPeer(client, login, deadline);
    site_.CountCommand();
    const std::vector<std::string_view> args(command.begin(), command.end());
    return net::AskPeer(client, args, deadline).value_or(silence);
  }

  Reply Ask(size_t node, const Words& command) {
    return AskAt(site_.host(node), std::to_string(kServerPort), passwords_[node], command);
  }

  std::string Roles() {
    std::string roles;
    for (size_t node = 0; node < site_.nodes(); ++node) {
      roles += InfoField(Ask(node, {"INFO", "replication"}).text, "role") + ' ';
    }
    return roles;
  }

  // Also writes the options into the node's configuration. After each node, its links to another one break.
  void SetOnEachNode(const Words& pairs, const std::string& password) {
    const size_t first = site_.prng().Below(site_.nodes());
    for (size_t i = 0; i < site_.nodes(); ++i) {
      const size_t node = (first + i) % site_.nodes();
      Words command = {"CONFIG", "SET"};
      command.insert(command.end(), pairs.begin(), pairs.end());
      const Reply reply = Ask(node, command);
      site_.Judge(CheckId::kOptionsHold, reply.IsError() ? reply.text : "");
      passwords_[node] = password;
      for (size_t at = 0; at < pairs.size(); at += 2)
        site_.host(node).SetOption(pairs[at], pairs[at + 1]);
      const size_t other = (node + 1 + site_.prng().Below(site_.nodes() - 1)) % site_.nodes();
      site_.Outside([&] {
        site_.world().fabric().ResetAll(site_.host(node).node()->index(),
                                        site_.host(other).node()->index());
      });
      site_.Sleep(site_.settings().node_timeout * site_.Pick<int64_t>({0, 1, 8}) / 4);
      ExpectNoSuspicion(node);
    }
  }

  void ExpectNoSuspicion(size_t node) {
    const std::string shown = Ask(node, {"CLUSTER", "NODES"}).text;
    site_.Judge(CheckId::kOptionsHold,
                shown.find("fail?") == std::string::npos && shown.find("fail ") == std::string::npos
                    ? ""
                    : fmt::format("while the password changes, node{} shows {:?}", node, shown));
  }

  // A server with that password, or with none, meets a node.
  void ExpectNoJoin(const std::string& password) {
    ServerOptions options = {{"cluster-enabled", "yes"}};
    if (!password.empty()) options.emplace_back("requirepass", password);
    const ServerHost& stranger = site_.StartSpareServer(options);
    const std::string port = std::to_string(kServerPort);
    const size_t node = site_.DrawNode();
    AskAt(stranger, port, password, {"CLUSTER", "MEET", site_.host(node).node()->ip(), port});
    const std::string id = AskAt(stranger, port, password, {"CLUSTER", "MYID"}).text;
    site_.Await(CheckId::kOptionsHold, kPasswordsWithin, [&] {
      const bool has_joined = Ask(node, {"CLUSTER", "NODES"}).text.find(id) != std::string::npos;
      site_.Judge(CheckId::kOptionsHold,
                  has_joined ? "a node without the password has joined" : "");
      const std::string refusal =
          InfoField(Ask(node, {"INFO", "cluster"}).text, "cluster_last_refusal");
      return refusal.starts_with(stranger.node()->ip() + ':') ? "" : "the stranger is not refused";
    });
  }

  void AddAtEndpoint(const std::string& password) {
    site_.Await(CheckId::kOptionsHold, kPasswordsWithin, [&] {
      const size_t node = site_.DrawNode();
      const Reply reply = AskAt(site_.host(node), site_.Option("endpoint-port", ""),
                                passwords_[node], {"ACL", "SETUSER", "default", ">" + password});
      return reply.IsError() ? reply.text : "";
    });
    AwaitLogin(password, true);
  }

  void AwaitLogin(const std::string& password, bool is_valid) {
    for (size_t node = 0; node < site_.nodes(); ++node) {
      site_.Await(CheckId::kOptionsHold, kPasswordsWithin, [&] {
        const std::string reply = Ask(node, {"AUTH", password}).text;
        return reply.starts_with(is_valid ? "OK" : "WRONGPASS")
                   ? ""
                   : fmt::format("node{} replies {} to the password {}", node, reply, password);
      });
    }
  }

  void AwaitAllCurrent() {
    for (size_t node = 0; node < site_.nodes(); ++node) {
      site_.Await(CheckId::kOptionsHold, kPasswordsWithin, [&] {
        const std::string info = Ask(node, {"INFO", "cluster", "replication"}).text;
        const bool is_current = InfoField(info, "cluster_shared_current") == "1" &&
                                InfoField(info, "master_link_status") != "down";
        return is_current ? "" : fmt::format("node{} does not catch up", node);
      });
    }
  }

  Site& site_;
  std::vector<std::string> passwords_;  // one that each node accepts
};

}  // namespace

void Passwords(Site& site) {
  PasswordsDrill drill(site);
  drill.MeetProtectedServer();
  for (int64_t round = 0; round <= site.settings().rounds; ++round)
    drill.ChangeByCommand(fmt::format("password-{}", round), /*overlaps=*/site.prng().OneIn(2));
  drill.ChangeInFiles();
}

}  // namespace norn::scenarios::workloads
