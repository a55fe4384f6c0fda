#include "net/cluster/shard_origin.h"

#include <fmt/format.h>

#include <utility>

#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/cluster/file/nodes_file.h"
#include "engine/fiber/spawn.h"
#include "engine/persist/file_source.h"
#include "engine/shard/routing.h"
#include "engine/shard/token_set.h"

namespace norn::net {
namespace {

// The keys here are the shard's, and the copy does not continue their history.
bool MayLoseKeys(Node& node, const cluster::RecordedMember& member, const persist::RdbInfo& copy) {
  const PrimaryStream* const stream = node.replication_host().stream();
  if (stream != nullptr && stream->lineage().id() == copy.replication_id) return false;
  const std::optional<DataOrigin>& loaded = node.replication_host().loaded_origin();
  return !member->DataShard().empty() ||
         (loaded && loaded->shard == member->view().self().shard.view());
}

}  // namespace

std::string ShardOrigin::Path() const {
  return node_.state(0).options().cluster_config_file + ".origin";
}

absl::Status ShardOrigin::Load() {
  const absl::StatusOr<std::string> text = persist::ReadWhole(node_.env().disk(), Path());
  if (!text.ok() && !absl::IsNotFound(text.status())) return text.status();
  // A mark that cannot be read costs one snapshot too many at worst.
  if (text.ok())
    mark_ = saved_ = ParseUint64(text->substr(0, text->find_first_of("\r\n"))).value_or(0);
  node_.replication_host().SetCopyHooks(
      {.origin =
           [this] {
             Tick();
             return mark_;
           },
       .before_swap = [this](const persist::RdbInfo& copy) { return BeforeCopy(copy); }});
  return absl::OkStatus();
}

void ShardOrigin::Tick() {
  if (member_ == nullptr || !member_->view().self().is_primary()) return;
  const uint64_t passed_over = member_->empty_start().passed_over();
  if (std::exchange(passed_over_, passed_over) == passed_over) return;
  Set(node_.env().entropy().Next() | 1);
}

void ShardOrigin::Set(uint64_t mark) {
  mark_ = mark;
  if (mark_ == saved_ || std::exchange(saving_, true)) return;
  SpawnFiber(node_.env().executor(), [this] {
    while (saved_ != mark_) Save();
    saving_ = false;
  });
}

void ShardOrigin::Save() {
  saved_ = mark_;
  const absl::Status saved = cluster::SaveNodesFile(
      node_.env().disk(), {.path = Path(), .temporary_name = Path() + ".tmp"},
      fmt::format("{}\n", saved_));
  if (!saved.ok()) node_.state(0).log.Warning("Could not save {}: {}", Path(), MessageOf(saved));
}

// Who runs a cache without files wants none.
bool ShardOrigin::HasKeysOnDisk() {
  const config::Options& options = node_.state(0).options();
  const bool has_files =
      options.appendonly || !options.save.empty() || node_.replication_host().found_data();
  if (!has_files) return false;
  TokenSet tokens(node_.env().executor(), node_.state(0).shards);
  tokens.Collect(EveryShard(node_.state(0).shard_count));
  uint64_t keys = 0;
  node_.OnEveryShard([&](uint32_t, Keyspace& keyspace) { keys += keyspace.KeyCount(); });
  return keys > 0;
}

absl::Status ShardOrigin::BeforeCopy(const persist::RdbInfo& copy) {
  if (copy.shard_origin == 0 || copy.shard_origin == mark_) return absl::OkStatus();
  if (member_ != nullptr && MayLoseKeys(node_, member_, copy) && HasKeysOnDisk()) {
    const absl::StatusOr<std::string> path = node_.replication_host().SaveAside();
    if (!path.ok()) {
      return absl::UnavailableError(
          fmt::format("the shard started again without this node's keys, and they cannot be saved "
                      "aside: {}",
                      MessageOf(path.status())));
    }
    node_.state(0).log.Warning(
        "The shard started again without this node's keys. They are saved in {}, which norn never "
        "reads or deletes; this node now takes the primary's data.",
        *path);
  }
  Set(copy.shard_origin);
  // After a crash the new keys would be saved aside too.
  while (saving_) node_.env().executor().Park(node_.env().clock().Now() + Duration::Millis(1));
  return absl::OkStatus();
}

}  // namespace norn::net
