// The workload `list_append`: cluster clients append to lists in many slots, read them and count, as `[workload]` says.

#include <fmt/format.h>
#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>
#include "scenarios/testbed/checkers/service_level.h"
#include "scenarios/testbed/run/endpoint_clients.h"
#include "scenarios/testbed/run/run.h"

namespace norn::scenarios {
namespace {

class ListAppendWorkload final : public Workload {
 public:
  explicit ListAppendWorkload(Run& run)
      : run_(run), record_(run.lists()), level_(run.scenario().ending) {}

  void Setup() override {
    if (ClientAddresses().empty()) {
      run_.Fail("start", "simulated-clients is endpoint, but no node has an endpoint-port");
      return;
    }
    stop_at_ = run_.world().now() + Duration::Nanos(run_.scenario().duration_ns);
    record_.groups.resize(run_.drawn().universe.groups);
    for (size_t i = 0; i < record_.groups.size(); ++i) record_.NewKeys(i);
    record_.members_of = [this](SlotId slot) { return run_.observer().MembersOf(slot); };
    for (size_t i = 0; i < run_.hosts().size(); ++i)
      numbers_[run_.AddressOf(i)] = static_cast<NodeNumber>(i);
    record_.number_of = [this](std::string_view address) {
      const auto number = numbers_.find(address);
      return number == numbers_.end() ? kUnknownNode : number->second;
    };
    record_.may_have_read_as_replica = [this](NodeNumber node, Instant since) {
      return run_.observer().seen().MayHaveReadAsReplica(node, since);
    };
    record_.served = std::bind_front(&ListAppendWorkload::NoteRequest, this);
    for (size_t shard = 0; run_.timeline() != nullptr && shard < run_.layout().shards; ++shard) {
      const cluster::SlotRange slots = run_.layout().SlotsOf(shard);
      run_.timeline()->AddService(fmt::format("slots {}-{}", slots.first.value, slots.last.value));
    }
    for (size_t i = 0; i < run_.drawn().clients; ++i) {
      AddClient(i);
      ClusterClient* const client = clients_[i].get();
      run_.fault_targets().clients.push_back(
          {client_nodes_[i], [client] { return client->operations(); },
           [client] { return client->router().counts().connections_lost; },
           [client] { return client->router().waiting(); }});
    }
  }

  void Start() override {
    for (size_t i = 0; i < clients_.size(); ++i) {
      run_.world().Start(client_nodes_[i],
                         run_.AsClient(std::bind_front(&ClusterClient::Run, clients_[i].get())));
    }
  }

  void Stop() override {
    for (const auto& client : clients_) {
      if (run_.ended_early()) client->Stop();
    }
  }

  void Drain() override {
    const auto all_done = [this] { return std::ranges::all_of(clients_, &ClusterClient::done); };
    if (!run_.RunUntil(all_done, run_.healed_at() + run_.drawn().timeout * 6 + kNodeStartMax))
      run_.Fail("finish", "a client hangs");
    level_.Judge(run_.tallies());
  }

  void Report(RunResult& result) override {
    result.operations = record_.operations;
    result.operations_unknown = record_.operations_unknown;
    result.exec_done = record_.transactions;
    for (const auto& client : clients_) {
      result.commands += client->router().counts().commands;
      result.connections += client->router().counts().connections;
      result.connections_lost += client->router().counts().connections_lost;
    }
  }

 private:
  std::vector<std::string> ClientAddresses() const {
    std::vector<std::string> addresses;
    for (size_t i = 0; i < run_.hosts().size(); ++i) {
      const ServerHost* const host = run_.hosts()[i];
      if (!ClientsUseEndpoints(run_.drawn())) {
        addresses.push_back(run_.AddressOf(i));
      } else if (HasEndpointPort(host)) {
        addresses.push_back(
            fmt::format("{}:{}", host->node()->ip(), host->Option("endpoint-port")));
      }
    }
    return addresses;
  }

  void AddClient(size_t index) {
    ClusterClientSettings settings =
        ClusterClientSettings::Of(run_.scenario(), index, run_.world());
    settings.stop_at = stop_at_;
    settings.replicas = static_cast<int64_t>(run_.layout().replicas);
    RouterSettings router;
    router.nodes = ClientAddresses();
    router.timeout = run_.drawn().timeout;
    router.patience = run_.drawn().timeout * 4;
    router.give_up_at = stop_at_;
    Prng prng = run_.world().PrngOf(fmt::format("profile of client {}", index));
    router.profile = {run_.scenario(), connection::kUser, prng};
    router.refused = [this](const std::string& address, const std::string& error) {
      // An endpoint passes on the errors of other nodes.
      if (ClientsUseEndpoints(run_.drawn())) return;
      run_.observer().Refused(record_.number_of(address), error);
      run_.CheckRefusal(address, error);
    };
    clients_.push_back(
        std::make_unique<ClusterClient>(settings, std::move(router), run_.world(), record_));
    sim::NodeOptions node;
    node.name = fmt::format("client{}", index);
    client_nodes_.push_back(run_.world().AddNode(node));
  }

  void NoteRequest(SlotId slot, int64_t from_ns, bool answered) {
    const int64_t now_ns = run_.world().now().ns;
    if (from_ns < std::min(stop_at_, run_.healed_at()).ns) level_.Note(answered, now_ns - from_ns);
    if (run_.timeline() == nullptr) return;
    size_t shard = 0;
    while (run_.layout().SlotsOf(shard).last < slot) ++shard;
    run_.timeline()->Served(shard, from_ns, now_ns, answered);
  }

  Run& run_;
  ClusterRecord& record_;
  ServiceLevel level_;
  Instant stop_at_;
  std::map<std::string, NodeNumber, std::less<>> numbers_;  // by address
  std::vector<std::unique_ptr<ClusterClient>> clients_;
  std::vector<sim::Node*> client_nodes_;  // of clients_
};

}  // namespace

std::unique_ptr<Workload> MakeListAppendWorkload(Run& run) {
  return std::make_unique<ListAppendWorkload>(run);
}

}  // namespace norn::scenarios
