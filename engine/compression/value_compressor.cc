#include "engine/compression/value_compressor.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/compression/dictionary_table.h"
#include "engine/compression/failure_backoff.h"
#include "engine/compression/sample_round.h"

namespace norn::compression {
namespace {

// Of the lock, and of Shared::forgets. None is 0, where Executor::CompareAndSwap may park.
constexpr uint64_t kNeverTaken = 1;
constexpr uint64_t kFree = 2;
constexpr uint64_t kTaken = 3;
constexpr uint64_t kKeeps = 1;
constexpr uint64_t kForgets = 2;

uint64_t SwapWord(env::Executor* executor, env::SharedWord& word, uint64_t expected,
                  uint64_t desired) {
  return executor == nullptr ? word.Exchange(expected, desired)
                             : executor->CompareAndSwap(&word, expected, desired);
}

// Active dictionaries take at most a twelfth of the memory.
size_t ActiveMax(const CompressionPolicy& policy) {
  constexpr uint64_t kMemoryBytesEach = uint64_t{4} << 20;
  return policy.forced ? 3 : std::clamp<uint64_t>(policy.memory_bytes / kMemoryBytesEach, 2, 32);
}

// Small gains must leave room for the dictionary of a new kind of value.
size_t GainPercentMin(size_t active, const CompressionPolicy& policy) {
  if (policy.forced) return 0;
  return active < ActiveMax(policy) / 2 ? 10 : 25;
}

// Starts rounds of each scope in turn, and rests longer once many have found nothing. The rest is measured in bytes, weighted by the
// square of the part that no dictionary has. So a round tends to start with a value that needs one.
class RoundSchedule {
 public:
  // Returns a round that is over, or null.
  std::unique_ptr<SampleRound> Offer(std::string_view value, const SubstringProbes& probes,
                                     int match_percent) {
    if (round_ == nullptr) {
      const auto unmatched =
          static_cast<size_t>(std::max(100 - match_percent, kUnmatchedPercentMin));
      unmatched_bytes_ += value.size() * unmatched * unmatched / 10'000;
      if (unmatched_bytes_ < rest_ * DictionaryContentBytes()) return nullptr;
      round_ =
          std::make_unique<SampleRound>(kScopes[rounds_++ % kScopes.size()], value, match_percent);
    }
    if (!round_->Offer(value, probes, match_percent)) return nullptr;
    unmatched_bytes_ = 0;
    rest_ = ++fruitless_rounds_ < kEagerRounds ? kRestMin : std::min(2 * rest_, kRestMax);
    return std::move(round_);
  }
  void NoteAdopted() {
    rest_ = kRestMin;
    fruitless_rounds_ = 0;
  }

 private:
  using enum SampleRound::Scope;
  static constexpr std::array kScopes = {kPoorlyMatched, kSameTemplate, kPoorlyMatched, kRelated,
                                         kSameTemplate};
  static constexpr int kUnmatchedPercentMin =
      25;  // many short matches compress worse than one long one
  static constexpr uint64_t kEagerRounds = 40;  // a load must find all kinds early
  static constexpr size_t kRestMin = 1;         // in sizes of a dictionary
  static constexpr size_t kRestMax = 16;

  std::unique_ptr<SampleRound> round_;
  uint64_t rounds_ = 0;
  uint64_t fruitless_rounds_ = 0;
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
  // Tested against `dictionaries`, and adopted when the lock is next free.
  std::shared_ptr<const Dictionary> candidate;
  CompressorStats last_stats;
};

struct alignas(64) ValueCompressor::Shared {
  void Synchronise(PerExecutor& here) {
    if (here.dictionaries != table.active()) {
      here.dictionaries = table.active();
      here.candidate.reset();  // another executor may have adopted one for the same values
    }
    stats.failed += std::exchange(here.failed, 0);
    stats.skipped += std::exchange(here.skipped, 0);
  }

