#include "scenarios/testbed/nodes/data_delays.h"

#include <fmt/format.h>
#include <algorithm>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include "scenarios/testbed/nodes/server.h"

namespace norn::scenarios {

DataDelays::DataDelays(sim::World& world, sim::Node& node)
    : world_(world), node_(node), prng_(world.PrngOf("data delays of " + node.name())) {
  node_.sim_disk().DelayAccesses(std::bind_front(&DataDelays::DelayOf, this));
}

void DataDelays::SetTimes(const Times& times) {
  times_ = times;
  if (times.full_sync_ns.high == 0) return;
  node_.sim_network().WrapConnections([this](std::unique_ptr<env::Stream> stream) {
    if (!stream->PeerAddress().ends_with(fmt::format(":{}", kServerPort))) return stream;
    return WithSlowFullSync(std::move(stream), node_, std::bind_front(&DataDelays::SpanOf, this));
  });
}

void DataDelays::OnProcessEnd() {
  awaits_load_ = false;
  load_until_ = save_until_ = sync_until_ = Instant::Past();
}

Duration DataDelays::Draw(const faults::Range& range_ns) {
  return enabled_ ? Duration::Nanos(range_ns.Draw(prng_)) : Duration();
}

Duration DataDelays::DelayOf(const sim::SimDisk::Access& access) {
  if (!access.path.ends_with(".rdb") && !access.path.ends_with(".aof")) return {};
  if (!access.writes) {
    if (!std::exchange(awaits_load_, false)) return {};
    const Duration time =
        next_load_time_ ? *std::exchange(next_load_time_, std::nullopt) : Draw(times_.load_ns);
    load_until_ = world_.now() + time;
    return time;
  }
  awaits_load_ = false;  // a node with nothing to load reads back the AOF that it has just created
  // The engine writes each snapshot and each AOF base under a temporary name.
  const std::string_view name = access.path.substr(access.path.rfind('/') + 1);
  if (access.offset > 0 || !name.starts_with("temp-")) return {};
  const Duration time = Draw(times_.save_ns);
  save_until_ = std::max(save_until_, world_.now() + time);
  return time;
}

Duration DataDelays::SpanOf(SyncPhase phase) {
  Duration span = transfer_time_;
  if (phase == SyncPhase::kSnapshot) {
    const Duration whole = Draw(times_.full_sync_ns);
    span = Duration::Nanos(prng_.Between(0, whole.ns / 2));
    transfer_time_ = whole - span;
  }
  sync_until_ = world_.now() + span;
  return span;
}

}  // namespace norn::scenarios
