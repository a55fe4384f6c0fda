// Many clients of each thread send one request at the same moment, so that the thread serves them
// in batches (net/client/request_batch.h). Every reply must be right, no reply may wait for another
// client's command, and every acknowledged write must survive a crash right after its reply.

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "engine/replication/handshake.h"
#include "scenarios/testbed/run/link.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

// A thread serves batches if it has more clients than the knob `client-fibers`, by default 24.
size_t ClientsPerThread(const Site& site) {
  const bool is_lowered = std::ranges::count(site.scenario().drill.knobs, "client-fibers 1") > 0;
  return is_lowered ? 8 : 28;
}

class BatchesWorkload {
 public:
  explicit BatchesWorkload(Site& site)
      : site_(site), operator_(site, 0), large_(site.Pick<size_t>({5'000, 40'000}), 'x') {
    operator_.Call(Words{"SET", "large", large_});
    const size_t threads = site.host(0).node()->executors().Count();
    while (clients_.size() < threads * ClientsPerThread(site)) {
      Connect(clients_.emplace_back(Client{.link = Link(site, 0, Link::Errors::kAllPass),
                                           .name = std::to_string(clients_.size())}));
    }
  }

  void MixedRound() {
    for (Client& client : clients_) DrawRequest(client);
    Client& victim = clients_[site_.prng().Below(clients_.size())];
    const bool kills = victim.kind == Kind::kRead;
    const Words kill = Args("CLIENT KILL ID {}", victim.id);
    SendAll(kills ? Commands{kill} : Commands{});
    if (kills) {
      Expect("CLIENT KILL", operator_.Read(kill), "1");
      Connect(victim);
    }
    ReadReplies([](Kind kind) { return kind != Kind::kBlocks && kind != Kind::kHalf; });
    for (Client& client : clients_) FinishRequest(client);
    ReadReplies([](Kind) { return true; });
  }

  void PausedRound() {
    operator_.Call("CLIENT PAUSE 600000 WRITE");
    for (Client& client : clients_) site_.prng().OneIn(2) ? AddRead(client) : AddWrite(client);
    SendAll();
    ReadReplies([](Kind kind) { return kind == Kind::kRead; });
    for (const Client& client : clients_) {
      if (client.kind != Kind::kWrite || !site_.prng().OneIn(4)) continue;
      Expect("a counter during a pause", operator_.Call(Args("GET count{}", client.name)),
             CountText(client.count - 1));
    }
    operator_.Call("CLIENT UNPAUSE");
    ReadReplies([](Kind) { return true; });
  }

  // Requires `appendfsync always`.
  void CutPowerAfterWrites() {
    WriteAll();
    site_.CutPower(0);
    site_.Start(0);
    site_.Judge(CheckId::kCopiesEqual, LostWrite(0));
    for (Client& client : clients_) Connect(client);
  }

  // Without an AOF the primary restarts empty, so no round may follow.
  void KillPrimaryAfterWrites() {
    AwaitReplica(site_, 0, 1);
    WriteAll();
    site_.Kill(0);
    site_.Await(CheckId::kCopiesEqual, Duration::Seconds(10), [this] { return LostWrite(1); });
    site_.Start(0);
  }

  void AwaitBatches() {
    constexpr int kRoundsMax = 50;
    for (int i = 0; i < kRoundsMax && Stat("request_batches") == 0; ++i) WriteAll();
    const int64_t batches = Stat("request_batches");
    const int64_t requests = Stat("batched_requests");
    site_.Judge(CheckId::kOptionsHold,
                batches > 0 && requests >= 2 * batches
                    ? ""
                    : fmt::format("INFO counts {} requests in {} batches", requests, batches));
  }

 private:
  enum class Kind : uint8_t {
    kRead,
    kWrite,
    kBlocks,  // the reply comes after the operator's push
    kHalf,    // the reply comes after the rest of the request
    kQuits,
  };
  struct Client {
    Link link;
    std::string name;  // ends the names of its keys
    std::string id = {};
    int64_t count = 0;  // the value of its counter, once its requests have run
    Kind kind = Kind::kRead;
    std::string unsent = {};
    Words due = {};  // the replies that it has not read, as FlatText gives them
  };

  static std::string CountText(int64_t count) { return count == 0 ? "" : std::to_string(count); }
  int64_t Stat(std::string_view field) { return std::stoll(operator_.Info("stats", field)); }

  void Expect(std::string_view what, const Reply& reply, const std::string& expected) {
    const std::string text =
        reply.IsError() ? reply.text.substr(0, reply.text.find(' ')) : FlatText(reply);
    site_.Judge(CheckId::kRepliesTrue,
                text == expected ? ""
                                 : fmt::format("{} is {:?}, not {:?}", what, text.substr(0, 80),
                                               expected.substr(0, 80)));
  }

  static void Connect(Client& client) {
    client.link.Close();
    client.due.clear();
    client.id = client.link.Call("CLIENT ID").text;
  }

