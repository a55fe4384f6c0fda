#include "net/services/spread/own_copy.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/persist/file_source.h"
#include "engine/spread/codec.h"

namespace norn::net {
namespace {

constexpr Duration kOwnCopyRetry = Duration::Seconds(1);
constexpr Duration kReplicatedLibraryPoll = Duration::Millis(2);
// CLUSTER RESET waits this long for a script or for the disk.
constexpr Duration kForgetPatience = Duration::Seconds(5);

}  // namespace

OwnCopy::OwnCopy(Node& node, PeerLinks& links)
    : node_(node),
      path_(node.state(0).options().cluster_config_file + ".shared"),
      digest_(spread::DigestOf(state_)),
      in_force_(node, links, state_),
      settings_(node.env().executor(),
                [this] {
                  if (std::exchange(forgets_, false)) in_force_.DropSharedUsers();
                  in_force_.ApplySettings(std::exchange(proposer_, {}));
                }),
      libraries_(node.env().executor(), [this] { in_force_.ApplyLibraries(); }),
      file_(node.env().executor(), [this] { Save(); }) {}

absl::Status OwnCopy::Load() {
  const absl::StatusOr<std::string> bytes = persist::ReadWhole(node_.env().disk(), path_);
  if (absl::IsNotFound(bytes.status())) return absl::OkStatus();
  absl::StatusOr<spread::Stored> stored = bytes.ok() ? spread::DecodeFile(*bytes) : bytes.status();
  if (!stored.ok()) {
    return absl::InvalidArgumentError(fmt::format(
        "Cannot read the cluster's users and settings in {}: {}. Without that file this node "
        "starts with its own users, and gets the others from the cluster.",
        path_, MessageOf(stored.status())));
  }
  id_ = std::move(stored->node);
  state_ = std::move(stored->state);
  turn_.See(stored->clock);
  OnChange();
  settings_.Await(Instant::Never());
  return absl::OkStatus();
}

void OwnCopy::Start(const std::string& id) {
  if (!id_.empty() && id_ != id) {
    node_.state(0).log.Warning("{} belongs to node {}: its users and settings are dropped", path_,
                               id_);
    Forget(id);
  }
  id_ = id;
  started_ = true;
  if (!empty()) libraries_.Order();
}

void OwnCopy::Forget(const std::string& id) {
  id_ = id;
  if (turn_.clock() == 0) return;
  state_ = {};
  turn_.End();
  promised_version_ = 0;
  in_force_.Forget();
  forgets_ = true;
  OnChange();
  file_.Order();
  const Instant deadline = Now() + kForgetPatience;
  AwaitSettings(deadline);
  AwaitStored(deadline);
}

bool OwnCopy::BringsMissedUser(const spread::State& other) const {
  return std::ranges::any_of(other.table(spread::Kind::kUser).records, [this](const auto& entry) {
    if (entry.second.version == promised_version_) return false;
    const spread::Record* const own = state_.Find(spread::Kind::kUser, entry.first);
    return own == nullptr || entry.second.WinsOver(*own);
  });
}

void OwnCopy::Merge(const spread::State& other, ClientId self) {
  const bool missed = BringsMissedUser(other);
  if (!state_.Merge(other)) return;
  if (missed) in_force_.NoteMissedUser();
  if (self != ClientId{}) proposer_ = self;
  OnChange();
  if (NORN_PLANTED("spread-not-stored")) return;
  file_.Order();
}

void OwnCopy::OnChange() {
  digest_ = spread::DigestOf(state_);
  last_version_ = state_.LastVersion();
  turn_.See(last_version_);
  settings_.Order();
  if (started_) libraries_.Order();
}

bool OwnCopy::Promise(std::string_view node, uint64_t version, Duration lease) {
  const uint64_t before = turn_.clock();
  if (!turn_.Promise(node, version, Now(), lease)) return false;
  promised_version_ = version;
  if (turn_.clock() != before) file_.Order();  // T1
  return true;
}

void OwnCopy::Tick() {
  const bool is_replica = node_.state(0).condition.replica;
  const bool promoted = std::exchange(was_replica_, is_replica) && !is_replica;
  in_force_.NoteRole();
  if (!promoted && Now() < retry_at_) return;
  retry_at_ = Now() + kOwnCopyRetry;
  if (libraries_.idle() && in_force_.OwesLibraries()) libraries_.Order();
  if (file_.idle() && save_failed_) file_.Order();
}

bool OwnCopy::AwaitLibraries(uint64_t version, Instant deadline) {
  if (!node_.state(0).condition.replica) libraries_.Await(deadline);
  while (!in_force_.HasLibraries(version)) {
    if (!node_.state(0).condition.replica || Now() >= deadline) return false;
    node_.env().executor().Park(std::min(deadline, Now() + kReplicatedLibraryPoll));
  }
  return true;
}

void OwnCopy::Save() {
  const absl::Status status = WriteFile();
  if (std::exchange(save_failed_, !status.ok()) || status.ok()) return;
  node_.state(0).log.Warning("Cannot store the cluster's users and settings: {}",
                             MessageOf(status));
}

// Replace keeps the mode of the file that it finds.
absl::Status OwnCopy::WriteFile() {
  env::Disk& disk = node_.env().disk();
  const absl::Status made = disk.Open(path_, env::OpenMode::kCreatePrivate).status();
  if (!made.ok()) return made;
  return disk.Replace(path_, spread::EncodeFile(id_, turn_.clock(), state_));
}

}  // namespace norn::net
