#include "engine/compression/value_compressor.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/compression/dictionary_table.h"
#include "engine/compression/failure_backoff.h"
#include "engine/compression/sample_round.h"

namespace norn::compression {
namespace {

// Of the lock. None is 0, where Executor::CompareAndSwap may let another executor run.
constexpr uint64_t kNeverTaken = 1;
constexpr uint64_t kFree = 2;
constexpr uint64_t kTaken = 3;

// Active and retired dictionaries together take at most about a tenth of the memory.
size_t ActiveMax(const CompressionPolicy& policy) {
  constexpr uint64_t kMemoryBytesEach = uint64_t{4} << 20;
  return policy.forced ? 3 : std::clamp<uint64_t>(policy.memory_bytes / kMemoryBytesEach, 2, 32);
}

// Small gains must leave room for the dictionary of a new kind of value.
size_t GainPercentMin(size_t active, const CompressionPolicy& policy) {
  if (policy.forced) return 0;
  return active < ActiveMax(policy) / 2 ? 10 : 25;
}

// Starts rounds of both kinds in turn, and rests longer after each that finds nothing. The rest is measured in bytes, weighted by the
// square of the part that no dictionary has. So a round tends to start with a value that needs one.
class RoundSchedule {
 public:
  // Returns a round that is over, or null.
  std::unique_ptr<SampleRound> Offer(std::string_view value, const SubstringProbes& probes,
                                     int match_percent) {
    if (round_ == nullptr) {
      const auto unmatched = static_cast<size_t>(100 - match_percent);
      unmatched_bytes_ += value.size() * unmatched * unmatched / 10'000;
      if (unmatched_bytes_ < rest_ * DictionaryContentBytes()) return nullptr;
      round_ = rounds_++ % 2 == 0
                   ? std::make_unique<SampleRound>(match_percent + kMatchSlackPercent)
                   : std::make_unique<SampleRound>(value);
    }
    if (!round_->Offer(value, probes, match_percent)) return nullptr;
    unmatched_bytes_ = 0;
    rest_ = std::clamp(2 * rest_, kRestMin, kRestMax);
    return std::move(round_);
  }
  void NoteAdopted() { rest_ = kRestMin; }

 private:
  static constexpr int kMatchSlackPercent = 25;
  static constexpr size_t kRestMin = 2;  // in sizes of a dictionary
  static constexpr size_t kRestMax = 16;

  std::unique_ptr<SampleRound> round_;
  uint64_t rounds_ = 0;
  size_t rest_ = 0;
  size_t unmatched_bytes_ = 0;
};

}  // namespace

struct alignas(64) ValueCompressor::PerExecutor {
  // Both are empty while it compresses nothing.
  std::optional<ValueEncoder> encoder;
  std::shared_ptr<const DictionarySet> dictionaries;
  bool was_used = false;  // since the last Tick
  FailureBackoff backoff;
  uint64_t failed = 0;  // not in Shared::stats yet
  uint64_t skipped = 0;
};

struct alignas(64) ValueCompressor::Shared {
  void Synchronise(PerExecutor& here) {
    if (here.dictionaries != table.active()) here.dictionaries = table.active();
    stats.failed += std::exchange(here.failed, 0);
    stats.skipped += std::exchange(here.skipped, 0);
  }

  env::SharedWord lock{kNeverTaken};
  RoundSchedule schedule;
  DictionaryTable table;
  CompressorStats stats;
};

class ValueCompressor::Lock {
 public:
  enum class IfTaken { kSpin, kGiveUp };

  explicit Lock(ValueCompressor& owner, IfTaken if_taken = IfTaken::kSpin) : owner_(owner) {
    do {
      const uint64_t found = Swap(owner_, kTaken, kTaken);
      held_ = found != kTaken && Swap(owner_, found, kTaken) == found;
    } while (!held_ && if_taken == IfTaken::kSpin);
  }
  ~Lock() {
    if (held_) Swap(owner_, kTaken, kFree);
  }
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;

  bool held() const { return held_; }

  static uint64_t Swap(ValueCompressor& owner, uint64_t expected, uint64_t desired) {
    env::SharedWord& word = owner.shared_->lock;
    return owner.executor_ == nullptr ? word.Exchange(expected, desired)
                                      : owner.executor_->CompareAndSwap(&word, expected, desired);
  }

