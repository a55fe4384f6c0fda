#include "scenarios/testbed/trace/recordings/recorded_timeline.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/cluster/bus/bus_codec.h"
#include "engine/cluster/bus/bus_wire.h"
#include "scenarios/testbed/checkers/history/bus_words.h"

namespace norn::scenarios {
namespace {

std::string ShortName(const cluster::NodeId& id) { return id.short_name(); }

// Whoever is at its other end.
std::string NameAt(const cluster::Member& member, cluster::LinkId link) {
  const cluster::NodeId node = member.report().NodeAt(link);
  return node.empty() ? "a stranger" : ShortName(node);
}

}  // namespace

void RecordedTimeline::BeginNode(std::string name) {
  lane_ = timeline_.AddLane(std::move(name));
  at_ns_ = 0;
  routes_version_ = UINT64_MAX;
}

void RecordedTimeline::Add(std::string_view kind, std::string words) {
  timeline_.Add(
      Timeline::Event{.at_ns = at_ns_, .lane = lane_, .kind = kind, .words = std::move(words)});
}

void RecordedTimeline::Began(const cluster::Member& member, bool new_life, WallTime wall) {
  at_ns_ = std::max(at_ns_, wall.us * 1000);  // a lane's times never decrease
  timeline_.Tell(lane_, Timeline::Track::kLife, at_ns_, {.value = "up"});
  Add("life", new_life ? "started" : "recorded from here on");
  routes_version_ = UINT64_MAX;
  LookAt(member);
}

void RecordedTimeline::LookAt(const cluster::Member& member) {
  if (member.routes_version() == routes_version_) return;
  routes_version_ = member.routes_version();
  const cluster::ClusterNode& self = member.view().self();
  const bool rules = self.is_primary() && self.owns_slots();
  const auto number = static_cast<int64_t>(shards_.size());
  if (rules) shards_.try_emplace(self.shard, number);
  const auto shard = shards_.find(self.shard);
  timeline_.Tell(lane_, Timeline::Track::kRole, at_ns_,
                 {.value = rules               ? "primary"
                           : self.is_primary() ? "empty"
                                               : "replica",
                  .shard = shard == shards_.end() ? -1 : shard->second,
                  .epoch = self.config_epoch,
                  .words = rules               ? fmt::format("{} slots", self.slot_count)
                           : self.is_primary() ? "a primary without slots"
                                               : "follows " + ShortName(self.primary)});
}

void RecordedTimeline::Say(const cluster::Member& member, cluster::LinkId link,
                           std::string_view bytes, bool heard) {
  if (bytes.size() < cluster::kBusPrefixBytes) return;
  const auto type = cluster::wire::Load<uint16_t>(bytes, cluster::wire::kType);
  if (!IsTelling(type) || !cluster::DecodeBusMessage(bytes, scratch_).ok()) return;
  const BusWords words = WordsOf(scratch_, ShortName);
  if (words.kind.empty()) return;
  const std::string other = NameAt(member, link);
  std::string line = heard ? fmt::format("{} tells: {}", other, words.text)
                           : fmt::format("tells {}: {}", other, words.text);
  if (line == last_said_) return;
  last_said_ = line;
  Add(words.kind, std::move(line));
}

void RecordedTimeline::Heard(const cluster::Member& member, const cluster::MemberInput& input,
                             std::span<const cluster::MemberAction> actions, WallTime wall) {
  at_ns_ = std::max(at_ns_, wall.us * 1000);
  if (const auto* message = std::get_if<cluster::input::Message>(&input)) {
    Say(member, message->link, message->bytes, true);
  }
  for (const cluster::MemberAction& action : actions) {
    if (const auto* log = std::get_if<cluster::member_action::Log>(&action)) Add("log", log->line);
    if (const auto* send = std::get_if<cluster::member_action::Send>(&action)) {
      Say(member, send->link, send->bytes, false);
    }
  }
  timeline_.Tell(lane_, Timeline::Track::kService, at_ns_,
                 {.value = member.serves() ? "ok" : "fail"});
  LookAt(member);
}

}  // namespace norn::scenarios
