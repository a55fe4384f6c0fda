// A member that is made of another one's state decides from then on as that one does; and so does one that is told what was stored.

#include "engine/cluster/flight/checkpoint.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/cluster/flight/record.h"
#include "engine/cluster/member/member_testing.h"

namespace norn::cluster {
namespace {

using testing::MemberRoom;
using testing::Node;
using testing::Slots;

// As it is read back. `bytes` keeps what its texts point into.
flight::Record Stored(const MemberInput& input, const std::vector<MemberAction>& actions,
                      std::string& bytes) {
  MemberInput copy = input;
  std::vector<flight::Decision> decisions = flight::DecisionsOf(actions);
  flight::Clocks before, after;
  bytes.clear();
  flight::AppendRecord(copy, decisions, before, bytes);
  std::string_view left = bytes;
  flight::Record record;
  RC_ASSERT(flight::TakeRecord(left, after, record) == flight::Reader::Fault::kNone);
  RC_ASSERT(left.empty());
  return record;
}

// Each node has a twin that was made of its state at some moment and hears the same.
class Twins {
 public:
  Twins(MemberRoom& room, uint64_t seed) : room_(room), random_(seed) {
    room.on_input = [this](int node, const MemberInput& input, const auto& actions) {
      Hear(node, input, actions);
    };
  }
  ~Twins() { room_.on_input = nullptr; }
  uint64_t compared() const { return compared_; }
  uint64_t made() const { return made_; }

 private:
  void Hear(int node, const MemberInput& input, const std::vector<MemberAction>& actions) {
    const flight::Record record = Stored(input, actions, bytes_);
    std::unique_ptr<Member>& twin = twins_[node];
    if (const auto* begin = std::get_if<input::Begin>(&record.input)) twin = Start(*begin);
    if (twin != nullptr) {
      std::visit(
          [&twin](const auto& one) {
            if constexpr (requires { Give(*twin, one); }) Give(*twin, one);
          },
          record.input);
      BringUpToDate(*twin);
      const std::vector<flight::Decision> decided = flight::DecisionsOf(twin->TakeActions());
      RC_ASSERT(decided.size() == record.decisions.size());
      for (size_t i = 0; i < decided.size(); ++i) {
        RC_ASSERT(flight::Describe(decided[i]) == flight::Describe(record.decisions[i]));
        RC_ASSERT(flight::AreEqual(decided[i], record.decisions[i]));
      }
      ++compared_;
    }
    constexpr uint64_t kSeldom = 200;
    if (twin != nullptr && !random_.OneIn(kSeldom)) return;
    const std::string state = flight::StateOf(room_.Of(node));
    if (twin != nullptr) RC_ASSERT(flight::StateOf(*twin) == state);
    absl::StatusOr<std::unique_ptr<Member>> made = flight::MemberFrom(state);
    RC_ASSERT(made.ok());
    RC_ASSERT(flight::StateOf(**made) == state);
    twin = *std::move(made);
    ++made_;
  }

  MemberRoom& room_;
  Prng random_;
  std::map<int, std::unique_ptr<Member>> twins_;
  std::string bytes_;
  uint64_t compared_ = 0;
  uint64_t made_ = 0;
};

// What happens to a cluster: deaths, returns, cuts, orders.
void Disturb(MemberRoom& room, int nodes) {
  const int node = *rc::gen::inRange(1, nodes + 1);
  const int other = node % nodes + 1;
  const bool up = room.PlaceOf(node).up;
  const Topology& view = room.Of(node).view();
  switch (*rc::gen::inRange(0, 9)) {
    case 0:
      return up ? room.Stop(node) : room.StartAgain(node);
    case 1:
      room.PlaceOf(node).cut = !room.PlaceOf(node).cut;
      return;
    case 2:
      room.PlaceOf(node).data.offset += 1000;
      return;
    case 3:
      if (!up || view.self().is_primary() || view.Find(view.self().primary) == nullptr) return;
      return room.Tell(node, input::Failover{.mode = ManualMode::kForce, .now = room.now()});
    case 4:
      if (!up || !view.self().is_primary()) return;
      return room.Tell(node, input::SetMigrating{.slot = SlotId{7}, .to = Node(other)});
    case 5:
      if (!up) return;
      return room.Tell(node, input::CountReports{.id = Node(other), .now = room.now()});
    case 6:
      if (!up) return;
      return room.Tell(node,
                       input::Options{.options = room.PlaceOf(node).options, .now = room.now()});
    case 7:
      if (!up) return;
      return room.Tell(node, input::Stop{.phase = static_cast<StopPhase>(*rc::gen::inRange(0, 3)),
                                         .until = room.now() + Duration::Seconds(5),
                                         .now = room.now()});
    default:
      if (!up) return;
      return room.Tell(node, input::TellAll{.now = room.now()});
  }
}

RC_GTEST_PROP(Checkpoints, ATwinDecidesAlike, ()) {
  constexpr int kNodes = 5;
  MemberRoom room(kNodes);
  room.Form(3);
  Twins twins(room, *rc::gen::arbitrary<uint64_t>());
  const int events = *rc::gen::inRange(1, 6);
  for (int i = 0; i < events; ++i) {
    Disturb(room, kNodes);
    room.Settle();
    room.Run(*rc::gen::inRange(1, 30) * 100);
  }
  RC_ASSERT(twins.compared() > 0u);
  RC_ASSERT(twins.made() >= static_cast<uint64_t>(1));
}

TEST(Checkpoints, ADamagedStateIsRefused) {
  MemberRoom room(1);
  std::string state = flight::StateOf(room.Of(1));
  EXPECT_TRUE(flight::MemberFrom(state).ok());
  EXPECT_EQ(flight::MemberFrom(std::string_view(state).substr(0, state.size() / 2)).status().code(),
            absl::StatusCode::kDataLoss);
  state[0] = 2;  // its version
  EXPECT_EQ(flight::MemberFrom(state).status().code(), absl::StatusCode::kUnimplemented);
}

}  // namespace
}  // namespace norn::cluster
