// A single server appends to one string and archives it. Each round draws an event: its key is rotated, its clock steps, a rival starts
// on its URL, it restarts with all, old or none of its files, it is flushed, or the store loses its base. The servers run on spare machines.
//
// After each event the latest moment and a recent time must restore exactly, and so must the last moment of every previous owner.

#include <fmt/format.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "engine/fiber/spawn.h"
#include "engine/replication/handshake.h"
#include "net/backup/tool/stored/archive_check.h"
#include "net/wire/utc_time.h"
#include "scenarios/testbed/workloads/archive/archive_restorer.h"

namespace norn::scenarios::workloads {
namespace {

using net::backup::ArchiveMoment;

constexpr Duration kOwnerKeep = Duration::Seconds(12);
// The window, its grace, the span of a merged segment, and two runs of retention.
constexpr Duration kOwnerExpiredAfter = Duration::Seconds(32);
constexpr Duration kOwnerArchivedWithin = Duration::Seconds(40);
constexpr Duration kOwnerSampledWithin = Duration::Millis(30);
constexpr char kOwnerKeyFile[] = "archive.keys";

class ArchiveOwnersDrill {
 public:
  explicit ArchiveOwnersDrill(Site& site)
      : site_(site),
        s3_(StartSimulatedS3(site)),
        restorer_(site),
        server_{&site.StartSpareServer({})} {}

  void Run() {
    using Self = ArchiveOwnersDrill;
    SetKeys(NewKey());
    StartWith(server_, {}, kOwnerKeep);
    WriteAndCheck();
    for (int64_t round = 0; round < site_.settings().rounds; ++round) {
      (this->*site_.Pick({&Self::RotateKey, &Self::StepClock, &Self::MeetRival, &Self::LoseAll,
                          &Self::Restart, &Self::LoseBase, &Self::Flush}))();
      WriteAndCheck();
    }
    Kill(server_);
  }

 private:
  using Files = std::map<std::string, std::string>;
  struct Writer {
    ServerHost* host = nullptr;
    std::string value = {};
    std::string owner = {};
  };
  struct Moment {
    std::string at;
    std::string value;
  };

  // ---- the servers ----

  Reply Ask(const Writer& writer, const Words& command) {
    const Instant deadline = site_.Now() + kOwnerArchivedWithin;
    auto stream = site_.env().network().Connect(
        fmt::format("{}:{}", writer.host->node()->ip(), kServerPort), deadline);
    if (!stream.ok()) site_.Abort(CheckId::kConnection, "archive: a server refuses a connection");
    net::RespClient client(*std::move(stream));
    std::optional<Reply> reply =
        client.Send(RespCommand(command), deadline) ? client.Read(deadline) : std::nullopt;
    if (!reply) site_.Abort(CheckId::kConnection, "archive: no reply to " + Shown(command));
    site_.CountCommand();
    return *std::move(reply);
  }

  std::string Info(const Writer& writer, std::string_view field) {
    return InfoField(Ask(writer, {"INFO", "persistence"}).text, field);
  }

  void AwaitInfo(const Writer& writer, std::string_view field, const std::string& wanted) {
    site_.Await(CheckId::kRepliesTrue, kOwnerArchivedWithin, [&] {
      site_.Sleep(kOwnerSampledWithin);
      const std::string found = Info(writer, field);
      return found == wanted
                 ? ""
                 : fmt::format("archive: {} stays {}, and not {}", field, found, wanted);
    });
  }

  void AwaitArchived(Writer& writer) {
    AwaitInfo(writer, "archive_pending_bytes", "0");
    AwaitInfo(writer, "archive_state", "ok");
    site_.Await(CheckId::kRepliesTrue, kOwnerArchivedWithin, [&] {
      writer.owner = Info(writer, "archive_owner");
      return writer.owner.empty() ? "archive: a server finds no owner" : "";
    });
  }

  void Kill(const Writer& writer) {
    if (writer.host->node()->state() == sim::NodeState::kDown) return;
    site_.Outside([&] { writer.host->Crash({.unsynced = sim::UnsyncedFate::kAll}); });
  }

  // Replaces the process and all files of its machine.
  void StartWith(Writer& writer, Files files, Duration keep) {
    Kill(writer);
    files[kOwnerKeyFile] = keys_;
    const ServerOptions options = {{"archive-url", "s3://bucket"},
                                   {"archive-interval", "100"},
                                   {"archive-mark-interval", "5000"},
                                   {"archive-keep", std::to_string(keep.millis() / 1000)},
                                   {"archive-key-file", kOwnerKeyFile},
                                   {"s3-endpoint", fmt::format("http://{}:9000", kS3Ip)},
                                   {"s3-access-key", std::string(kS3OperatorKey)},
                                   {"s3-secret-key", std::string(kS3Secret)}};
    site_.Outside([&] {
      writer.host->disk().Wipe();
      for (const auto& [name, value] : options) writer.host->SetOption(name, value);
      writer.host->PrepareWith([files](env::Env& env) {
        for (const auto& [path, bytes] : files) CHECK(env.disk().Replace(path, bytes).ok());
      });
      writer.host->Start();
    });
    site_.Await(CheckId::kConnection, kOwnerArchivedWithin, [&] {
      return writer.host->serving() ? "" : writer.host->LastWords() + " (no start)";
    });
    writer.value = Ask(writer, {"GET", "log"}).text;
    AwaitArchived(writer);
  }

