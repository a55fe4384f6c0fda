#include "engine/exec/run/long_read.h"
#include "engine/base/plant.h"
#include "engine/session/client_registry.h"

#include <algorithm>

namespace norn {
namespace {

// The most that writers save for a read in one partition. Beyond that, the read starts again.
constexpr size_t kSavedBytesMax = 16 * 1024 * 1024;

}  // namespace

LongRead::LongRead(ExecutorState& state, Runner& runner, LockSet& locks,
                   const std::vector<uint32_t>& partitions, const CommandRef& command,
                   Session& session, ReplyWriter& reply, bool keeps_locks)
    : state_(state),
      runner_(runner),
      locks_(locks),
      partitions_(partitions),
      command_(command),
      session_(session),
      reply_(reply),
      many_keys_(command.spec->Has(kPausesBetweenKeys)),
      // A tracking client's keys must be unchanged when the runner registers them, after the read.
      keeps_locks_(keeps_locks ||
                   (many_keys_ && session.tracking != nullptr && command.spec->first_key > 0)),
      paused_at_bytes_(reply.out().size()) {}

LongRead::~LongRead() {
  for (size_t i = 0; i < writes_.size(); ++i) {
    state_.keyspaces[partitions_[i]]->open_reads().Close(writes_[i]);
  }
}

KeyByKey* LongRead::OnStart() {
  moment_ = runner_.MomentOf(command_, session_);
  return many_keys_ && !keeps_locks_ ? this : nullptr;
}

void LongRead::OnStep() {
  if (session_.handle != nullptr) session_.handle->OnReplyGrowth();
  if (reply_.out().exceeded() && reply_.out().limit()->throws) throw TooManyBytes();
  const bool needs_turn = turn_ != nullptr && session_.handle != nullptr &&
                          (turn_->held() || !FitsWithoutTurn(state_, reply_.out().size()));
  if (needs_turn && !turn_->TryForReply(state_) && may_wait_) {
    lacks_turn_ = true;
    StartAgain();
  }
  many_keys_ || keeps_locks_ ? runner_.GiveWay() : Pause();
}

void LongRead::NextKey() {
  if (reply_.out().size() - paused_at_bytes_ >= ReplyPace::kStepBytes) Pause();
}

void LongRead::Open() {
  std::optional<uint64_t> key_hash;
  if (!many_keys_) {
    const auto word = static_cast<size_t>(command_.spec->first_key);
    key_hash = state_.view().MakeKey(command_.words[word]).hash;
  }
  for (const uint32_t partition : partitions_) {
    writes_.emplace_back(session_.db, key_hash);
    state_.keyspaces[partition]->open_reads().Open(writes_.back());
  }
}

void LongRead::Exchange(const std::vector<uint32_t>& partitions, bool yields) {
  runner_.Aside([&] {
    for (const uint32_t partition : *held_) runner_.PassOnDeletions(partition);
    locks_.Release();
    if (yields) state_.env.executor().Yield();
    Wait("lock", session_, [&] { locks_.Collect(partitions); });
  });
}

void LongRead::HoldOnly(uint32_t partition, bool yields) {
  Exchange({partition}, yields);
  only_ = {partition};
  held_ = &only_;
  runner_.NoteRelocked(only_);
  // The node may have changed its role or been paused, which changes how expired keys are treated.
  const Moment now = runner_.MomentOf(command_, session_);
  if (now.expires != moment_.expires || now.deletes_expired != moment_.deletes_expired)
    StartAgain();
}

void LongRead::HoldAll() {
  if (held_ == &partitions_) return;
  Exchange(partitions_, /*yields=*/false);
  held_ = &partitions_;
  runner_.NoteRelocked(partitions_);
}

void LongRead::StartAgain() {
  HoldAll();
  throw ReadIsOutdated();
}

void LongRead::Pause() {
  if (writes_.empty()) Open();
  Exchange(partitions_, /*yields=*/true);
  paused_at_bytes_ = reply_.out().size();
  if (std::ranges::any_of(writes_, &Writes::outdated)) throw ReadIsOutdated();
}

std::optional<KeyByKey::Past> LongRead::PastOf(const Key& key) const {
  if (writes_.empty()) return std::nullopt;
  const auto at = std::ranges::lower_bound(partitions_, state_.view().ShardOf(key));
  return writes_[static_cast<size_t>(at - partitions_.begin())].PastOf(key.bytes);
}

void LongRead::Writes::BeforeWrite(DbIndex db, const Key& key, const Entry* before) {
  if (db != db_ || outdated_) return;
  if (key_hash_) {
    outdated_ = key.hash == *key_hash_ && !NORN_PLANTED("N04");
    return;
  }
  if (before != nullptr && before->IsSaved()) return;  // V1 of engine/tier/rules.md
  outdated_ = before != nullptr && before->IsCold();
  if (outdated_) return;
  const auto [row, is_first] = before_.try_emplace(std::string(key.bytes));
  if (!is_first && !NORN_PLANTED("mget-latest")) return;
  Copy& copy = row->second;
  if (before != nullptr && before->IsString()) {
    StringScratch scratch;
    copy.is_string = true;
    copy.text = before->String(scratch);
  }
  copied_bytes_ += key.bytes.size() + copy.text.size();
  outdated_ = copied_bytes_ > kSavedBytesMax;
}

std::optional<KeyByKey::Past> LongRead::Writes::PastOf(std::string_view key) const {
  const auto row = before_.find(key);
  if (row == before_.end()) return std::nullopt;
  return Past{row->second.is_string, row->second.text};
}

}  // namespace norn
