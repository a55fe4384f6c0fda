#include "net/cluster/nodes_file_saver.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "engine/base/line_pace.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/fiber/spawn.h"

namespace norn::net {
namespace {

// Changes that nobody waits for are saved together.
constexpr Duration kSaveDelay = Duration::Millis(100);
// Likewise while clients wait: of a slot's orders the next one often comes at once.
constexpr Duration kSaveDelayOfHeld = Duration::Millis(10);
// Notes that the file has made void stay for as long: more are likely, and opening their file takes longer than writing to it.
constexpr Duration kNotesKept = Duration::Seconds(1);
constexpr uint64_t kNotesBytesMax = 4 * 1024 * 1024;
constexpr Duration kSaveRetry = Duration::Millis(100);
constexpr Duration kSettleMax = Duration::Seconds(2);
constexpr Duration kDiskProbePeriod = Duration::Seconds(5);
constexpr Duration kDiskProbeRetry = Duration::Millis(500);
// A shorter run of errors costs an election no more than a slow sync does.
constexpr Duration kSaveFailsAfter = Duration::Seconds(1);
// A sync may take seconds beside a snapshot.
constexpr Duration kSaveHangsAfter = Duration::Seconds(5);

absl::Status WriteProbe(env::Disk& disk, const std::string& path, size_t bytes) {
  absl::StatusOr<std::unique_ptr<env::File>> file = disk.Open(path, env::OpenMode::kCreateOrTrim);
  if (!file.ok()) return file.status();
  absl::Status status = (*file)->Write(0, std::string(bytes, '\n'));
  if (status.ok()) status = (*file)->Sync();
  file->reset();
  status.Update(disk.Remove(path));
  return status;
}

}  // namespace

NodesFileSaver::NodesFileSaver(ExecutorState& state, cluster::RecordedMember& member,
                               std::function<void()> on_saved)
    : state_(state),
      member_(member),
      on_saved_(std::move(on_saved)),
      notes_(state.env.disk(), state.options().cluster_config_file),
      saver_(state.env.executor()),
      noter_(state.env.executor()),
      saved_(state.env.executor()) {}

void NodesFileSaver::Start() {
  SpawnFiber(state_.env.executor(), [this] { RunSaver(); });
  SpawnFiber(state_.env.executor(), [this] { RunNotes(); });
  if (NORN_PLANTED("disk-unprobed")) return;
  SpawnFiber(state_.env.executor(), [this] { RunProbes(); });
}

void NodesFileSaver::Stop() {
  ended_ = true;
  saved_.WakeAll();
}

void NodesFileSaver::Save(const cluster::member_action::Save& save) {
  wanted_version_ = std::max(wanted_version_, save.version);
  if (save.durable) urgent_version_ = std::max(urgent_version_, save.version);
  saver_.WakeAll();
}

void NodesFileSaver::Settle() {
  const uint64_t version = member_->file_versions().now;
  if (saved_version_ >= version) return;
  wanted_version_ = urgent_version_ = version;
  saver_.WakeAll();
  for (const Instant until = Now() + kSettleMax; saved_version_ < version && Now() < until;) {
    saved_.Wait(until);
  }
}

void NodesFileSaver::AwaitSaved(uint64_t version) {
  if (saved_version_ >= version) return;
  wanted_version_ = std::max(wanted_version_, version);
  urgent_version_ = std::max(urgent_version_, version);
  saver_.WakeAll();
  while (saved_version_ < version && !ended_) saved_.Wait(Instant::Never());
}

void NodesFileSaver::NoteSoon(uint64_t version) {
  answered_version_ = std::max(answered_version_, version);
  noter_.WakeAll();
}

void NodesFileSaver::AwaitNoted(uint64_t version) {
  const auto kept = [this] { return std::max(noted_version_, saved_version_); };
  if (kept() >= version) return;
  NoteSoon(version);
  while (kept() < version && !ended_) saved_.Wait(Instant::Never());
}

void NodesFileSaver::RunNotes() {
  while (!ended_) {
    // A life before may have left a file and notes, which only a save replaces.
    const bool may_clear = saved_version_ != 0 && saved_version_ >= answered_version_;
    const bool idle = Now() >= noted_at_ + kNotesKept || notes_.bytes() > kNotesBytesMax;
    if (may_clear && !notes_.empty() && idle) {
      notes_.Clear();
      continue;
    }
    if (saved_version_ == 0 || std::max(noted_version_, saved_version_) >= answered_version_) {
      noter_.Wait(may_clear && !notes_.empty() ? noted_at_ + kNotesKept : Instant::Never());
      continue;
    }
    const uint64_t version = member_->file_versions().now;
    const absl::Status noted = notes_.Add(cluster::NodesFileText(member_->report().File()));
    if (!noted.ok()) {
      state_.log.Warning("Could not write the orders file next to the cluster config file: {}",
                         MessageOf(noted));
      AwaitSaved(version);
      continue;
    }
    noted_version_ = version;
    noted_at_ = Now();
    saved_.WakeAll();
  }
}

void NodesFileSaver::Attempts::End(absl::Status result, Instant now) {
  running_since = Instant::Never();
  error = std::move(result);
  failing_since = error.ok() ? Instant::Never() : std::min(failing_since, now);
  keeps_failing = failing_since <= now - kSaveFailsAfter;
}

bool NodesFileSaver::CannotSave() {
  return saves_.keeps_failing || probes_.keeps_failing ||
         std::min(saves_.running_since, probes_.running_since) <= Now() - kSaveHangsAfter;
}

absl::Status NodesFileSaver::FirstSaveError() {
  if (saved_version_ != 0 || !saves_.keeps_failing) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("Can't save the cluster config file \"{}\", without which this node could not "
                  "keep its id or its votes: {}",
                  state_.options().cluster_config_file, MessageOf(saves_.error)));
}

