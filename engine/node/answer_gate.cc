#include "engine/node/answer_gate.h"

#include <algorithm>
#include <utility>

#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/replication/primary.h"

namespace norn {

// The task is the question on its way: to the end of the executor's round, so that one question serves all of it, to executor 0,
// and back.
struct AnswerGate::Place : env::Task {
  Place(AnswerGate& gate, size_t index) : gate(gate), index(index), replies(gate.executor_) {}

  AnswerGate& gate;
  const size_t index;
  // The executor's own.
  WaitQueue replies;
  uint64_t arrived = 0;
  uint64_t answered = 0;
  bool asking = false;
  Needs next_needs;  // of those who wait for the next question
  size_t replica_waiters = 0;
  // The question's.
  uint64_t asked_for = 0;  // of those who arrived
  uint64_t position = 0;   // of the log
  StreamOffset offset = 0;
  Needs needs;
};

AnswerGate::AnswerGate(env::Executor& executor, Persistence& persistence)
    : executor_(executor),
      persistence_(persistence),
      has_replicas_(executor.Count(), 0),
      work_(executor) {
  for (size_t i = 0; i < executor.Count(); ++i) {
    places_.push_back(std::make_unique<Place>(*this, i));
  }
  waiting_.reserve(places_.size());
  unsent_.reserve(places_.size());
}

AnswerGate::~AnswerGate() = default;

void AnswerGate::Start() {
  if (executor_.Count() == 1) return;
  SpawnFiber(executor_, [this] { Run(); });
}

void AnswerGate::Await(Needs needs) {
  if (executor_.Count() == 1) {  // its effects are in the log and the stream already
    const StreamOffset end = StreamEnd();
    if (std::exchange(needs.log, false)) persistence_.AwaitAnswerable().IgnoreError();
    if (!needs.replicas || end <= sent_) return;
  }
  Place& place = *places_[executor_.Current()];
  place.next_needs.log |= needs.log;
  place.next_needs.replicas |= needs.replicas;
  const uint64_t ticket = ++place.arrived;
  if (!place.asking) Ask(place);
  if (needs.replicas) ++place.replica_waiters;
  while (place.answered < ticket) place.replies.Wait(Instant::Never());
  if (needs.replicas) --place.replica_waiters;
}

void AnswerGate::SetStream(const PrimaryStream* stream) {
  if (std::exchange(stream_, stream) == stream) return;
  for (size_t i = 0; i < places_.size(); ++i) {
    PostCall(executor_, i, [this, i, stream] { has_replicas_[i] = stream != nullptr ? 1 : 0; });
  }
}

void AnswerGate::SetSent(StreamOffset offset) {
  sent_ = offset;
  std::erase_if(unsent_, [this](Place* place) {
    if (place->offset > sent_) return false;
    Answer(*place);
    return true;
  });
}

bool AnswerGate::HoldsReplies() {
  if (stream_ == nullptr) return false;
  std::vector<size_t> waiters(places_.size());
  OnEveryExecutor(executor_, places_.size(),
                  [&](uint32_t i) { waiters[i] = places_[i]->replica_waiters; });
  return std::ranges::max(waiters) > 0;
}

StreamOffset AnswerGate::StreamEnd() const { return stream_ == nullptr ? 0 : stream_->offset(); }

void AnswerGate::Ask(Place& place) {
  place.asking = true;
  place.run = [](env::Task* task) {
    auto* self = static_cast<Place*>(task);
    self->asked_for = self->arrived;
    self->needs = std::exchange(self->next_needs, {});
    self->run = [](env::Task* question) {
      auto* asked = static_cast<Place*>(question);
      asked->gate.Judge(*asked);
    };
    self->gate.executor_.Post(0, self);
  };
  executor_.Post(place.index, &place);
}

// G1
void AnswerGate::Judge(Place& place) {
  place.offset = StreamEnd();
  if (!place.needs.log) return AnswerWhenSent(place);
  persist::AofLog& log = persistence_.log();
  place.position = log.appended();
  if (waiting_.empty() && log.Answerable(place.position)) return AnswerWhenSent(place);
  waiting_.push_back(&place);
  work_.WakeAll();
}

void AnswerGate::Run() {
  for (;;) {
    while (waiting_.empty()) work_.Wait(Instant::Never());
    persistence_.log().AwaitAnswerable(waiting_.front()->position).IgnoreError();
    Place& place = *waiting_.front();
    waiting_.erase(waiting_.begin());
    AnswerWhenSent(place);
  }
}

void AnswerGate::AnswerWhenSent(Place& place) {
  // A full sync may have replaced the stream with a shorter one during the wait for the log.
  place.offset = std::min(place.offset, StreamEnd());
  if (!place.needs.replicas || place.offset <= sent_) return Answer(place);
  unsent_.push_back(&place);
}

void AnswerGate::Answer(Place& place) {
  place.run = [](env::Task* task) {
    auto* self = static_cast<Place*>(task);
    self->answered = self->asked_for;
    self->asking = false;
    self->replies.WakeAll();
    if (self->arrived > self->answered) self->gate.Ask(*self);  // G2
  };
  executor_.Post(place.index, &place);
}

}  // namespace norn
