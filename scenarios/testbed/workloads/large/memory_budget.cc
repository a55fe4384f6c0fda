// A primary and a replica are nearly full under `memory-limit`, and then meet what makes buffers grow. The simulator ends a node that
// exceeds its limit (scenarios/testbed/nodes/memory_limit.h). The drill checks that only stalled holders are disconnected, that all others are
// served, and that a replica which dropped its data serves nothing, is not promoted and keeps its files.

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/version.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

constexpr int64_t kBudgetValueBytes = 8000;
constexpr int64_t kWritesAtOnce = 8;
constexpr Duration kBudgetPatience = Duration::Seconds(60);

class MemoryBudgetDrill {
 public:
  explicit MemoryBudgetDrill(Site& site)
      : site_(site), primary_(site, 0), replica_(site, 1, Link::Errors::kAllPass) {
    if (Number("memory", "memory_budget") == 0 || site.Option("memory-limit", "").empty()) {
      site.Abort(CheckId::kOptionsHold, "the drill needs memory-limit, and maxmemory below it");
    }
    keys_ = Number("memory", "maxmemory") / 100 * 90 / (kBudgetValueBytes + 300);
    for (char& byte : value_) byte = static_cast<char>('0' + site.prng().Below(64));
    AwaitReplica(site_, 0, 1);
    Overwrite();
  }

  void Round() {
    AwaitReplica(site_, 0, 1);
    StallReader();
    SaveToSlowDisk();
    SendLongRequests();
    StallReplica();
    InterruptFullSync();
    SyncUnderWrites();
    EvictForBacklog();
    if (primary_.Info("server", "norn_version") == kVersion) EvictForScript();
    PauseManyClients();
    CompareReplicas(site_);
  }

 private:
  int64_t Number(std::string_view section, std::string_view field) {
    return ParseInt64(primary_.Info(section, field)).value_or(0);
  }
  int64_t Disconnections() { return Number("stats", "memory_budget_disconnections"); }
  void Expect(bool holds, std::string_view otherwise) {
    site_.Judge(CheckId::kOptionsHold, holds ? "" : std::string(otherwise));
  }

  // Writes every key once.
  void Overwrite() {
    value_[0] = static_cast<char>('a' + ++generation_ % 26);
    for (int64_t first = 0; first < keys_; first += kWritesAtOnce) {
      Commands writes;
      for (int64_t i = first; i < first + kWritesAtOnce && i < keys_; ++i) {
        writes.push_back({"SET", fmt::format("k{}", i), value_});
      }
      primary_.Pipeline(writes);
      site_.Sleep(Duration::Millis(1));
    }
  }

  void StallReader() {
    const int64_t before = Disconnections();
    Link reader(site_, 0);
    reader.Send(Commands(static_cast<size_t>(keys_), Words{"GET", "k0"}));
    site_.Await(CheckId::kOptionsHold, kBudgetPatience, [&] {
      primary_.Call("SET other 1");
      return Disconnections() > before ? "" : "a client that reads nothing stays connected";
    });
    Expect(Disconnections() == before + 1, "others were disconnected with the slow reader");
    reader.Close();
  }

  void SaveToSlowDisk() {
    Link& link = primary_;
    AwaitFiles(link, site_);
    site_.Outside([this] { site_.host(0).disk().SlowDown(Duration::Millis(20)); });
    link.Call("BGSAVE SCHEDULE");
    Overwrite();
    site_.Outside([this] { site_.host(0).disk().SlowDown(Duration()); });
    AwaitFiles(link, site_);
    Expect(link.Info("persistence", "rdb_last_bgsave_status") == "ok", "the snapshot failed");
  }