  // Some copies have only the snapshot.
  Files SaveFiles() {
    Ask(server_, {"SAVE"});
    site_.Sleep(kOwnerSampledWithin);
    const sim::SimDisk& disk = server_.host->disk();
    Files files = {{"dump.rdb", disk.Contents("dump.rdb")}};
    if (site_.prng().OneIn(2) && disk.Exists("dump.rdb.archive"))
      files["dump.rdb.archive"] = disk.Contents("dump.rdb.archive");
    return files;
  }

  std::string NewKey() { return fmt::format("{:064x}\n", site_.prng().Next()); }

  void SetKeys(const std::string& keys) {
    keys_ = keys;
    CHECK(site_.env().disk().Replace(kOwnerKeyFile, keys).ok());
    env::Env& there = server_.host->node()->env();
    site_.Outside([&] {
      PostCall(there.executor(), 0, [&there, keys] {
        SpawnFiber(there.executor(),
                   [&there, keys] { CHECK(there.disk().Replace(kOwnerKeyFile, keys).ok()); });
      });
    });
    while (!server_.host->disk().Exists(kOwnerKeyFile) ||
           server_.host->disk().Contents(kOwnerKeyFile) != keys)
      site_.Sleep(kOwnerSampledWithin);
  }

  Moment Write(Writer& writer) {
    const std::string piece = fmt::format("{} ", ++writes_);
    Ask(writer, {"APPEND", "log", piece});
    writer.value += piece;
    site_.Sleep(kOwnerSampledWithin);
    Moment moment{net::IsoTime(writer.host->node()->clock().Wall().unix_ms()), writer.value};
    site_.Sleep(Duration::Millis(site_.prng().Between(2, 100)));
    return moment;
  }

  // The server is busy or idle meanwhile.
  void Pass(Duration span) {
    const bool writes = site_.prng().OneIn(2);
    for (const Instant until = site_.Now() + span; site_.Now() < until;
         site_.Sleep(Duration::Millis(500))) {
      if (writes) Write(server_);
    }
  }

  // ---- the checks ----

  void Judge(bool holds, const std::string& otherwise) {
    site_.Judge(CheckId::kRepliesTrue, holds ? "" : "archive: " + otherwise);
  }

  void Expect(const ArchiveMoment& moment, const std::string& value) {
    net::archive::SealedStore store = CopyOfBucket(site_, *s3_, kOwnerKeyFile);
    restorer_.Restore(store, moment);
    const std::string restored = restorer_.target().AskOne({"GET", "log"}).text;
    Judge(restored == value,
          fmt::format("{} restores '{}', and not '{}'", moment.at, restored, value));
  }

  void ExpectChoice(const ArchiveMoment& moment, const std::string& flag) {
    net::archive::SealedStore store = CopyOfBucket(site_, *s3_, kOwnerKeyFile);
    const absl::Status status = restorer_.Try(store, moment);
    Judge(MessageOf(status).find(flag) != std::string_view::npos,
          fmt::format("{} does not offer {}: {}", moment.at, flag, status.ToString()));
  }

  void ExpectLatest(const std::string& owner, const std::string& value) {
    Expect({.owner = owner, .restart = ArchiveMoment::Restart::kAfter}, value);
  }

  void WriteAndCheck() {
    const std::string owner = server_.owner;
    AwaitArchived(server_);
    const Moment moment = Write(server_);
    Write(server_);
    AwaitArchived(server_);
    Judge(server_.owner == owner, "the incumbent has become another owner");
    // Other owners' clocks may have shown that time too.
    Expect({.at = moment.at, .owner = has_stepped_ ? owner : ""}, moment.value);
    ExpectLatest(owner, server_.value);
    for (const auto& [previous, value] : last_values_) ExpectLatest(previous, value);
  }

  // ---- the events ----

  void RotateKey() {
    const std::string key = NewKey();
    SetKeys(key + keys_);
    Pass(kOwnerExpiredAfter +
         Duration::Seconds(10));  // the server looks at its keys every ten seconds
    SetKeys(key);
    net::archive::SealedStore store = CopyOfBucket(site_, *s3_, kOwnerKeyFile);
    std::string said;
    const net::backup::Tell tell = [&said](const std::string& line) { said += line + "\n"; };
    net::backup::ArchiveView view(site_.env(), store, tell);
    const absl::Status status = net::backup::CheckArchive(view, "", false);
    Judge(status.ok(), fmt::format("without the retired key: {}{}", said, MessageOf(status)));
  }