  static void Add(Client& client, Kind kind, const Words& command, std::string reply) {
    client.kind = kind;
    client.unsent += RespCommand(command);
    client.due.push_back(std::move(reply));
  }
  static void AddRead(Client& client) {
    Add(client, Kind::kRead, Args("GET count{}", client.name), CountText(client.count));
  }
  static void AddWrite(Client& client, Kind kind = Kind::kWrite) {
    Add(client, kind, Args("INCR count{}", client.name), CountText(++client.count));
  }

  void DrawRequest(Client& client) {
    switch (site_.prng().Below(20)) {
      case 0:
        return Add(client, Kind::kRead, {"LLEN", "large"}, "WRONGTYPE");
      case 1:
        return Add(client, Kind::kRead, {"NOSUCH", client.name}, "ERR");
      case 2:
        return Add(client, Kind::kRead, {"GET", "large"}, large_);
      case 3:
        AddWrite(client);
        AddRead(client);
        return AddWrite(client);
      case 4:
        Add(client, Kind::kWrite, {"MULTI"}, "OK");
        Add(client, Kind::kWrite, Args("INCR count{}", client.name), "QUEUED");
        return Add(client, Kind::kWrite, {"EXEC"}, CountText(++client.count));
      case 5:
        return Add(client, Kind::kBlocks, Args("BLPOP list{} 0", client.name),
                   fmt::format("list{} job", client.name));
      case 6:
        return AddWrite(client, Kind::kHalf);
      case 7:
        if (site_.prng().OneIn(2)) AddWrite(client);
        return Add(client, Kind::kQuits, {"QUIT"}, "OK");
      default:
        return site_.prng().OneIn(2) ? AddRead(client) : AddWrite(client);
    }
  }

  // Sends the requests of all clients, and `of_operator` somewhere among them.
  void SendAll(const Commands& of_operator = {}) {
    const size_t first = site_.prng().Below(clients_.size());
    const size_t operator_at = site_.prng().Below(clients_.size());
    for (size_t i = 0; i < clients_.size(); ++i) {
      if (i == operator_at && !of_operator.empty()) operator_.Send(of_operator);
      Client& client = clients_[(first + i) % clients_.size()];
      const size_t size = client.unsent.size();
      const size_t sent = client.kind == Kind::kHalf ? 1 + site_.prng().Below(size - 1) : size;
      client.link.SendBytes(client.unsent.substr(0, sent));
      client.unsent.erase(0, sent);
    }
  }

  void ReadReplies(const std::function<bool(Kind)>& is_due) {
    for (Client& client : clients_) {
      if (!is_due(client.kind)) continue;
      for (const std::string& expected : std::exchange(client.due, {})) {
        Expect("a reply to client " + client.name, client.link.Read({"client", client.name}),
               expected);
      }
    }
  }

  void FinishRequest(Client& client) {
    if (client.kind == Kind::kBlocks) operator_.Call(Args("RPUSH list{} job", client.name));
    if (client.kind == Kind::kHalf) client.link.SendBytes(std::exchange(client.unsent, {}));
    if (client.kind != Kind::kQuits) return;
    const Instant deadline = site_.Now() + Duration::Seconds(10);
    const bool is_closed = !client.link.TryRead(deadline - site_.Now()) && site_.Now() < deadline;
    site_.Judge(CheckId::kRepliesTrue, is_closed ? "" : "QUIT does not close the connection");
    Connect(client);
  }

  void WriteAll() {
    for (Client& client : clients_) AddWrite(client);
    SendAll();
    ReadReplies([](Kind) { return true; });
  }

  // Describes the first counter of `node` that differs from its last acknowledged value, or
  // returns "".
  std::string LostWrite(size_t node) {
    Commands reads;
    for (const Client& client : clients_) reads.push_back(Args("GET count{}", client.name));
    const std::vector<Reply> counts = Link(site_, node).Pipeline(reads);
    for (size_t i = 0; i < clients_.size(); ++i) {
      if (counts[i].text == CountText(clients_[i].count)) continue;
      return fmt::format("after the primary's crash, count{} of node{} is {:?}, not {}", i, node,
                         counts[i].text, clients_[i].count);
    }
    return "";
  }

  Site& site_;
  Link operator_;
  const std::string large_;  // a value whose reply is too long for a batch
  std::vector<Client> clients_;
};

}  // namespace

void Batches(Site& site) {
  const bool is_durable =
      site.Option("appendonly", "no") == "yes" && site.Option("appendfsync", "") == "always";
  const bool has_replica = site.nodes() > 1;
  if (has_replica) AwaitReplica(site, 0, 1);
  BatchesWorkload workload(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) {
    workload.MixedRound();
    if (site.prng().OneIn(4)) workload.PausedRound();
  }
  workload.AwaitBatches();
  if (is_durable) workload.CutPowerAfterWrites();
  if (has_replica) workload.KillPrimaryAfterWrites();
}

}  // namespace norn::scenarios::workloads
