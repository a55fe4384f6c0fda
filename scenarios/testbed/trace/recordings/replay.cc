#include "scenarios/testbed/trace/recordings/replay.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/base/status.h"
#include "engine/base/version.h"
#include "engine/cluster/flight/checkpoint.h"
#include "engine/cluster/flight/recording.h"
#include "engine/cluster/flight/sources.h"

namespace norn::scenarios {
namespace {

namespace flight = cluster::flight;

// The node has checked each order against its view. A replay of another release's recording may have reached another view.
bool FitsView(const cluster::MemberInput& order, const cluster::Topology& view) {
  namespace input = cluster::input;
  const auto is_primary = [&view](const cluster::NodeId& id) {
    return view.Find(id) != nullptr && view.Find(id)->is_primary();
  };
  if (const auto* const set = std::get_if<input::SetOwner>(&order))
    return set->owner.empty() || is_primary(set->owner);
  if (const auto* const follow = std::get_if<input::Replicate>(&order))
    return is_primary(follow->primary) && !view.self().owns_slots();
  if (std::holds_alternative<input::TakeBack>(order)) return view.self().is_primary();
  if (std::holds_alternative<input::LeaveShard>(order)) return !view.self().is_primary();
  return true;
}

class Replayer {
 public:
  explicit Replayer(ReplayListener* listener) : listener_(listener) {}

  void Run(const RecordedFile& file);
  NodeReplay Result();

 private:
  void Lose(std::string_view why);
  void Enter(const flight::Recording& recording);
  void CheckState(const std::string& state);
  void Hear(flight::Record& record);
  void Tick(const cluster::MemberInput& input);
  void Compare(const flight::Record& record, std::span<const cluster::MemberAction> actions);
  void Differ(std::string input, std::string then, std::string now);
  void Began(bool new_life);