 private:
  ValueCompressor& owner_;
  bool held_ = false;
};

ValueCompressor::ValueCompressor(env::Executor* executor)
    : executor_(executor),
      executors_(executor == nullptr ? 1 : executor->Count()),
      shared_(std::make_unique<Shared>()) {}

ValueCompressor::~ValueCompressor() = default;

ValueCompressor::PerExecutor& ValueCompressor::Here() {
  return executors_[executor_ == nullptr ? 0 : executor_->Current()];
}

bool ValueCompressor::WasUsed() { return Lock::Swap(*this, kTaken, kTaken) != kNeverTaken; }

std::string_view ValueCompressor::Compress(std::string_view value, size_t bytes_max,
                                           const CompressionPolicy& policy) {
  CHECK(!value.empty());
  if (value.size() > kPlainBytesMax) return {};
  PerExecutor& here = Here();
  here.was_used = true;
  if (!here.encoder) {
    here.encoder.emplace();
    const Lock lock(*this);
    shared_->Synchronise(here);
  }
  const SubstringProbes probes(value);
  DictionaryMatch match = BestMatch(*here.dictionaries, probes);
  std::unique_ptr<SampleRound> round;
  bool is_outdated = false;
  if (const Lock lock(*this, Lock::IfTaken::kGiveUp); lock.held()) {
    shared_->table.NoteChosen(match.dictionary, value.size());
    is_outdated = here.dictionaries != shared_->table.active();
    shared_->Synchronise(here);
    if (!is_outdated && shared_->table.HasRoom(ActiveMax(policy)))
      round = shared_->schedule.Offer(value, probes, match.percent);
  }
  if (round != nullptr) Train(*round, policy, here);
  if (round != nullptr || is_outdated) match = BestMatch(*here.dictionaries, probes);
  if (policy.forced) {
    if (match.dictionary == nullptr && !here.dictionaries->empty())
      match.dictionary = here.dictionaries->back()->zstd.get();
    return here.encoder->Encode(value, match.dictionary);
  }
  const size_t value_class = FailureBackoff::ClassOf(value, match.percent);
  if (!here.backoff.MayTry(value_class)) {
    ++here.skipped;
    return {};
  }
  const std::string_view compressed = here.encoder->Encode(value, match.dictionary);
  if (compressed.size() > bytes_max) {
    ++here.failed;
    return {};
  }
  here.backoff.NoteSuccess(value_class);
  return compressed;
}

void ValueCompressor::Train(const SampleRound& round, const CompressionPolicy& policy,
                            PerExecutor& here) {
  const std::shared_ptr<const Dictionary> dictionary = round.Train(
      *here.dictionaries, GainPercentMin(here.dictionaries->size(), policy), *here.encoder);
  if (dictionary == nullptr) return;
  const Lock lock(*this);
  // Another executor may have adopted one for the same values meanwhile.
  if (here.dictionaries == shared_->table.active() && shared_->table.HasRoom(ActiveMax(policy))) {
    shared_->table.Adopt(dictionary, ActiveMax(policy));
    if (!policy.forced) shared_->schedule.NoteAdopted();
    ++shared_->stats.adopted;
  }
  shared_->Synchronise(here);
}

void ValueCompressor::Tick() {
  if (!WasUsed()) return;
  PerExecutor& here = Here();
  if (&here == &executors_.front()) FreeUnused();
  if (const Lock lock(*this, Lock::IfTaken::kGiveUp); lock.held()) shared_->Synchronise(here);
  if (std::exchange(here.was_used, false)) return;
  here.encoder.reset();
  here.dictionaries.reset();
}

void ValueCompressor::FreeUnused() {
  if (!WasUsed()) return;
  if (const Lock lock(*this, Lock::IfTaken::kGiveUp); lock.held()) shared_->table.FreeUnused();
}

void ValueCompressor::Forget() {
  if (!WasUsed()) return;
  Here().encoder.reset();
  Here().dictionaries.reset();
  const Lock lock(*this);
  shared_->schedule = RoundSchedule();
  shared_->table.RetireAll();
}

CompressorStats ValueCompressor::Stats() {
  if (!WasUsed()) return {};
  const Lock lock(*this);
  CompressorStats stats = shared_->stats;
  stats.dictionaries = shared_->table.size();
  stats.dictionary_bytes = shared_->table.UsedBytes();
  return stats;
}

}  // namespace norn::compression