void NodesFileSaver::RunProbes() {
  const std::string path = state_.options().cluster_config_file + ".probe";
  for (;;) {
    const Instant until = Now() + (probes_.error.ok() ? kDiskProbePeriod : kDiskProbeRetry);
    while (Now() < until) state_.env.executor().Park(until);
    if (ended_) return;
    const bool failed_before = probes_.keeps_failing;
    probes_.running_since = Now();
    absl::Status written = WriteProbe(state_.env.disk(), path, std::max<size_t>(saved_bytes_, 1));
    probes_.End(std::move(written), Now());
    if (probes_.keeps_failing == failed_before) continue;
    if (failed_before) {
      state_.log.Notice("The disk of the cluster config file takes writes again");
    } else {
      state_.log.Warning(
          "The disk of the cluster config file takes no writes, so this node cannot vote: {}",
          MessageOf(probes_.error));
    }
  }
}

void NodesFileSaver::RunSaver() {
  LinePace pace;
  const std::string& path = state_.options().cluster_config_file;
  const cluster::NodesFileName name{
      .path = path,
      .temporary_name =
          fmt::format("{}.tmp-{}", path.substr(path.rfind('/') + 1), state_.env.Stats().pid)};
  while (!ended_) {
    if (saved_version_ >= wanted_version_) {
      saver_.Wait(Instant::Never());
      continue;
    }
    if (urgent_version_ <= saved_version_) {
      saver_.Wait(Now() + (member_->slots().holds_until_saved() ? kSaveDelayOfHeld : kSaveDelay));
    }
    const uint64_t version = member_->file_versions().now;
    const std::string text = cluster::NodesFileText(member_->report().File());
    notes_.OnSaving(text);
    const Instant began = saves_.running_since = Now();
    const absl::Status saved = cluster::SaveNodesFile(state_.env.disk(), name, text);
    saves_.End(saved, Now());
    if (!saved.ok()) {
      // What waits for it stays unsaid. A node that cannot keep its promises makes none.
      if (pace.Due(MessageOf(saved), Now())) {
        state_.log.Warning("Could not save the cluster config file: {}", MessageOf(saved));
      }
      state_.env.executor().Park(Now() + kSaveRetry);
      continue;
    }
    if (pace.Over()) state_.log.Notice("The cluster config file is saved again");
    saved_version_ = version;
    saved_bytes_ = text.size();
    notes_.OnSaved();
    noter_.WakeAll();
    member_.Do(cluster::input::Saved{.version = version, .took = Now() - began});
    on_saved_();
    saved_.WakeAll();
  }
}

}  // namespace norn::net
