#pragma once
// What a recording tells of an incident (scenarios/testbed/trace/recordings), in the form of a log: the lines that the node logged, at whatever level,
// and what it never logs: each vote that it gave or denied, when it served its slots, when it stood still.

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "engine/cluster/bus/bus_message.h"
#include "engine/cluster/file/node_line.h"
#include "scenarios/testbed/trace/recordings/replay.h"
#include "scenarios/tools/explain/log_source.h"

namespace norn::scenarios {

// "0-5460", "0-99, 7, 200-300, 400-500 and 12 more".
std::string SlotsText(const std::vector<cluster::SlotRange>& slots);

class RecordedLog final : public ReplayListener {
 public:
  void Heard(const cluster::Member& member, const cluster::MemberInput& input,
             std::span<const cluster::MemberAction> actions, WallTime wall) override;
  void Began(const cluster::Member& member, bool new_life, WallTime wall) override;

  // Once all was heard. The name and the paths are the caller's to fill in.
  LogSource Take() { return std::move(source_); }
  // The nodes that it knew in the end.
  const std::vector<cluster::NodeLine>& nodes() const { return nodes_; }

 private:
  void Tell(LogMeaning meaning, std::string text = "");
  void Log(const cluster::Member& member, std::string_view line);
  void Say(const cluster::Member& member, const cluster::member_action::Send& send);
  void LookAt(const cluster::Member& member);

  LogSource source_;
  std::vector<cluster::NodeLine> nodes_;
  cluster::BusMessage scratch_;
  int64_t at_ns_ = 0;
  char role_ = '?';
  std::string primary_;                 // that it follows
  std::string served_;                  // its slots, while it takes writes for them
  std::optional<Incident::Kind> duty_;  // kIsWitness or kHasNoSlots, as last told in this life
  uint64_t routes_version_ = UINT64_MAX;
  // Requests and their answers are repeated until they arrive.
  std::set<std::tuple<Incident::Kind, std::string, uint64_t>> told_;
};

}  // namespace norn::scenarios