  void StepClock() {
    const Instant began = site_.Now();
    const Moment before = Write(server_);
    const Duration step =
        Duration::Seconds(site_.Pick<int64_t>({-900'000, -7200, -60, 60, 7200, 900'000}));
    has_stepped_ = true;
    for (const Duration by : {step, step * -1}) {
      site_.Outside([&] { server_.host->node()->sim_clock().StepWall(by); });
      if (site_.prng().OneIn(4)) {
        AwaitArchived(server_);
        StartWith(server_, SaveFiles(), kOwnerKeep);
      }
      Pass(Duration::Millis(site_.prng().Between(500, 4000)));
      AwaitArchived(server_);
    }
    if (site_.Now() - began < kOwnerKeep)
      Expect({.at = before.at, .owner = server_.owner}, before.value);
  }

  void MeetRival() {
    if (rival_.host == nullptr) rival_.host = &site_.StartSpareServer({});
    const Instant began = site_.Now();
    const Moment marked{fmt::format("m{}", writes_), server_.value};
    const bool has_mark = !Ask(server_, {"ARCHIVE", "MARK", marked.at}).IsError();
    StartWith(rival_, site_.prng().OneIn(2) ? SaveFiles() : Files(), Duration::Seconds(1));
    Moment shared;
    for (const Instant until = site_.Now() + Duration::Seconds(4); site_.Now() < until;) {
      shared = Write(server_);
      Write(rival_);
      Write(server_);
    }
    site_.Await(CheckId::kRepliesTrue, kOwnerArchivedWithin, [&] {
      AwaitArchived(rival_);
      return rival_.owner == server_.owner ? "archive: a rival has the incumbent's owner" : "";
    });
    AwaitArchived(server_);
    ExpectChoice({.at = shared.at}, "--owner " + rival_.owner);
    if (has_mark && site_.Now() - began < kOwnerKeep) Expect({.at = marked.at}, marked.value);
    Kill(rival_);
    last_values_[rival_.owner] = rival_.value;
  }

  void LoseAll() {
    const std::string previous = server_.owner;
    last_values_[previous] = server_.value;
    StartWith(server_, {}, kOwnerKeep);
    Write(server_);
    AwaitArchived(server_);
    ExpectChoice({}, "--owner " + previous);
    if (site_.prng().OneIn(2)) Pass(kOwnerExpiredAfter);
  }

  void Restart() {
    const Files files = SaveFiles();
    const bool loses = site_.prng().OneIn(2);
    if (loses) Write(server_);
    AwaitArchived(server_);
    const Writer before = server_;
    StartWith(server_, files, kOwnerKeep);
    Judge(server_.owner == before.owner, "a restart has changed the owner");
    if (!loses) return;
    ExpectChoice({.owner = server_.owner}, "--before-restart");
    Expect({.owner = server_.owner, .restart = ArchiveMoment::Restart::kBefore}, before.value);
  }

  // The segment with the flush may have been merged with others by the time of the restore.
  void Flush() {
    // A restore goes back to before the first of the flushes within a minute.
    if (std::exchange(has_flushed_, true)) return;
    const std::string before = std::exchange(server_.value, "");
    Ask(server_, {"FLUSHALL"});
    Pass(Duration::Millis(site_.prng().Between(0, kOwnerKeep.millis() * 2 / 3)));
    AwaitArchived(server_);
    Expect(
        {.before_flush = true, .owner = server_.owner, .restart = ArchiveMoment::Restart::kAfter},
        before);
  }

  void LoseBase() {
    const std::string prefix = "part/" + Info(server_, "archive_history");
    const std::string bases = Info(server_, "archive_bases");
    std::string newest;
    for (const auto& [key, bytes] : s3_->objects()) {
      if (key.starts_with(prefix)) newest = key;
    }
    // A clone that has stopped may depend on it.
    if (newest.empty() || !last_values_.empty()) return;
    s3_->Lose(newest);
    site_.Await(CheckId::kRepliesTrue, kOwnerArchivedWithin, [&] {
      site_.Sleep(Duration::Seconds(2));
      return Info(server_, "archive_bases") == bases ? "archive: no base replaces a lost one" : "";
    });
  }

  Site& site_;
  const std::shared_ptr<SimulatedS3> s3_;
  ArchiveRestorer restorer_;
  Writer server_;
  Writer rival_;
  std::string keys_;
  std::map<std::string, std::string> last_values_;  // by the owners that have stopped
  uint64_t writes_ = 0;
  bool has_stepped_ = false;
  bool has_flushed_ = false;
};

}  // namespace

void ArchiveOwners(Site& site) { ArchiveOwnersDrill(site).Run(); }

}  // namespace norn::scenarios::workloads
