#include "net/services/shared_config/config_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/command/access.h"
#include "engine/shared_config/codec.h"

namespace norn::net {
namespace {

constexpr Duration kConfigStoreRetry = Duration::Seconds(1);
// A new primary refuses writes until it has its lease, and its clients' routes say so.
constexpr Duration kPromotionSettles = Duration::Millis(500);
constexpr Duration kReplicatedLibraryPoll = Duration::Millis(2);
// CLUSTER RESET waits this long for a script or for the disk, and a command that saves a file for the disk.
constexpr Duration kForgetPatience = Duration::Seconds(5);

}  // namespace

ConfigStore::ConfigStore(Node& node, PeerLinks& links)
    : node_(node),
      state_file_(node.env().disk(), node.state(0).options(), ".shared",
                  persist::StateFile::Access::kOwnerOnly),
      memory_file_(node.env().disk(), node.state(0).options(), ".configured",
                   persist::StateFile::Access::kOwnerOnly),
      digest_(shared_config::DigestOf(state_)),
      applier_(node, links, state_),
      settings_(node.env().executor(),
                [this] {
                  if (std::exchange(forgets_, false)) applier_.DropSharedUsers();
                  applier_.ApplySettings(std::exchange(proposer_, {}));
                }),
      libraries_(node.env().executor(), [this] { applier_.ApplyLibraries(); }),
      file_(node.env().executor(), [this] { Save(); }) {}

absl::Status ConfigStore::Load() {
  if (absl::Status loaded = LoadState(); !loaded.ok()) return loaded;
  if (absl::Status loaded = LoadFileChanges(); !loaded.ok()) return loaded;
  if (turn_.clock() == 0) return absl::OkStatus();
  OnChange();
  settings_.Await(Instant::Never());
  return absl::OkStatus();
}

absl::Status ConfigStore::LoadState() {
  const auto bytes = state_file_.Read();
  if (bytes.ok() && !*bytes) return absl::OkStatus();
  absl::StatusOr<shared_config::Stored> stored =
      bytes.ok() ? shared_config::DecodeFile(**bytes) : bytes.status();
  if (!stored.ok()) {
    return absl::InvalidArgumentError(fmt::format(
        "Cannot read the cluster's users and settings in {}: {}. Without that file this node "
        "starts with its own users, and gets the others from the cluster.",
        state_file_.path(), MessageOf(stored.status())));
  }
  id_ = std::move(stored->node);
  state_ = std::move(stored->state);
  last_version_ = state_.LastVersion();
  turn_.See(std::max(stored->clock, last_version_));
  return absl::OkStatus();
}

// No record has been applied yet, so the node has what its files say.
absl::Status ConfigStore::LoadFileChanges() {
  const auto bytes = memory_file_.Read();
  if (!bytes.ok()) return bytes.status();
  saved_memory_ = bytes->value_or("");
  std::optional<shared_config::FileChanges> read =
      shared_config::FileChanges::Decode(saved_memory_);
  if (!read) {
    return memory_file_.Damaged(
        "without that file, the cluster's shared users and options win over this node's own");
  }
  file_changes_ = *std::move(read);
  const ExecutorState& here = node_.state(0);
  shared_config::FileValues values;
  shared_config::AddUserValues(*here.users, *here.roles, RulebookOf(here.options()), &values);
  shared_config::AddOptionValues(here.options(), &values);
  file_changes_.NoteStart(values, FileContext());
  if (!IsSharing()) file_changes_.DropAll();
  return absl::OkStatus();
}

bool ConfigStore::IsSharing() const {
  const config::Options& options = node_.state(0).options();
  return options.endpoint_port != 0 || options.endpoint_read_port != 0 || !empty();
}

shared_config::FileChanges::Context ConfigStore::FileContext() const {
  const ExecutorState& here = node_.state(0);
  return {state_, here.config, RulebookOf(here.options())};
}

void ConfigStore::OnFileChanges() {
  if (!IsSharing()) return file_changes_.DropAll();
  applier_.SetOverrides(file_changes_.Overrides(FileContext()));
  settings_.Order();
  file_.Order();
}

void ConfigStore::OnAclFileLoaded(const acl::Users& users, const acl::Roles& roles) {
  shared_config::FileValues values;
  shared_config::AddUserValues(users, roles, FileContext().book, &values);
  file_changes_.NoteAclLoad(values, FileContext());
  OnFileChanges();
  applier_.ApplyUnderTokens({});
}

void ConfigStore::OnFileWritten(const config::Options* options, const acl::Users& users,
                                const acl::Roles& roles) {
  using File = shared_config::FileChanges::File;
  const ExecutorState& here = node_.state(0);
  shared_config::FileValues written;
  shared_config::AddUserValues(users, roles, FileContext().book, &written);
  if (options != nullptr) shared_config::AddOptionValues(*options, &written);
  // A record may have changed while the file was written.
  shared_config::FileValues in_force;
  shared_config::AddUserValues(*here.users, *here.roles, FileContext().book, &in_force);
  shared_config::AddOptionValues(here.options(), &in_force);
  const auto overrides = [&](const shared_config::PartKey& key) {
    const bool is_written = written.contains(key);
    return applier_.IsApplied(key.record()) && is_written == in_force.contains(key) &&
           (!is_written || written.at(key) == in_force.at(key));
  };
  const std::set<shared_config::RecordKey> changed = file_changes_.NoteWrite(
      options != nullptr ? File::kConfig : File::kAcl, written, FileContext(), overrides);
  OnFileChanges();
  for (const shared_config::RecordKey& key : changed) applier_.NoteInForce(key);
  AwaitStored(Now() + kForgetPatience);
}

std::set<shared_config::RecordKey> ConfigStore::UnpublishedFileChanges() {
  file_changes_.DropFinished(FileContext());
  if (file_changes_.Encode() != saved_memory_) OnFileChanges();
  return file_changes_.Records();
}

void ConfigStore::Start(const std::string& id) {
  if (!id_.empty() && id_ != id) {
    node_.state(0).log.Warning("{} belongs to node {}: its users and settings are dropped",
                               state_file_.path(), id_);
    Forget(id);
  }
  id_ = id;
  started_ = true;
  if (!empty()) libraries_.Order();
  if (IsSharing() && file_changes_.Encode() != saved_memory_) file_.Order();
}

void ConfigStore::Forget(const std::string& id) {
  id_ = id;
  if (turn_.clock() == 0) return;
  state_ = {};
  turn_.End();
  promised_version_ = 0;
  applier_.Forget();
  file_changes_.DropAll();
  forgets_ = true;
  OnChange();
  file_.Order();
  const Instant deadline = Now() + kForgetPatience;
  AwaitSettings(deadline);
  AwaitStored(deadline);
}

bool ConfigStore::BringsMissedUser(const shared_config::State& other) const {
  return std::ranges::any_of(other.table(shared_config::Kind::kUser).records,
                             [this](const auto& entry) {
                               if (entry.second.version == promised_version_) return false;
                               const shared_config::Record* const own =
                                   state_.Find(shared_config::Kind::kUser, entry.first);
                               return own == nullptr || entry.second.WinsOver(*own);
                             });
}

void ConfigStore::Merge(const shared_config::State& other, ClientId self) {
  const bool missed = BringsMissedUser(other);
  if (promised_version_ > last_version_)
    file_changes_.NoteCommit(other, promised_version_, FileContext());
  if (!state_.Merge(other)) return;
  if (missed) applier_.NoteMissedUser();
  if (self != ClientId{}) proposer_ = self;
  OnChange();
  if (NORN_PLANTED("spread-not-stored")) return;
  file_.Order();
}

void ConfigStore::OnChange() {
  digest_ = shared_config::DigestOf(state_);
  last_version_ = state_.LastVersion();
  turn_.See(last_version_);
  applier_.SetOverrides(file_changes_.Overrides(FileContext()));
  settings_.Order();
  if (started_) libraries_.Order();
}

bool ConfigStore::Promise(std::string_view node, uint64_t version, Duration lease) {
  const uint64_t before = turn_.clock();
  if (!turn_.Promise(node, version, Now(), lease)) return false;
  promised_version_ = version;
  if (turn_.clock() != before) file_.Order();  // T1
  return true;
}

void ConfigStore::Tick() {
  const bool is_replica = node_.state(0).condition.replica;
  const bool promoted = std::exchange(was_replica_, is_replica) && !is_replica;
  if (promoted) settled_at_ = Now() + kPromotionSettles;
  applier_.NoteRole();
  if (Now() >= settled_at_ && Now() < retry_at_) return;
  retry_at_ = Now() + kConfigStoreRetry;
  if (libraries_.idle() && applier_.OwesLibraries()) libraries_.Order();
  if (file_.idle() && save_failed_) file_.Order();
}

// A primary applies a library itself, and a replica gets it from its primary. A failover may change the role during the wait.
bool ConfigStore::AwaitLibraries(uint64_t version, Instant deadline) {
  const auto is_primary = [this] { return !node_.state(0).condition.replica; };
  for (;;) {
    const bool applies = is_primary();
    if (applies && (was_replica_ || Now() < settled_at_)) Tick();
    if (applies) libraries_.Await(deadline);
    if (!is_primary()) Tick();
    if (applier_.HasLibraries(version)) return true;
    if ((applies && is_primary() && Now() >= settled_at_) || Now() >= deadline) return false;
    node_.env().executor().Park(std::min(deadline, Now() + kReplicatedLibraryPoll));
  }
}

void ConfigStore::Save() {
  const std::string memory = file_changes_.Encode();
  const std::string state = shared_config::EncodeFile(id_, turn_.clock(), state_);
  const bool has_state = turn_.clock() != 0;
  // The memory comes first: a stored record must not lose to a change of the files that it has ended.
  absl::Status status = memory == saved_memory_ ? absl::OkStatus() : memory_file_.Write(memory);
  if (status.ok()) saved_memory_ = memory;
  if (status.ok() && has_state) status = state_file_.Write(state);
  if (std::exchange(save_failed_, !status.ok()) || status.ok()) return;
  node_.state(0).log.Warning("Cannot store the cluster's users and settings: {}",
                             MessageOf(status));
}

}  // namespace norn::net
