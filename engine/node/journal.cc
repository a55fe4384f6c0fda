#include "engine/node/journal.h"

#include <new>
#include <optional>
#include <utility>

#include "engine/base/knob.h"
#include "engine/fiber/no_park.h"
#include "engine/fiber/spawn.h"

namespace norn {
namespace {

constexpr Knob kParcelBytesMax("journal-parcel-bytes", 8 * 1024);

constexpr std::string_view kMulti = "*1\r\n$5\r\nMULTI\r\n";
constexpr std::string_view kExec = "*1\r\n$4\r\nEXEC\r\n";

// Returns the only run of `effects`, if it is short and for all listeners.
std::optional<EffectLog::Run> PlainRunOf(const EffectLog& effects) {
  std::optional<EffectLog::Run> plain;
  if (effects.bytes() > kParcelBytesMax.value()) return plain;
  effects.ForEachRun([&](const EffectLog::Run& run) {
    const bool is_all = run.bytes.size() == effects.bytes();
    if (is_all && run.audience == EffectLog::Audience::kAll) plain = run;
  });
  return plain;
}

}  // namespace

// The usual handing-over: a plain run, whose bytes follow this header. Executor 0 reads and frees one allocation instead of three,
// and the sender keeps its buffers.
struct Journal::Parcel : env::Task {
  Journal* journal;
  DbIndex db;
  uint32_t size_bytes;
  bool is_transaction;

  char* bytes() { return reinterpret_cast<char*>(this + 1); }

  static Parcel* Of(Journal& journal, const EffectLog::Run& run) {
    auto* const parcel = new (::operator new(sizeof(Parcel) + run.bytes.size()))
        Parcel{{.run = Arrive, .drop = Drop},
               &journal,
               run.db,
               static_cast<uint32_t>(run.bytes.size()),
               run.begins_group};
    run.bytes.copy(parcel->bytes(), run.bytes.size());
    return parcel;
  }
  static void Arrive(env::Task* task) {
    auto* const parcel = static_cast<Parcel*>(task);
    const NoPark one_after_another;
    for (JournalListener* listener : parcel->journal->listeners_) {
      if (parcel->is_transaction) listener->OnEffects(parcel->db, kMulti);
      listener->OnEffects(parcel->db, {parcel->bytes(), parcel->size_bytes});
      if (parcel->is_transaction) listener->OnEffects(parcel->db, kExec);
    }
    Drop(task);
  }
  static void Drop(env::Task* task) { ::operator delete(static_cast<Parcel*>(task)); }
};

// Any other handing-over, under way to executor 0.
struct Journal::Chunk : env::Task {
  Journal* journal;
  EffectLog effects;

  static void Arrive(env::Task* task) {
    const std::unique_ptr<Chunk> chunk(static_cast<Chunk*>(task));
    chunk->journal->Accept(chunk->effects);
  }
  static void Drop(env::Task* task) { delete static_cast<Chunk*>(task); }
};

class Journal::Sink : public EffectSink {
 public:
  Sink(Journal& journal, env::Executor& executor) : journal_(journal), executor_(executor) {}

  void Accept(EffectLog& effects) override {
    if (executor_.Count() == 1) {  // nobody else whose effects could be under way
      journal_.Accept(effects);
      effects.Clear();
      return;
    }
    if (const std::optional<EffectLog::Run> run = PlainRunOf(effects)) {
      Parcel* const parcel = Parcel::Of(journal_, *run);
      effects.Clear();
      return executor_.Post(0, parcel);
    }
    Chunk* chunk = new Chunk;
    chunk->run = Chunk::Arrive;
    chunk->drop = Chunk::Drop;
    chunk->journal = &journal_;
    chunk->effects.Swap(effects);
    executor_.Post(0, chunk);
  }

 private:
  Journal& journal_;
  env::Executor& executor_;
};

Journal::Journal(env::Executor& executor)
    : executor_(executor), sink_(std::make_unique<Sink>(*this, executor)) {}

Journal::~Journal() = default;

void Journal::Settle() {
  if (executor_.Count() == 1) return;
  bool arrived = false;
  const env::FiberId fiber = executor_.Self();
  PostCall(executor_, 0, [&] {
    arrived = true;
    executor_.Wake(fiber);
  });
  while (!arrived) executor_.Park(Instant::Never());
}

EffectSink* Journal::sink() { return sink_.get(); }

void Journal::Accept(const EffectLog& effects) {
  const NoPark one_after_another;
  for (JournalListener* listener : listeners_) Tell(*listener, effects);
}

void Journal::Tell(JournalListener& listener, const EffectLog& effects) {
  const bool messages = listener.repeats_messages();
  // A listener that leaves a group's first or last commands out has its MULTI and EXEC around the others.
  bool in_group = false;
  bool told_multi = false;
  effects.ForEachRun([&](const EffectLog::Run& run) {
    in_group |= run.begins_group;
    const auto others = messages ? EffectLog::Audience::kLog : EffectLog::Audience::kReplicas;
    if (run.audience != others) {
      if (in_group && !std::exchange(told_multi, true)) {
        listener.OnEffects(run.db, kMulti);
      }
      listener.OnEffects(run.db, run.bytes);
    }
    if (!run.ends_group) return;
    in_group = false;
    if (std::exchange(told_multi, false)) listener.OnEffects(run.db, kExec);
  });
}

}  // namespace norn
