#include "engine/shard/state/token_set.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"

namespace norn {
namespace {

// After giving way to scripts so often, a collector takes the script lock.
constexpr int kDisplacementsMax = 3;
// How often a script that waits serves visits and checks whether it has become busy.
constexpr Duration kWaitingScriptTick = Duration::Millis(5);

}  // namespace

ScriptLock* TokenSet::LockFor(const std::vector<uint32_t>& wanted) const {
  if (script_time_) return shards_[0]->script_lock();
  if (wanted.size() < 2 || wanted.back() + 1 != wanted.size()) return nullptr;
  ScriptLock* const lock = shards_[0]->script_lock();
  return lock != nullptr && lock->shard_count() == wanted.size() ? lock : nullptr;  // L3
}

BusyWith TokenSet::Take(const std::vector<uint32_t>& wanted, bool refusable) {
  CHECK(held_.empty());
  CHECK(lock_ == nullptr);
  held_.reserve(wanted.size());
  ScriptLock* const required_lock = LockFor(wanted);
  ScriptLock* lock = required_lock;
  Duration patience;
  int attempts = 0;
  int displacements = 0;
  std::optional<Token::GiveBackReason> gave_back;
  const auto give_back = [&](Token::GiveBackReason reason) {
    gave_back = reason;
    Release();
  };
  const absl::FunctionRef<void(Token::GiveBackReason)> on_give_back = give_back;
  for (size_t next = 0;;) {
    if (lock != nullptr && lock_ == nullptr) {
      CHECK(held_.empty());  // L1
      const BusyWith busy = lock->token().Take(executor_, refusable);
      if (busy != BusyWith::kNothing) return busy;
      lock_ = lock;
    }
    if (next == wanted.size()) break;
    CHECK(next == 0 || wanted[next - 1] < wanted[next]);
    const bool holds_any = !held_.empty() || lock_ != nullptr;
    const BusyWith busy = shards_[wanted[next]]->token().Take(executor_, refusable, patience,
                                                              holds_any ? &on_give_back : nullptr);
    if (busy != BusyWith::kNothing) {
      Release();
      return busy;
    }
    Add(wanted[next]);
    const std::optional<Token::GiveBackReason> reason = std::exchange(gave_back, std::nullopt);
    if (!reason || TryTakeAll(lock, std::span(wanted).first(next))) {
      ++next;
      continue;
    }
    Release();
    next = 0;
    if (*reason == Token::GiveBackReason::kLongWait) {
      if (++attempts >= kAttemptsWithoutPatience) patience = std::max(patience * 2, kPatience);
    } else if (++displacements == kDisplacementsMax) {
      lock = shards_[0]->script_lock();  // no script can displace its holder
    }
  }
  if (required_lock == nullptr) ReleaseLock();
  if (may_grow()) lock_->LimitExpiry(executor_, script_time_->unix_ms());
  return BusyWith::kNothing;
}

bool TokenSet::TryTakeAll(ScriptLock* lock, std::span<const uint32_t> wanted) {
  if (lock != nullptr && !lock->token().TryTake(executor_)) return false;
  lock_ = lock;
  return std::ranges::all_of(wanted, [this](uint32_t at) { return TakeSpinning(at); });
}

bool TokenSet::TryTake(uint32_t wanted) {
  if (!shards_[wanted]->token().TryTake(executor_)) return false;
  Add(wanted);
  return true;
}

bool TokenSet::TakeSpinning(uint32_t wanted) {
  if (!shards_[wanted]->token().TakeSpinning(executor_)) return false;
  Add(wanted);
  return true;
}

void TokenSet::Add(uint32_t shard) {
  held_.push_back(shard);
  if (NORN_PLANTED("copy-in-transaction")) return;
  if (!keeps_copies_) shards_[shard]->copy_versions().EndCopies();  // T2
}

BusyWith TokenSet::Grow(uint32_t shard, bool refusable, absl::FunctionRef<void()> while_waiting) {
  CHECK(may_grow());
  Token& token = shards_[shard]->token();
  if (!token.TakeSpinning(executor_)) {
    for (; marked_ < held_.size(); ++marked_) {  // L2
      shards_[held_[marked_]]->token().MarkWaiting(executor_);
    }
    const BusyWith busy =
        token.TakeOutOfOrder(executor_, refusable, kWaitingScriptTick, while_waiting);
    if (busy != BusyWith::kNothing) return busy;
  }
  Add(shard);
  if (busy_ != BusyWith::kNothing) token.MarkBusy(executor_, busy_);
  return BusyWith::kNothing;
}

void TokenSet::MarkBusy(BusyWith with) {
  busy_ = with;
  if (lock_ != nullptr) lock_->token().MarkBusy(executor_, with);
  for (const uint32_t at : held_) shards_[at]->token().MarkBusy(executor_, with);
}

void TokenSet::ServeVisits() {
  for (const uint32_t at : held_) shards_[at]->token().ServeVisits(executor_);
}

void TokenSet::Release() {
  for (const uint32_t at : held_) shards_[at]->token().Release(executor_);
  held_.clear();
  marked_ = 0;
  busy_ = BusyWith::kNothing;
  ReleaseLock();
}

void TokenSet::ReleaseLock() {
  if (lock_ != nullptr) std::exchange(lock_, nullptr)->Release(executor_);
}

}  // namespace norn
