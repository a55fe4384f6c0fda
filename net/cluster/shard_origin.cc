#include "net/cluster/shard_origin.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/fiber/spawn.h"
#include "engine/shard/routing.h"
#include "engine/shard/token_set.h"
#include "net/replication/dropped_files.h"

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

// Such replicas missed the primary's last writes.
bool AllReplicasHadFailed(const cluster::NodesFile& file) {
  return std::ranges::all_of(file.nodes, [&](const cluster::NodeLine& line) {
    return line.replica_of != file.Myself().id || (line.flags & cluster::node_flag::kFailed) != 0;
  });
}

}  // namespace

absl::Status ShardOrigin::Load() {
  const auto text = file_.Read();
  if (!text.ok()) return text.status();
  // A mark that cannot be read costs one snapshot too many at worst.
  const std::string line = text->value_or("");
  mark_ = saved_ = ParseUint64(line.substr(0, line.find_first_of("\r\n"))).value_or(0);
  node_.replication_host().SetCopyHooks(
      {.origin =
           [this] {
             Tick();
             return mark_;
           },
       .origin_start = [this] { return start_; },
       .before_swap =
           [this, files = DroppedFiles(node_)](const persist::RdbInfo& copy) mutable {
             const absl::Status kept = files.BeforeCopy(copy);
             return kept.ok() ? BeforeCopy(copy) : kept;
           }});
  return absl::OkStatus();
}

std::optional<uint64_t> ShardOrigin::TermOfLog(const std::optional<cluster::NodesFile>& file) {
  NodeReplication& host = node_.replication_host();
  if (host.found_ended_log()) {
    if (NORN_PLANTED("ended-log-leads")) return std::nullopt;
    return 0;  // it is a snapshot of unknown age
  }
  const std::optional<persist::AofEnd>& end = host.log().loaded_end();
  if (!end || !file) return std::nullopt;
  if (end->position && end->position->term) return end->position->term;
  if (!file->Myself().replica_of.empty() || AllReplicasHadFailed(*file)) return std::nullopt;
  log_lacks_position_ = true;
  return UINT64_MAX;
}

void ShardOrigin::Tick() {
  if (member_ == nullptr || !member_->view().self().is_primary()) return;
  if (log_lacks_position_) {
    log_lacks_position_ = member_->election().holds_back();
    gave_way_ = log_lacks_position_ && (gave_way_ || member_->election().LacksData());
  }
  const uint64_t passed_over = member_->empty_start().passed_over();
  if (std::exchange(passed_over_, passed_over) == passed_over) return;
  const std::optional<cluster::History>& files = member_->empty_start().files();
  start_ = files ? fmt::format("{} {} {}", mark_, files->reign, files->offset) : "";
  Set(node_.env().entropy().Next() | 1);
}

void ShardOrigin::OnResume(std::string_view origin) {
  const size_t blank = origin.find(' ');
  if (blank == std::string_view::npos) return;
  const uint64_t mark = ParseUint64(origin.substr(0, blank)).value_or(0);
  if (mark == 0 || mark == mark_) return;
  start_ = origin.substr(blank + 1);
  Set(mark);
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
  const absl::Status saved = file_.Write(fmt::format("{}\n", saved_));
  if (!saved.ok())
    node_.state(0).log.Warning("Could not save {}: {}", file_.path(), MessageOf(saved));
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

// Had this node answered when the copy's origin began, the primary would have led all the same.
bool ShardOrigin::IsCoveredBy(const persist::RdbInfo& copy) const {
  std::vector<std::string> words;
  if (!SplitWords(copy.shard_origin_start, &words) || words.size() != 3) return false;
  const std::optional<uint64_t> term = ParseUint64(words[1]);
  const std::optional<int64_t> offset = ParseInt64(words[2]);
  if (ParseUint64(words[0]) != mark_ || !term || !offset) return false;
  const StreamOffset own = node_.replication_host().stream()->offset();
  if (own == 0 && *offset != 0) return false;  // this node's files tell no offset
  return std::pair(member_->DataReign(), own) <= std::pair(*term, *offset);
}

absl::Status ShardOrigin::SaveKeysAside(std::string_view why) {
  const absl::StatusOr<std::string> path = node_.replication_host().SaveAside();
  if (!path.ok()) {
    return absl::UnavailableError(fmt::format("the shard {}, and they cannot be saved aside: {}",
                                              why, MessageOf(path.status())));
  }
  node_.state(0).log.Warning(
      "The shard {}. They are saved in {}, which norn never reads or deletes; this node now takes "
      "the primary's data.",
      why, *path);
  return absl::OkStatus();
}

absl::Status ShardOrigin::BeforeCopy(const persist::RdbInfo& copy) {
  const bool other_origin = copy.shard_origin != 0 && copy.shard_origin != mark_;
  const bool passed_over =
      other_origin && member_ != nullptr && MayLoseKeys(node_, member_, copy) && !IsCoveredBy(copy);
  if ((passed_over || gave_way_) && HasKeysOnDisk()) {
    const absl::Status saved = SaveKeysAside(
        passed_over
            ? "started again without this node's keys"
            : "went on with a replica's data, since no offset is known for this node's keys");
    if (!saved.ok()) return saved;
  }
  log_lacks_position_ = gave_way_ = false;
  if (!other_origin) return absl::OkStatus();
  start_ = copy.shard_origin_start;
  Set(copy.shard_origin);
  // After a crash the new keys would be saved aside too.
  while (saving_) node_.env().executor().Park(node_.env().clock().Now() + Duration::Millis(1));
  return absl::OkStatus();
}

}  // namespace norn::net
