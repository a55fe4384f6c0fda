#include "net/cluster/term_recorder.h"

#include <fmt/format.h>
#include <functional>
#include <string>
#include <utility>
#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/cluster/file/norn_memory.h"
#include "engine/cluster/names/epoch_numbers.h"
#include "engine/config/durability.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/spawn.h"
#include "engine/node/node_slot_keys.h"

namespace norn::net {

absl::Status TermRecorder::Load(std::optional<cluster::NodesFile> file) {
  const auto text = origin_file_.Read();
  if (!text.ok()) return text.status();
  // An origin that cannot be read costs one snapshot too many at worst.
  const std::string line = text->value_or("");
  saved_origin_ = ParseUint64(line.substr(0, line.find_first_of("\r\n"))).value_or(0);
  awaited_commits_ = file && cluster::HasLiveSet(*file) && context_.state().waits_for_commits();
  auto of_files = [this, file = std::move(file)](const LoadedFiles& files) mutable {
    return cluster::ShardRecovery::HistoryOfFiles(files, std::exchange(file, std::nullopt),
                                                  saved_origin_);
  };
  context_.node.replication_host().SetTermHooks(
      {.of_files = std::move(of_files),
       .of_copy = std::bind_front(&ShardWiring::HistoryOfCopy, &context_.wiring),
       .before_swap = std::bind_front(&TermRecorder::BeforeSwap, this)});
  return absl::OkStatus();
}

void TermRecorder::BeforeTerm(const cluster::ShardRecovery::Term& term) {
  losses_.OnTermBegins(term);
  kept_at_stream_.reset();
}

absl::Status TermRecorder::BeforeSwap(const persist::RdbInfo& copy) {
  Standby& standby = context_.replication.standby();
  if (context_.replication.link().expected_id().empty() && standby.GuardsData()) {
    return standby.BeforeSwap(copy);
  }
  // The outside server has all that the shard had. A full sync that broke off has kept the data already.
  const uint64_t streams = context_.replication.streams_followed();
  if (context_.upstream.is_set() || kept_at_stream_ == streams) return absl::OkStatus();
  const TermHistory theirs = context_.wiring.HistoryOfCopy(copy);
  const bool lacks_writes = losses_.OnFullSync(theirs);
  const bool keeps_tail = lacks_writes && !awaited_commits_ && !config::IsCache(context_.options());
  const bool has_started_again = context_.wiring.MustSetAside(copy, theirs);
  if (!has_started_again && !keeps_tail) return absl::OkStatus();
  const StreamOffset their_offset = copy.replication_offset.value_or(0);
  const cluster::DataPosition own =
      cluster::ShardRecovery::PositionOf(stream().terms(), stream().offset());
  const absl::StatusOr<std::string> path = SetAside();
  if (!path.ok()) {
    return absl::UnavailableError(
        fmt::format("{}, and they cannot be saved aside: {}",
                    has_started_again ? "the shard started again without this node's keys"
                                      : "the new primary lacks this node's last writes",
                    MessageOf(path.status())));
  }
  kept_at_stream_ = streams;
  if (path->empty()) return absl::OkStatus();

  context_.state().log.Warning(
      "{} saved in {}, which norn never reads. This node was at {}, and now takes the primary's "
      "data of term {}, offset {}.",
      has_started_again ? "The shard started again without this node's keys. They are"
                        : "The new primary lacks this node's last writes. This node's keys are",
      *path,
      own.known ? fmt::format("term {}, offset {}", own.term, own.offset) : "an unknown position",
      theirs.TermAt(their_offset), their_offset);
  return absl::OkStatus();
}

absl::StatusOr<std::string> TermRecorder::SetAside() {
  const TermHistory& terms = stream().terms();
  const uint64_t entry = terms.entries().empty() ? 0 : terms.entries().back().id;
  return context_.node.replication_host().persistence().SetAside(
      entry == 0 ? "" : fmt::format("-{:x}-{}", entry, terms.OffsetAt(stream().offset())));
}

cluster::SlotSet TermRecorder::TakenWithoutKeys(const cluster::SlotSet& slots) const {
  const cluster::ClusterNode& self = context_.member->view().self();
  cluster::SlotSet taken;
  for (const auto& [id, owner] : context_.member->view().nodes()) {
    const bool was_forced =
        self.is_primary() && owner.term() >= self.config_epoch + cluster::kForcedSkip / 2;
    if (was_forced || context_.member->forgotten().unaware().contains(id))
      taken |= cluster::ToSet(owner.slots);
  }
  taken &= slots;
  return taken;
}

bool TermRecorder::HasKeysIn(const cluster::SlotSet& slots) {
  if (slots.empty() || context_.state().single_server) return false;
  LockSet tokens(context_.node.env().executor(), context_.state().partitions);
  tokens.Collect(EveryPartition(context_.state().shard_count));
  NodeSlotKeys keys(context_.node);
  for (const SlotId slot : slots) {
    if (keys.KeysInSlot(slot, std::nullopt) > 0) return true;
  }
  return false;
}

bool TermRecorder::SetAsideIfTaken(const cluster::SlotSet& slots) {
  if (!HasKeysIn(TakenWithoutKeys(slots))) return true;
  const absl::StatusOr<std::string> path = SetAside();
  if (!path.ok()) {
    context_.state().log.Warning(
        "The cluster has given this node's slots to another shard. Their keys stay in memory, "
        "since "
        "they cannot be saved aside: {}",
        MessageOf(path.status()));
  } else if (!path->empty()) {
    context_.state().log.Warning(
        "The cluster has given this node's slots to another shard. Their keys are saved in {}, "
        "which norn never reads.",
        *path);
  }
  return path.ok();
}

void TermRecorder::Tick(Instant now) {
  const bool gets_writes = context_.state().Leads(now) ||
                           context_.replication.link().status().state == LinkState::kConnected;
  if (gets_writes) {
    awaited_commits_ =
        context_.member->election().known_set().live() && context_.state().waits_for_commits();
  }
  losses_.Tick(now);
  const uint64_t origin = stream().terms().Origin();
  if (origin == saved_origin_ || origin == 0 || std::exchange(saves_origin_, true)) return;
  saved_origin_ = origin;
  SpawnFiber(context_.node.env().executor(), [this] {
    const absl::Status saved = origin_file_.Write(fmt::format("{}\n", saved_origin_));
    if (!saved.ok())
      context_.state().log.Warning("Could not save {}: {}", origin_file_.path(), MessageOf(saved));
    saves_origin_ = false;
  });
}

}  // namespace norn::net