  void AdoptCandidate(PerExecutor& here, const CompressionPolicy& policy) {
    Synchronise(here);
    if (here.candidate == nullptr || !table.HasRoom(ActiveMax(policy))) return;
    table.Adopt(here.candidate, ActiveMax(policy));
    if (!policy.forced) schedule.NoteAdopted();
    ++stats.adopted;
    Synchronise(here);
  }

  env::SharedWord lock{kNeverTaken};
  env::SharedWord forgets{kKeeps};  // an order for the next holder of the lock
  RoundSchedule schedule;
  DictionaryTable table;
  CompressorStats stats;
};

// Nobody waits for it: its holder may be descheduled, and a caller must not park.
class ValueCompressor::Lock {
 public:
  explicit Lock(ValueCompressor& owner, int attempts = 1)
      : executor_(owner.executor_), shared_(*owner.shared_) {
    while (!held_ && attempts-- > 0) {
      const uint64_t found = SwapWord(executor_, shared_.lock, kTaken, kTaken);
      held_ = found != kTaken && SwapWord(executor_, shared_.lock, found, kTaken) == found;
    }
    if (!held_ || SwapWord(executor_, shared_.forgets, kForgets, kKeeps) != kForgets) return;
    shared_.schedule = RoundSchedule();
    shared_.table.RetireAll();
  }
  ~Lock() {
    if (held_) SwapWord(executor_, shared_.lock, kTaken, kFree);
  }
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;

  bool held() const { return held_; }

 private:
  env::Executor* const executor_;
  Shared& shared_;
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

bool ValueCompressor::WasUsed() {
  return SwapWord(executor_, shared_->lock, kTaken, kTaken) != kNeverTaken;
}

std::string_view ValueCompressor::Compress(std::string_view value, size_t bytes_max,
                                           const CompressionPolicy& policy) {
  CHECK(!value.empty());
  if (value.size() > policy.plain_bytes_max) return {};
  PerExecutor& here = Here();
  here.was_used = true;
  if (!here.encoder) {
    here.encoder.emplace();
    here.dictionaries = std::make_shared<DictionarySet>();
    here.candidate.reset();
    if (const Lock lock(*this); lock.held()) shared_->Synchronise(here);
  }
  const SubstringProbes probes(value);
  DictionaryMatch match = BestMatch(*here.dictionaries, probes);
  std::unique_ptr<SampleRound> round;
  bool is_outdated = false;
  if (const Lock lock(*this); lock.held()) {
    shared_->table.NoteChosen(match.dictionary, value.size());
    is_outdated = here.dictionaries != shared_->table.active() || here.candidate != nullptr;
    shared_->AdoptCandidate(here, policy);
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
  here.candidate = round.Train(*here.dictionaries,
                               GainPercentMin(here.dictionaries->size(), policy), *here.encoder);
  if (const Lock lock(*this); lock.held()) shared_->AdoptCandidate(here, policy);
}

void ValueCompressor::Tick() {
  if (!WasUsed()) return;
  PerExecutor& here = Here();
  if (&here == &executors_.front()) FreeUnused();
  if (const Lock lock(*this); lock.held()) shared_->Synchronise(here);
  if (std::exchange(here.was_used, false)) return;
  here.encoder.reset();
  here.dictionaries.reset();
  here.candidate.reset();
}

void ValueCompressor::FreeUnused() {
  if (!WasUsed()) return;
  if (const Lock lock(*this); lock.held()) shared_->table.FreeUnused();
}

void ValueCompressor::Forget() {
  if (!WasUsed()) return;
  Here().encoder.reset();
  Here().dictionaries.reset();
  SwapWord(executor_, shared_->forgets, kKeeps, kForgets);
  FreeUnused();
}

CompressorStats ValueCompressor::Stats() {
  if (!WasUsed()) return {};
  constexpr int kAttempts = 1000;
  CompressorStats& stats = Here().last_stats;
  const Lock lock(*this, kAttempts);
  if (!lock.held()) return stats;
  stats = shared_->stats;
  stats.dictionaries = shared_->table.size();
  stats.dictionary_bytes = shared_->table.UsedBytes();
  return stats;
}

}  // namespace norn::compression
