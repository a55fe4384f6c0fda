// An operator acts on the connections of other threads: kills, unblocks, pauses and watches them, and limits their memory, number and
// rights. Each act reaches the client that it is meant for, and all others are served on.

#include <optional>

#include "scenarios/testbed/run/link.h"
#include "scenarios/testbed/run/site.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kActWithin = Duration::Seconds(3);

class ConnectionsDrill {
 public:
  explicit ConnectionsDrill(Site& site)
      : site_(site), operator_(site, 0), bystanders_(LinksToEveryThread(site, 0)) {
    for (size_t i = 0; i < bystanders_.size(); ++i) {
      bystanders_[i].Call(Args("CLIENT SETNAME bystander{}", i));
    }
    operator_.Call(Words{"CONFIG", "SET", "client-output-buffer-limit", "normal 1mb 0 0"});
    operator_.Call(Words{"SET", "large", std::string(100'000, 'x')});
  }

  void Round() {
    Link client(site_, 0, Link::Errors::kAllPass);
    name_ = fmt::format("client{}", ++clients_);
    client.Call(Args("HELLO {} SETNAME {}", site_.Pick({2, 3}), name_));
    client.Call(Args("CLIENT SETINFO LIB-NAME {}", name_));
    id_ = client.Call("CLIENT ID").text;
    using Act = void (ConnectionsDrill::*)(Link&);
    const auto act = site_.Pick<Act>(
        {&ConnectionsDrill::Kill, &ConnectionsDrill::Unblock, &ConnectionsDrill::Pause,
         &ConnectionsDrill::Watch, &ConnectionsDrill::Silence, &ConnectionsDrill::Hoard,
         &ConnectionsDrill::Flood, &ConnectionsDrill::Flood, &ConnectionsDrill::Babble,
         &ConnectionsDrill::Notify, &ConnectionsDrill::Overfeed, &ConnectionsDrill::Idle,
         &ConnectionsDrill::Crowd, &ConnectionsDrill::Revoke, &ConnectionsDrill::RequirePassword,
         &ConnectionsDrill::SwapIn, &ConnectionsDrill::Spin, &ConnectionsDrill::Leave});
    (this->*act)(client);
    for (size_t i = 0; i < bystanders_.size(); ++i) ServeBystander(i);
  }

 private:
  void Expect(std::string_view what, const Reply& reply, std::string_view expected) {
    const std::string text = FlatText(reply);
    site_.Judge(CheckId::kRepliesTrue,
                text.starts_with(expected) && text.empty() == expected.empty()
                    ? ""
                    : fmt::format("{} is {:?} instead of {:?}", what, text, expected));
  }

  // Sends a command, whole or in two parts. It meets whatever the thread's last client left in the buffers that they share.
  void ServeBystander(size_t i) {
    const std::string line = fmt::format("INCR served{}\r\n", i);
    const size_t first_part = site_.Pick<size_t>({0, 3});
    if (first_part > 0) {
      bystanders_[i].SendBytes(line.substr(0, first_part));
      site_.Sleep(Duration::Micros(200));
    }
    bystanders_[i].SendBytes(line.substr(first_part));
    Expect("a bystander's count", bystanders_[i].Read({"INCR"}), std::to_string(clients_));
    Expect("a bystander's name", bystanders_[i].Call("CLIENT GETNAME"),
           fmt::format("bystander{}", i));
  }

  Link& AnyBystander() { return bystanders_[site_.prng().Below(bystanders_.size())]; }

  // Returns that field of the client's line of CLIENT LIST; "": it has no line.
  std::string Listed(std::string_view field) {
    const std::string line = operator_.Call(Args("CLIENT LIST ID {}", id_)).text;
    const size_t at = line.find(fmt::format(" {}=", field));
    if (at == std::string::npos) return "";
    const size_t begin = at + field.size() + 2;
    return line.substr(begin, line.find(' ', begin) - begin);
  }

  void AwaitClosed(std::string_view why) {
    site_.Await(CheckId::kOptionsHold, kActWithin, [&] {
      return Listed("name").empty() ? "" : fmt::format("a client stays in spite of {}", why);
    });
  }

  void AwaitBlocked() {
    site_.Await(CheckId::kRepliesTrue, kActWithin, [&] {
      return Listed("flags").find('b') != std::string::npos ? "" : "a client does not block";
    });
  }

  void Kill(Link& client) {
    if (site_.prng().OneIn(2)) {
      client.Send({SplitArgs("BLPOP queue 0")});
      AwaitBlocked();
    }
    const std::string filters[] = {"ID " + id_, "ADDR " + Listed("addr"),
                                   "TYPE normal USER default SKIPME no ID " + id_};
    const std::string& filter = filters[site_.prng().Below(std::size(filters))];
    Expect("the count of CLIENT KILL", operator_.Call(Args("CLIENT KILL {}", filter)), "1");
    AwaitClosed("CLIENT KILL");
    operator_.Call("RPUSH queue element");
    Expect("what a killed client waited for", operator_.Call("LPOP queue"), "element");
  }

  // The server must notice sooner than at its look at all clients, which comes once a second.
  void Leave(Link& client) {
    constexpr Duration kNoticedWithin = Duration::Millis(300);
    client.Send({SplitArgs("BLPOP queue 0")});
    AwaitBlocked();
    client.Close();
    site_.Await(CheckId::kOptionsHold, kNoticedWithin, [&] {
      return Listed("name").empty() ? "" : "a blocked client that has left stays";
    });
    operator_.Call("RPUSH queue element");
    Expect("what a client that has left waited for", operator_.Call("LPOP queue"), "element");
  }

  void Unblock(Link& client) {
    const Words waits = SplitArgs(site_.Pick<std::string_view>(
        {"BLPOP queue other 0", "BZPOPMIN queue 0", "XREAD BLOCK 0 STREAMS queue $"}));
    client.Send({waits});
    AwaitBlocked();
    const bool fails = site_.prng().OneIn(2);
    Expect("the count of CLIENT UNBLOCK",
           operator_.Call(Args("CLIENT UNBLOCK {} {}", id_, fails ? "ERROR" : "TIMEOUT")), "1");
    Expect("the reply to an unblocked client", client.Read(waits), fails ? "UNBLOCKED" : "");
    Expect("a second CLIENT UNBLOCK", operator_.Call(Args("CLIENT UNBLOCK {}", id_)), "0");
  }

  void Pause(Link& client) {
    const Words write = Args("SET paused {}", name_);
    operator_.Call("SET paused before");
    operator_.Call("CLIENT PAUSE 5000 WRITE");
    client.Send({write});
    site_.Sleep(Duration::Millis(site_.Pick({1, 50})));
    Expect("a key during a pause", AnyBystander().Call("GET paused"), "before");
    operator_.Call("CLIENT UNPAUSE");
    Expect("the reply to a paused write", client.Read(write), "OK");
    Expect("a key after a pause", AnyBystander().Call("GET paused"), name_);
  }

  void Watch(Link& client) {
    Expect("MONITOR", client.Call("MONITOR"), "OK");
    for (Link& bystander : bystanders_) {
      bystander.Call(Args("SET watched {}", name_));
      const std::string line = client.Read({"MONITOR"}).text;
      const bool shown = line.ends_with(fmt::format(R"("SET" "watched" "{}")", name_));
      site_.Judge(CheckId::kRepliesTrue, shown ? "" : "MONITOR shows " + line);
    }
    Expect("RESET", client.Call("RESET"), "RESET");
    AnyBystander().Call("DEL watched");
    Expect("PING after RESET", client.Call("PING"), "PONG");
  }

  void Silence(Link& client) {
    Commands commands;
    for (const std::string_view line :
         {"SET count 0", "CLIENT REPLY SKIP", "INCR count", "INCR count", "CLIENT REPLY OFF",
          "INCR count", "CLIENT REPLY ON", "GET count"}) {
      commands.push_back(SplitArgs(line));
    }
    client.Send(commands);
    for (const std::string_view reply : {"OK", "2", "OK", "3"}) {
      Expect("a reply around CLIENT REPLY", client.Read({"CLIENT", "REPLY"}), reply);
    }
  }

  // Queues megabytes in a transaction, beyond maxmemory-clients.
  void Hoard(Link& client) {
    const bool exempt = site_.prng().OneIn(2);
    if (exempt) client.Call("CLIENT NO-EVICT ON");
    client.Call("MULTI");
    client.Pipeline(Commands(12, {"SET", "hoarded", std::string(100'000, 'x')}));
    // Beside an exempt client that is over the limit, all others would have to go.
    operator_.Call("CLIENT NO-EVICT ON");
    for (Link& bystander : bystanders_) bystander.Call("CLIENT NO-EVICT ON");
    operator_.Call("CONFIG SET maxmemory-clients 1mb");
    if (exempt) {
      site_.Sleep(Duration::Millis(300));
      site_.Judge(CheckId::kOptionsHold,
                  Listed("name") == name_ ? "" : "a client is evicted in spite of NO-EVICT");
    } else {
      AwaitClosed("maxmemory-clients");
    }
    operator_.Call("CONFIG SET maxmemory-clients 0");
  }

  // Asks for megabytes and reads nothing, or leaves at once.
  void Flood(Link& client) {
    Commands commands(site_.Pick<size_t>({40, 100}), SplitArgs("GET large"));
    commands.push_back(SplitArgs(site_.Pick<std::string_view>({"GET large", "INFO", "MULTI"})));
    client.Send(commands);
    if (site_.prng().OneIn(3)) client.Close();
    if (site_.prng().OneIn(2)) return site_.Sleep(Duration::Millis(50));  // a bystander comes next
    AwaitClosed("client-output-buffer-limit");
  }

  // Sends inline commands, and then what is no command. Nothing after that runs.
  void Babble(Link& client) {
    const auto nonsense = site_.Pick<std::string_view>(
        {"*x\r\n", "*1\r\n+PING\r\n", "*1\r\n$-5\r\n", "ECHO \"open\r\n", "POST / HTTP/1.1\r\n"});
    client.SendBytes(fmt::format("SET said \"\\x41 {}\"\r\nNOSUCH 'a b'\r\n", name_));
    Expect("the reply to an inline command", client.Read({"SET"}), "OK");
    Expect("the reply to an unknown one", client.Read({"NOSUCH"}), "ERR unknown command");
    client.SendBytes(fmt::format("{}SET said more\r\n", nonsense));
    // If the node closes with bytes unread, the reset can overtake its reply.
    if (const std::optional<Reply> reply = client.TryRead(kActWithin)) {
      Expect("the reply to nonsense", *reply, "ERR Protocol error");
    }
    AwaitClosed("a protocol error");
    Expect("what an inline command wrote", operator_.Call("GET said"), "A " + name_);
  }

  void Notify(Link& client) {
    operator_.Call("CONFIG SET notify-keyspace-events KEA");
    client.Call("SUBSCRIBE __keyspace@0__:noted");
    AnyBystander().Call("RPUSH noted a");
    AnyBystander().Call("PEXPIRE noted 20");
    for (const std::string_view event : {"rpush", "expire", "expired"}) {
      Expect("a notification", client.Read({"SUBSCRIBE"}),
             fmt::format("message __keyspace@0__:noted {}", event));
    }
    operator_.Call(Words{"CONFIG", "SET", "notify-keyspace-events", ""});
  }

  // Sends more of one command than client-query-buffer-limit allows.
  void Overfeed(Link& client) {
    operator_.Call("CONFIG SET client-query-buffer-limit 1mb");
    const bool served = client.TryCall({"SET", "overfed", std::string(1'200'000, 'x')}).has_value();
    site_.Judge(CheckId::kOptionsHold, served ? "client-query-buffer-limit is passed" : "");
    operator_.Call("CONFIG SET client-query-buffer-limit 1gb");
    Expect("the key of a refused command", operator_.Call("EXISTS overfed"), "0");
  }

  // Stays silent beyond `timeout`, which closes no client that is blocked.
  void Idle(Link& client) {
    const bool blocks = site_.prng().OneIn(2);
    if (blocks) client.Send({SplitArgs("BLPOP queue 0")});
    operator_.Call("CONFIG SET timeout 2");
    for (int i = 0; i < 9; ++i) {
      for (Link& bystander : bystanders_) bystander.Call("PING");
      operator_.Call("PING");
      site_.Sleep(Duration::Millis(500));
    }
    operator_.Call("CONFIG SET timeout 0");
    if (!blocks) return AwaitClosed("timeout");
    operator_.Call("RPUSH queue element");
    Expect("what a blocked client gets after the timeout", client.Read({"BLPOP"}), "queue element");
  }

  // Connects beyond maxclients.
  void Crowd(Link& client) {
    operator_.Call("CONFIG SET maxclients 2");
    const std::optional<Reply> reply = Link(site_, 0, Link::Errors::kAllPass).TryCall({"PING"});
    if (reply) Expect("the reply to one client too many", *reply, "ERR max number of clients");
    Expect("the reply to an earlier client", client.Call("PING"), "PONG");
    operator_.Call("CONFIG SET maxclients 1000");
  }

  // Takes away the right to the channel or pattern that the client listens to.
  void Revoke(Link& client) {
    operator_.Call("ACL SETUSER listener reset on nopass +@pubsub &news*");
    Expect("AUTH", client.Call("AUTH listener any"), "OK");
    client.Call(site_.Pick<std::string_view>({"SUBSCRIBE news", "PSUBSCRIBE news*"}));
    operator_.Call("ACL SETUSER listener &other");
    Expect("the count of listeners", AnyBystander().Call("PUBLISH news 1"), "1");
    operator_.Call("ACL SETUSER listener resetchannels &other");
    Expect("the count of listeners without the right", AnyBystander().Call("PUBLISH news 2"), "0");
    AwaitClosed("its lost channel");
  }

  void RequirePassword(Link& client) {
    operator_.Call("CONFIG SET requirepass secret");
    for (Link& fresh : LinksToEveryThread(site_, 0, Link::Errors::kAllPass)) {
      Expect("a read without the password", fresh.Call("GET large"), "NOAUTH");
      Expect("a wrong password", fresh.Call("AUTH secreT"), "WRONGPASS");
      Expect("the password", fresh.Call("HELLO 3 AUTH default secret"), "server");
    }
    Expect("the reply to an earlier client", client.Call("PING"), "PONG");
    operator_.Call(Words{"CONFIG", "SET", "requirepass", ""});
  }

  // Serves a blocked client by a key that comes from another database.
  void SwapIn(Link& client) {
    const Words waits = SplitArgs(site_.Pick<std::string_view>(
        {"BLMOVE queue moved LEFT LEFT 0", "BLMPOP 0 2 other queue LEFT", "BLPOP queue 0"}));
    client.Call("SELECT 1");
    client.Send({waits});
    AwaitBlocked();
    operator_.Pipeline({SplitArgs("SELECT 2"), SplitArgs("RPUSH queue element"),
                        SplitArgs(site_.Pick<std::string_view>({"SWAPDB 1 2", "MOVE queue 1"})),
                        SplitArgs("SELECT 0")});
    Expect("what a blocked client gets", client.Read(waits),
           waits[0] == "BLMOVE" ? "element" : "queue element");
  }

  // Runs a script without end, which SCRIPT KILL ends.
  void Spin(Link& client) {
    if (!site_.prng().OneIn(8)) return;  // it takes a hundred times as long as the other acts
    const Words script = {"EVAL", "while true do pcall(redis.call, 'GET', KEYS[1]) end", "1",
                          "spun"};
    client.Send({script});
    Link killer(site_, 0, Link::Errors::kAllPass);
    site_.Await(CheckId::kRepliesTrue, kActWithin, [&] {
      const Reply reply = killer.Call("SCRIPT KILL");
      return reply.IsError() ? "SCRIPT KILL replies " + reply.text : "";
    });
    Expect("the reply to a killed script", client.Read(script), "ERR Script killed");
  }

  Site& site_;
  Link operator_;
  std::vector<Link> bystanders_;
  int64_t clients_ = 0;
  std::string name_;  // of this round's client
  std::string id_;
};

}  // namespace

void Connections(Site& site) {
  ConnectionsDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

}  // namespace norn::scenarios::workloads