  ReplayListener* const listener_;
  NodeReplay result_;
  std::string path_;
  bool torn_ = false;                        // it ended inside a frame
  std::unique_ptr<cluster::Member> member_;  // null: from the next state or life on
  bool other_build_ = false;                 // recorded what is run now
  uint64_t boot_ = 0;
  uint64_t number_ = 0;
  flight::Clocks clocks_;         // when the wall was last told
  Instant now_;                   // of the last input
  std::optional<Instant> since_;  // of this life, as far as it is recorded
};

void Replayer::Differ(std::string input, std::string then, std::string now) {
  if (!result_.difference) {
    result_.difference = {.wall = result_.to,
                          .path = path_,
                          .input = std::move(input),
                          .then = std::move(then),
                          .now = std::move(now)};
  }
  // Other rules may decide otherwise, and the node goes on all the same: what it was told tells most of what happened.
  if (!other_build_) member_ = nullptr;
}

void Replayer::Began(bool new_life) {
  if (since_) result_.recorded = result_.recorded + (now_ - *since_);
  since_.reset();
  if (listener_ != nullptr) listener_->Began(*member_, new_life, result_.to);
}

// A member that came so far by itself must be what was stored; where one has to begin here, it is made of that.
void Replayer::CheckState(const std::string& state) {
  if (flight::StateOf(*member_) != state) {
    Differ("the beginning of a file", "the state that is stored there", "another state");
  }
}

void Replayer::Enter(const flight::Recording& recording) {
  const flight::FileHeader& header = recording.header();
  const bool follows = header.follows && header.boot == boot_ && header.number == number_ + 1;
  boot_ = header.boot;
  number_ = header.number;
  result_.node = header.node;
  // Simulated nodes name no sources.
  other_build_ = header.release != kVersion ||
                 (!header.sources.empty() && header.sources != flight::DecisionSources());
  if (other_build_) {
    const std::string build = header.sources.empty()
                                  ? std::string(header.release)
                                  : fmt::format("{} ({})", header.release, header.sources);
    if (std::ranges::find(result_.other_builds, build) == result_.other_builds.end()) {
      result_.other_builds.push_back(build);
    }
  }
  if (recording.state().empty()) {
    member_ = nullptr;  // until it hears of its beginning
    return;
  }
  const bool goes_on = member_ != nullptr && follows;
  if (goes_on) CheckState(recording.state());
  if (goes_on && !other_build_) return;
  absl::StatusOr<std::unique_ptr<cluster::Member>> member = flight::MemberFrom(recording.state());
  if (!member.ok()) return Lose(MessageOf(member.status()));
  member_ = *std::move(member);
  if (goes_on) return;
  clocks_ = header.clocks;
  now_ = header.clocks.now;
  if (result_.from == WallTime()) result_.from = clocks_.wall;
  result_.to = clocks_.wall;
  Began(false);
}

void Replayer::Run(const RecordedFile& file) {
  absl::StatusOr<flight::Recording> recording = flight::Recording::Open(file.bytes);
  if (recording.ok() && torn_ && recording->header().follows) {
    Lose("truncated: the next file goes on behind what is missing here");
  }
  path_ = file.path;
  torn_ = false;
  if (absl::IsOutOfRange(recording.status())) {
    result_.notes.push_back(fmt::format("{}: {}", path_, MessageOf(recording.status())));
    return;
  }
  if (!recording.ok()) return Lose(MessageOf(recording.status()));
  Enter(*recording);
  for (flight::Record record;;) {
    const absl::StatusOr<bool> next = recording->Next(record);
    if (!next.ok()) return Lose(MessageOf(next.status()));
    if (!*next) break;
    Hear(record);
  }
  torn_ = recording->torn();
}

// The next life, or the next state, is a beginning again.
void Replayer::Lose(std::string_view why) {
  result_.unreadable.push_back(fmt::format("{}: {}", path_, why));
  member_ = nullptr;
}

void Replayer::Tick(const cluster::MemberInput& input) {
  std::visit(
      [this](const auto& one) {
        if constexpr (requires { one.now; }) now_ = one.now;
        if constexpr (requires { one.wall; }) clocks_ = {.now = one.now, .wall = one.wall};
      },
      input);
  if (!since_) since_ = now_;
  result_.to = WallTime{clocks_.wall.us + (now_ - clocks_.now).micros()};
  if (result_.from == WallTime()) result_.from = result_.to;
}

void Replayer::Hear(flight::Record& record) {
  if (const auto* begin = std::get_if<cluster::input::Begin>(&record.input)) {
    member_ = cluster::Start(*begin);
    ++result_.lives;
    clocks_ = {.now = begin->now, .wall = begin->wall};
    result_.to = begin->wall;
    Began(true);
  }
  if (member_ == nullptr) return;
  ++result_.inputs;
  Tick(record.input);
  if (other_build_ && !FitsView(record.input, member_->view())) return;
  std::visit(
      [this](const auto& input) {
        if constexpr (requires { cluster::Give(*member_, input); }) cluster::Give(*member_, input);
      },
      record.input);
  cluster::BringUpToDate(*member_);
  const std::vector<cluster::MemberAction> actions = member_->TakeActions();
  if (listener_ != nullptr) listener_->Heard(*member_, record.input, actions, result_.to);
  Compare(record, actions);
}

void Replayer::Compare(const flight::Record& record,
                       std::span<const cluster::MemberAction> actions) {
  const std::vector<flight::Decision> now = flight::DecisionsOf(actions);
  const std::vector<flight::Decision>& then = record.decisions;
  const auto [a, b] = std::ranges::mismatch(then, now, flight::AreEqual);
  if (a == then.end() && b == now.end()) return;
  const auto text = [](const auto& at, const auto& end) {
    return at == end ? std::string("nothing more") : flight::Describe(*at);
  };
  Differ(flight::Describe(record.input), text(a, then.end()), text(b, now.end()));
}

NodeReplay Replayer::Result() {
  if (since_) result_.recorded = result_.recorded + (now_ - *since_);
  return std::move(result_);
}

}  // namespace

NodeReplay Replay(const std::vector<RecordedFile>& files, ReplayListener* listener) {
  Replayer replayer(listener);
  for (const RecordedFile& file : files) replayer.Run(file);
  return replayer.Result();
}

}  // namespace norn::scenarios
