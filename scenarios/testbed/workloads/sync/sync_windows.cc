// Changes of the in-sync set are stopped at the step where a rule of sync_keeper.h matters, and then the primary dies. Random faults hit
// these windows of a few milliseconds too rarely.
//
// One shard of five nodes, which keep their data ids across restarts. No replica is eligible until the drill says so.

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/sync/sync_shard.h"

namespace norn::scenarios::workloads {
namespace {

class SyncWindowsDrill {
 public:
  explicit SyncWindowsDrill(Site& site)
      : site_(site), shard_(site), first_(shard_.replicas()[0]), second_(shard_.replicas()[1]) {
    shard_.AwaitSet(0, 0);
    shard_.Append(0);
    site_.Sleep(Duration::Millis(20));
  }

  // S4: the voters have stored an addition, and the primary has not heard of that.
  void UnansweredAddition() {
    for (const size_t node : shard_.replicas()) shard_.Block(node, 0, node != first_);
    shard_.Configure(first_, "sync-eligible", "yes");
    shard_.Append(0);  // the acknowledgement tells the primary that the replica is eligible
    Poll(Duration::Millis(200), [&] { return shard_.Field(first_, "sync_member") == "1"; });
    shard_.Block(0, first_);
    shard_.TryAppend(0, Duration::Millis(50));
    site_.Kill(0);
  }

  // S5: a replica offers itself while it lacks a committed write.
  void LaggingCandidate() {
    shard_.Block(0, first_);
    shard_.Append(0);
    shard_.Configure(first_, "sync-eligible", "yes");
    Poll(Duration::Millis(1300), [&] { return shard_.SetSize(0) == 2; });
    site_.Kill(0);
  }

  // S5: a new primary's commit point is behind the log that it inherited, and a replica has reached only the commit point.
  void InheritedLog() {
    constexpr size_t kBytes = 300'000;
    Admit(first_);
    for (const size_t node : {size_t{0}, first_}) shard_.Configure(node, "min-sync-replicas", "1");
    shard_.Block(0, second_);
    shard_.Throttle(first_, second_, kBytes / 4);
    shard_.Configure(second_, "sync-eligible", "yes");
    shard_.Append(0, kBytes);
    shard_.Block(0, first_);  // before the news of the commit leaves
    site_.Kill(0);
    shard_.AwaitField(first_, "role", "master");
    const std::string id = shard_.Call(second_, "CLUSTER MYID").text;
    Poll(Duration::Seconds(2),
         [&] { return shard_.Field(first_, "sync_set").find(id) != std::string::npos; });
    shard_.Block(first_, second_);
    site_.Kill(first_);
    for (const size_t node : {size_t{0}, first_}) {
      site_.host(node).SetOption("min-sync-replicas", "0");
    }
  }

  // S7: a majority of the next voter table never heard the primary remove a replica.
  void NewVoters() {
    const std::vector<size_t> deaf = {shard_.replicas()[2], shard_.replicas()[3], first_};
    Admit(first_);
    shard_.Isolate(deaf[0]);
    shard_.Isolate(deaf[1]);
    AwaitVoters(0, 3);
    shard_.Isolate(first_);
    shard_.Append(0);
    for (const size_t node : deaf) {
      for (const size_t other : shard_.replicas()) {
        if (other != node) shard_.Cut(node, other, false);
      }
    }
    AwaitVoters(second_, 5);
    site_.Kill(0);
  }

  // S1: all voters restart just after they agreed on a removal.
  void ForgetfulVoters() {
    Admit(first_);
    for (const size_t node : shard_.replicas()) shard_.Call(node, "CLUSTER SAVECONFIG");
    shard_.Call(first_, "CONFIG SET sync-eligible no");  // for this life only
    Poll(Duration::Seconds(2), [&] { return shard_.SetSize(0) == 1; });
    shard_.Isolate(0);
    shard_.TryAppend(0, Duration::Millis(50));
    for (size_t node = 0; node < site_.nodes(); ++node) site_.Kill(node);
    for (const size_t node : shard_.replicas()) site_.Start(node);
    shard_.Heal();
    AwaitAnyPrimary();
  }

  // S3: no voter hears of a new primary's first set, which lacks the old primary. Then that one returns in its place.
  void UnagreedFirstSet() {
    Admit(first_);
    site_.Outside([&] { site_.host(first_).disk().SlowDown(Duration::Millis(5)); });
    site_.Kill(0);
    Poll(Duration::Seconds(5), [&] { return shard_.SetSize(first_) == 1; });
    shard_.Isolate(first_);
    shard_.TryAppend(first_, Duration::Millis(300));
    site_.Kill(first_);
    site_.Start(0);
    AwaitAnyPrimary();
  }

  void Recover() { shard_.Recover(); }

 private:
  void Admit(size_t replica) {
    shard_.Configure(replica, "sync-eligible", "yes");
    shard_.AwaitSet(0, 1);
    site_.Sleep(Duration::Millis(20));
  }

  // Returns when `done` does, or after `within`: with a mistake in the rules the set changes, and without one it may not.
  void Poll(Duration within, const std::function<bool()>& done) {
    const Instant until = site_.Now() + within;
    while (!done() && site_.Now() < until) site_.Sleep(Duration::Millis(10));
  }

  // Voters wait for a node with later data before they elect one that may have been outlived.
  void AwaitAnyPrimary() {
    const Instant until = site_.Now() + Duration::Seconds(12);
    while (!shard_.Audit() && site_.Now() < until) site_.Sleep(Duration::Millis(500));
  }

  void AwaitVoters(size_t node, uint32_t votes) {
    site_.Await(CheckId::kOptionsHold, Duration::Seconds(20), [&] {
      const uint32_t size = site_.host(node).view()->electorate().size;
      return size == votes ? "" : fmt::format("the table has {} votes, not {}", size, votes);
    });
  }

  Site& site_;
  SyncShard shard_;
  const size_t first_;
  const size_t second_;
};

}  // namespace

// Roles are no longer those of the layout afterwards, so there is one window whatever the rounds.
void SyncWindows(Site& site) {
  SyncWindowsDrill drill(site);
  const uint64_t window = site.prng().Below(6);
  if (window == 0) drill.UnansweredAddition();
  if (window == 1) drill.LaggingCandidate();
  if (window == 2) drill.InheritedLog();
  if (window == 3) drill.NewVoters();
  if (window == 4) drill.ForgetfulVoters();
  if (window == 5) drill.UnagreedFirstSet();
  drill.Recover();
}

}  // namespace norn::scenarios::workloads
