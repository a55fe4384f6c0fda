// Causes for which a node refuses commands come and go: a full disk, too few replicas, a lost primary. While a cause is there the node
// must refuse as its options promise; soon after it has gone, every thread must serve again. In the end a node with a full disk is told to
// shut down.

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

// The log is tried again, and replicas are counted, once a second.
constexpr Duration kNoticedWithin = Duration::Millis(2500);
// A server with save points repeats a failed save after this pause.
constexpr Duration kSaveRetryPause = Duration::Seconds(5);

class RefusalsDrill {
 public:
  explicit RefusalsDrill(Site& site)
      : site_(site),
        admin_(site, 0),
        write_(Args("INCR {}counter", site.TagOf(0))),
        logs_(site.Option("appendonly", "no") == "yes") {}

  void Round() {
    const uint64_t event = site_.is_cluster() ? 0 : site_.prng().Below(4);
    if (event <= 1) FullDisk();
    if (event == 2) FewReplicas();
    if (event == 3) LostPrimary();
    ExpectServed(0, write_);
  }

  void ShutDownWithFullDisk() {
    const size_t node = site_.prng().Below(site_.nodes());
    site_.SetDiskFull(node, true);
    site_.Sleep(kNoticedWithin);
    if (site_.Terminate(node)) return;
    // It could not save, and serves on. With room for its files it has no reason to.
    site_.SetDiskFull(node, false);
    site_.Sleep(kNoticedWithin);
    const bool ended = site_.Terminate(node);
    site_.Judge(
        CheckId::kErrorsJustified,
        ended ? "" : "a shutdown is refused with a healthy disk: " + site_.host(node).LastWords());
  }

 private:
  void ExpectServed(size_t node, const Words& command) {
    for (Link& link : LinksOf(node)) link.Call(command);
  }

  void ExpectRefused(size_t node, const Words& command, std::string_view code) {
    site_.SetCause(node, code, true);
    for (Link& link : LinksOf(node)) {
      const bool refused = link.Call(command).IsError();
      site_.Judge(
          CheckId::kOptionsHold,
          refused ? "" : fmt::format("node{} runs {} in spite of {}", node, Shown(command), code));
    }
  }

  std::vector<Link> LinksOf(size_t node) { return LinksToEveryThread(site_, node); }

  void Save() {
    AwaitFiles(admin_, site_);
    admin_.Call("BGSAVE");
    AwaitFiles(admin_, site_);
    site_.Sleep(Duration::Millis(10));
  }

  // Sleeps, and checks whether node 0 begins a save meanwhile.
  void ExpectSaveWithin(Duration time, bool expected) {
    const std::string before = admin_.Info("persistence", "rdb_saves");
    site_.Sleep(time);
    const bool began = admin_.Info("persistence", "rdb_saves") != before;
    const std::string_view complaint =
        expected ? "node0 does not repeat a failed save" : "node0 begins a save that is not due";
    site_.Judge(CheckId::kOptionsHold, std::string(began == expected ? "" : complaint));
  }

  void FullDisk() {
    const bool saves = !logs_ || site_.prng().OneIn(2);
    const bool has_save_points = !site_.Option("save", "").empty();
    const bool stops =
        has_save_points && site_.Option("stop-writes-on-bgsave-error", "yes") == "yes";
    site_.SetDiskFull(0, true);
    site_.SetCause(0, "MISCONF", logs_ || stops);
    Link first(site_, 0);  // its reply may wait for the log
    first.Send({write_});
    if (saves) Save();
    ExpectSaveWithin(kNoticedWithin, false);
    if (logs_ || stops) ExpectRefused(0, write_, "MISCONF");
    if (!logs_ && !stops) ExpectServed(0, write_);
    ExpectServed(0, {"GET", write_[1]});
    site_.SetDiskFull(0, false);
    if (site_.is_cluster() && saves && stops) {
      Save();  // before the retry, node 0 would have refused writes for a node timeout and given way
    } else {
      ExpectSaveWithin(kSaveRetryPause + kNoticedWithin, saves && has_save_points);
    }
    first.Read(write_);
    site_.Sleep(kNoticedWithin);
    site_.SetCause(0, "MISCONF", false);
  }

  void FewReplicas() {
    AwaitAllReplicas();
    admin_.Call(Args("CONFIG SET min-replicas-to-write {}", site_.nodes() - 1));
    ExpectServed(0, write_);
    site_.Kill(1);
    site_.Sleep(kNoticedWithin);
    ExpectRefused(0, write_, "NOREPLICAS");
    site_.Start(1);
    AwaitAllReplicas();
    site_.SetCause(0, "NOREPLICAS", false);
    ExpectServed(0, write_);
    admin_.Call("CONFIG SET min-replicas-to-write 0");
  }

  void LostPrimary() {
    const Words read = {"GET", write_[1]};
    AwaitAllReplicas();
    ExpectRefused(1, write_, "READONLY");
    site_.SetCause(1, "READONLY", false);
    site_.Kill(0);
    site_.Sleep(kNoticedWithin);
    if (site_.Option("replica-serve-stale-data", "yes") == "yes") {
      ExpectServed(1, read);
    } else {
      ExpectRefused(1, read, "MASTERDOWN");
    }
    site_.Start(0);
    AwaitAllReplicas();
    site_.SetCause(1, "MASTERDOWN", false);
    ExpectServed(1, read);
  }

  void AwaitAllReplicas() {
    for (size_t replica = 1; replica < site_.nodes(); ++replica) AwaitReplica(site_, 0, replica);
    site_.Sleep(kNoticedWithin);
  }

  Site& site_;
  Link admin_;
  const Words write_;
  const bool logs_;
};

}  // namespace

void Refusals(Site& site) {
  // A node that cannot save a change of its voters stops serving, as it must. So a new cluster settles first.
  if (site.is_cluster()) site.Sleep(site.settings().node_timeout * 2 + kNoticedWithin);
  RefusalsDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
  drill.ShutDownWithFullDisk();
}

}  // namespace norn::scenarios::workloads