  // They announce more than may be read at once.
  void SendLongRequests() {
    constexpr size_t kClients = 12;
    constexpr size_t kFirstBytes = 1000;
    const int64_t before = Disconnections();
    const int64_t waits_before = Number("stats", "memory_budget_waits");
    const std::string value(40'000, 'v');
    const std::string request =
        fmt::format("*3\r\n$3\r\nSET\r\n$4\r\nlong\r\n${}\r\n{}\r\n", value.size(), value);
    std::vector<Link> links;
    for (size_t i = 0; i < kClients; ++i)
      links.emplace_back(site_, 0).SendBytes(request.substr(0, kFirstBytes));
    // A length is reserved before the second read, and the network may join pieces.
    size_t sent_bytes = kFirstBytes;
    site_.Await(CheckId::kOptionsHold, kBudgetPatience, [&] {
      for (Link& link : links) link.SendBytes(request.substr(sent_bytes, 1));
      ++sent_bytes;
      return Number("stats", "memory_budget_waits") > waits_before ? "" : "no long request waits";
    });
    for (Link& link : links) link.SendBytes(request.substr(sent_bytes));
    for (Link& link : links) Expect(link.Read({"SET"}).text == "OK", "a long write was refused");
    primary_.Call("DEL long");
    Expect(Disconnections() == before, "a client that sends promptly was disconnected");
  }

  // The replica needs a full sync, and its link is slower than the writes.
  void SyncUnderWrites() {
    const sim::LinkOptions usual =
        site_.ChangeLink(0, 1, [](sim::LinkOptions& link) { link.bytes_per_second = 4'000'000; });
    site_.Await(CheckId::kOptionsHold, kBudgetPatience, [this] {
      return replica_.Info("memory", "dataset_dropped") == "1" ? "" : "no full sync begins";
    });
    const int64_t before = Number("stats", "sync_full");
    Overwrite();
    AwaitReplica(site_, 0, 1);
    Expect(Number("stats", "sync_full") == before, "a full sync under writes had to start again");
    site_.ChangeLink(0, 1, [&usual](sim::LinkOptions& link) { link = usual; });
  }

  // The backlog takes all the room above maxmemory, so a cache must hold less.
  void EvictForBacklog() {
    const int64_t usual_bytes = Number("replication", "repl_backlog_size");
    const int64_t maxmemory = Number("memory", "maxmemory");
    const auto configure = [this](std::string_view policy, int64_t backlog_bytes) {
      primary_.Call(fmt::format("CONFIG SET maxmemory-policy {} repl-backlog-size {}", policy,
                                backlog_bytes));
    };
    configure("allkeys-lru", Number("memory", "memory_limit") - maxmemory);
    Overwrite();
    site_.Await(CheckId::kOptionsHold, kBudgetPatience, [&] {
      return Number("memory", "maxmemory_effective") < maxmemory ? "" : "the cache evicts nothing";
    });
    configure("noeviction", usual_bytes);
    Overwrite();
  }

  // A script needs room in the middle of its writes. The keys that it has read must stay, and the
  // replica must end with the same keys. Earlier releases stop such a script.
  void EvictForScript() {
    constexpr std::string_view kScript =
        "local before = redis.call('EXISTS', unpack(KEYS)) "
        "redis.call('SET', 'begun', 1) redis.call('SETRANGE', 'large', ARGV[1], 'x') "
        "return before - redis.call('EXISTS', unpack(KEYS))";
    constexpr int kReadKeys = 40;
    AwaitReplica(site_, 0, 1);
    AwaitFiles(primary_, site_);
    primary_.Call("CONFIG SET maxmemory-policy allkeys-random");
    Words call = {"EVAL", std::string(kScript), std::to_string(kReadKeys)};
    for (int i = 0; i < kReadKeys; ++i) call.push_back(fmt::format("k{}", i));
    call.push_back(std::to_string(Number("memory", "maxmemory") / 3));
    const std::string lost = primary_.Call(call).text;
    Expect(lost == "0", "a script that fits after eviction has replied " + lost);
    // A copy of the large value in a reply would not fit below the limit, so only its length is compared.
    const std::string length = primary_.Call("STRLEN large").text;
    site_.Await(CheckId::kOptionsHold, kBudgetPatience, [&] {
      return replica_.Call("STRLEN large").text == length ? "" : "the replica lacks the value";
    });
    primary_.Call("DEL begun large");
    CompareReplicas(site_);
    primary_.Call("CONFIG SET maxmemory-policy noeviction");
    Overwrite();
  }

  // A larger backlog takes the room for their stacks. So most are deferred during the pause, and then WAIT without a fiber.
  void PauseManyClients() {
    constexpr int kClients = 160;
    const int64_t usual_bytes = Number("replication", "repl_backlog_size");
    const int64_t room_bytes = Number("memory", "memory_limit") - Number("memory", "maxmemory");
    primary_.Call(fmt::format("CONFIG SET repl-backlog-size {}", room_bytes * 5 / 8));
    Overwrite();
    AwaitReplica(site_, 0, 1);
    primary_.Call("SET count 0");
    primary_.Call("CLIENT PAUSE 600000 WRITE");
    const int64_t waits_before = Number("stats", "memory_budget_waits");
    const Commands commands = {
        {"INCR", "count"}, {"WAIT", "1", "0"}, {"INCR", "count"}, {"WAIT", "2", "20"}};
    std::vector<Link> links;
    for (int i = 0; i < kClients; ++i) links.emplace_back(site_, 0).Send(commands);
    AwaitBlocked(links.size());
    for (int i = 0; i < kClients / 10; ++i) {
      links.back().Close();
      links.pop_back();
    }
    AwaitBlocked(links.size());
    Expect(primary_.Call("GET count").text == "0", "a write ran during the pause");
    Expect(Number("stats", "memory_budget_waits") > waits_before, "no request was deferred");
    primary_.Call("CLIENT UNPAUSE");
    for (Link& link : links) {
      const auto next = [&](size_t at) { return ParseInt64(link.Read(commands[at]).text); };
      const auto first = next(0);
      Expect(next(1) == 1, "WAIT ended without the replica");
      Expect(next(2) > first, "a pipeline ran out of order");
      Expect(next(3).value_or(2) < 2, "WAIT counts a replica that does not exist");
      link.Send({{"WAIT", "2", "0"}});
    }
    Expect(primary_.Call("GET count").text == std::to_string(2 * links.size()),
           "a paused write was lost, ran twice, or ran after its client had left");
    AwaitBlocked(links.size());
    for (Link& link : links) link.Close();
    AwaitBlocked(0);
    primary_.Call(fmt::format("CONFIG SET repl-backlog-size {}", usual_bytes));
  }

  void AwaitBlocked(size_t count) {
    site_.Await(CheckId::kOptionsHold, kBudgetPatience, [&] {
      const std::string found = primary_.Info("clients", "blocked_clients");
      return found == std::to_string(count) ? ""
                                            : fmt::format("{} clients wait, not {}", found, count);
    });
  }

  // Leaves the replica blocked, and too far behind to resume.
  void StallReplica() {
    AwaitReplica(site_, 0, 1);
    AwaitFiles(replica_, site_);
    replica_.Call("SAVE");
    const int64_t before = Disconnections();
    site_.Block(0, 1, true);
    Overwrite();
    Expect(Disconnections() > before, "a replica that reads nothing stays connected");
  }

  void InterruptFullSync() {
    const sim::LinkOptions usual = site_.ChangeLink(0, 1, [](sim::LinkOptions& link) {
      link.blocked = false;
      link.bytes_per_second = 1'000'000;
    });
    site_.Await(CheckId::kOptionsHold, kBudgetPatience, [this] {
      return replica_.Info("memory", "dataset_dropped") == "1" ? "" : "the replica keeps its data";
    });
    site_.Block(0, 1, true);
    site_.Sleep(Duration::Millis(site_.Pick({10, 1500})));
    for (const std::string_view line :
         {"GET k0", "DBSIZE", "SAVE", "BGSAVE", "BGREWRITEAOF", "REPLICAOF NO ONE"}) {
      Expect(replica_.Call(line).IsError(), fmt::format("a replica without data ran {}", line));
    }
    if (site_.prng().OneIn(2)) {
      site_.Kill(1);
    } else {
      Expect(site_.Terminate(1), "a replica without data does not stop");
    }
    site_.Start(1);
    site_.Await(CheckId::kOptionsHold, kBudgetPatience, [this] {
      const std::string size = replica_.Call("DBSIZE").text;
      return ParseInt64(size).value_or(0) >= keys_ ? "" : "the replica's files have " + size;
    });
    site_.ChangeLink(0, 1, [&usual](sim::LinkOptions& link) {
      link = usual;
      link.blocked = false;
    });
  }

  Site& site_;
  Link primary_;
  Link replica_;
  std::string value_ = std::string(kBudgetValueBytes, '\0');
  int64_t keys_ = 0;
  int generation_ = 0;
};

}  // namespace

void MemoryBudget(Site& site) {
  MemoryBudgetDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

}  // namespace norn::scenarios::workloads
