// A node as the functions of engine/env/abi/abi.h: all that a shared object with an engine shows. Compiled with the headers of the
// release whose engine it is (ci/releases.txt); what differs between releases stands in `if constexpr (requires ...)`.

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/version.h"
#include "engine/cluster/flight/recorded_member.h"
#include "engine/env/abi/abi.h"
#include "engine/env/abi/called_env.h"
#include "engine/env/abi/inspection.h"
#include "engine/fiber/spawn.h"
#include "net/module/peek.h"
#include "net/module/simulated_options.h"
#include "net/node_host.h"

namespace norn::net {
namespace {

using abi::TextOf;

int32_t CodeOf(const absl::Status& status, abi::TextSink why) {
  if (!status.ok()) why.put(why.to, {status.message().data(), status.message().size()});
  return static_cast<int32_t>(status.code());
}

template <typename Id>
abi::Text NameOf(const Id& id) {
  return id.empty() ? abi::Text{"", 0} : TextOf(id.view());
}

// What abi::View points to. Text lies in the member itself.
class ViewStore {
 public:
  const abi::View* Fill(const cluster::Member& member) {
    const cluster::Topology& topology = member.view();
    const auto& record = member.election().record();
    view_ = {};
    slots_.clear();
    view_.self = NameOf(topology.self().id);
    view_.membership_version = topology.membership_version();
    view_.current_epoch = topology.current_epoch();
    view_.node_timeout_ns = topology.options().node_timeout.ns;
    view_.forget_ttl_ns = topology.options().forget_ttl.ns;
    const cluster::Electorate& electorate = topology.voters().electorate();
    view_.norn_rules = electorate.norn_rules;
    view_.votes = electorate.size;
    view_.votes_most = electorate.most;
    view_.voter_table = electorate.table;
    nodes_.clear();
    for (const auto& [id, node] : topology.nodes()) nodes_.push_back(SeenOf(topology, node));
    promises_.clear();
    for (const auto& [shard, promise] : record.promises) {
      promises_.push_back({NameOf(shard), NameOf(promise.candidate), promise.ballot});
    }
    reigns_.clear();
    for (const auto& [shard, reign] : record.reigns) reigns_.push_back({NameOf(shard), reign});
    SetSlotNodes(member.slots().migrating(), migrating_);
    SetSlotNodes(member.slots().importing(), importing_);
    links_.clear();
    for (const cluster::LinkRow& link : member.report().Links()) {
      if (link.outgoing) links_.push_back(link.node);
    }
    linked_to_.clear();
    for (const cluster::NodeId& id : links_) linked_to_.push_back(NameOf(id));
    const std::vector<cluster::SlotRange> held = member.slots().held().Ranges();
    view_.held = RangesOf(held);
    view_.held_ranges = held.size();
    Point(nodes_, view_.nodes, view_.node_count);
    Point(promises_, view_.promises, view_.promise_count);
    Point(reigns_, view_.reigns, view_.reign_count);
    Point(migrating_, view_.migrating, view_.migrating_count);
    Point(importing_, view_.importing, view_.importing_count);
    Point(linked_to_, view_.linked_to, view_.link_count);
    return &view_;
  }

 private:
  template <typename T>
  static void Point(const std::vector<T>& from, const T*& to, uint64_t& count) {
    to = from.data();
    count = from.size();
  }

  const uint16_t* RangesOf(const std::vector<cluster::SlotRange>& ranges) {
    std::vector<uint16_t>& flat = slots_.emplace_back();
    for (const cluster::SlotRange& range : ranges)
      flat.insert(flat.end(), {range.first.value, range.last.value});
    return flat.data();
  }

  abi::Seen SeenOf(const cluster::Topology& topology, const cluster::ClusterNode& node) {
    abi::Seen seen = {};
    seen.id = NameOf(node.id);
    seen.shard = NameOf(node.shard);
    seen.primary = NameOf(node.primary);
    seen.config_epoch = node.config_epoch;
    seen.reign = node.history.reign;
    seen.offset = node.history.offset;
    seen.votes = topology.voters().VotesOf(node);
    seen.norn_level = node.told.norn_level;
    seen.health = static_cast<uint8_t>(node.health);
    seen.hears_quorum = node.hears_quorum;
    seen.no_failover = node.told.no_failover;
    seen.has_data = node.history.has_data;
    seen.slots = RangesOf(node.slots);
    seen.slot_ranges = node.slots.size();
    return seen;
  }

  template <typename Slots>
  static void SetSlotNodes(const Slots& slots, std::vector<abi::SlotNode>& to) {
    to.clear();
    for (const auto& [slot, node] : slots) to.push_back({slot.value, NameOf(node)});
  }

  abi::View view_ = {};
  std::vector<abi::Seen> nodes_;
  std::vector<abi::Promise> promises_;
  std::vector<abi::Reign> reigns_;
  std::vector<abi::SlotNode> migrating_;
  std::vector<abi::SlotNode> importing_;
  std::vector<cluster::NodeId> links_;
  std::vector<abi::Text> linked_to_;
  std::deque<std::vector<uint16_t>> slots_;
};

class LoadedNode {
 public:
  explicit LoadedNode(const abi::World& world) : env_(world) {}

  absl::Status SetOptions(const abi::Option* options, uint64_t count) {
    if (absl::Status s = SetSimulatedDefaults(config_.options); !s.ok()) return s;
    for (uint64_t i = 0; i < count; ++i) {
      const std::string name(abi::ViewOf(options[i].name));
      const std::string value(abi::ViewOf(options[i].value));
      if (absl::Status s = SetOption(name, value, config_.options); !s.ok()) return s;
    }
    return absl::OkStatus();
  }

  absl::Status Start() {
    SettleSimulated(env_, config_.options);
    host_ = std::make_unique<NodeHost>(env_, std::move(config_));
    return host_->Start();
  }

  void Stop(std::function<void()> refused) {
    PostCall(static_cast<env::Env&>(env_).executor(), 0, [this, refused = std::move(refused)] {
      SpawnFiber(static_cast<env::Env&>(env_).executor(), [this, refused] {
        if (!host_->Stop(NodeHost::StopSignal::kTerminate)) refused();
      });
    });
  }

  void LookAt(abi::Glance& glance) {
    const auto& stream = host_->replication().stream();
    glance.history = TextOf(stream.lineage().id());
    glance.offset = stream.offset();
    const cluster::Member* const member = MemberOf();
    if (member == nullptr) return;
    glance.file_version = member->file_versions().now + 1;
    glance.routes_version = member->routes_version() + 1;
    glance.writable_until_ns = member->Fence().until.ns;
    glance.ok = member->view().health().state().ok;
    glance.serves = member->serves();
    glance.paused = member->election().paused();
    glance.needs_term = member->election().needs_term();
  }

  const abi::View* View() { return view_.Fill(*MemberOf()); }

  // These require that Start has been called.
  NodeHost& host() { return *host_; }
  const cluster::Member* MemberOf() {
    return host_->cluster() == nullptr ? nullptr : &*host_->cluster()->member();
  }

 private:
  abi::CalledEnv env_;
  config::Config config_;
  std::unique_ptr<NodeHost> host_;
  ViewStore view_;
};

LoadedNode& NodeOf(void* node) { return *static_cast<LoadedNode*>(node); }

abi::Engine MakeEngine() {
  abi::Engine engine = {};
  engine.release = TextOf(kVersion);
  engine.make = [](const abi::World* world, const abi::Option* options, uint64_t count,
                   abi::TextSink why) -> void* {
    auto node = std::make_unique<LoadedNode>(*world);
    return CodeOf(node->SetOptions(options, count), why) == 0 ? node.release() : nullptr;
  };
  engine.start = [](void* node, abi::TextSink why) { return CodeOf(NodeOf(node).Start(), why); };
  engine.stop = [](void* node, void (*refused)(void*), void* argument) {
    NodeOf(node).Stop([refused, argument] { refused(argument); });
  };
  engine.glance = [](void* node, abi::Glance* glance) {
    *glance = {};
    NodeOf(node).LookAt(*glance);
  };
  engine.view = [](void* node) { return NodeOf(node).View(); };
  engine.free = [](void* node) { delete &NodeOf(node); };
  return engine;
}

abi::Inspection MakeInspection() {
  abi::Inspection inspection = {};
  inspection.has_key = [](void* node, int64_t db, abi::Text key) -> uint8_t {
    return PeekEntry(NodeOf(node).host(), db, abi::ViewOf(key)) ? 1 : 0;
  };
  inspection.elements = [](void* node, abi::Text key, abi::TextSink sink) {
    PeekElements(NodeOf(node).host(), abi::ViewOf(key),
                 [sink](std::string_view element) { sink.put(sink.to, TextOf(element)); });
  };
  inspection.sync_facts = [](void* node, abi::SyncFacts* facts) {
    const cluster::Member& member = *NodeOf(node).MemberOf();
    *facts = {.data_id = NodeOf(node).host().replication().sync().data_id().value(),
              .min_replicas = member.options().election.sync.minimum,
              .lacks_replicas = member.Fence().StopsCommits()};
  };
  inspection.sync_members = [](void* node, abi::SyncMemberSink sink) {
    for (const auto& [shard, set] : NodeOf(node).MemberOf()->election().record().sets) {
      for (const cluster::SyncMember& member : set.members)
        sink.put(sink.to,
                 {NameOf(shard), set.term, set.version, NameOf(member.node), member.data_id});
    }
  };
  return inspection;
}

}  // namespace
}  // namespace norn::net

extern "C" __attribute__((visibility("default"))) const norn::abi::Engine* norn_engine(
    uint32_t abi_version) {
  static const norn::abi::Engine engine = norn::net::MakeEngine();
  return abi_version == norn::abi::kAbiVersion ? &engine : nullptr;
}

extern "C" __attribute__((visibility("default"))) const norn::abi::Inspection* norn_inspection(
    uint32_t version) {
  static const norn::abi::Inspection inspection = norn::net::MakeInspection();
  return version == norn::abi::kInspectionVersion ? &inspection : nullptr;
}
