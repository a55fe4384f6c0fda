#pragma once
// The clients of all executors, for commands (ClientControl) and for those who accept connections.
//
// A connection that moves between executors is in no registry for a moment.
//
//   C1  Whoever looks through all registries finds each client exactly once: moves and such walks exclude each other.

#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "engine/command/client_control.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/locks/shared_sum.h"
#include "engine/pubsub/monitors.h"
#include "engine/session/client_registry.h"

namespace norn {

class NodeClients final : public ClientControl {
 public:
  // By executor; both outlive it.
  NodeClients(std::vector<ExecutorState*> states, std::vector<ClientRegistry*> registries,
              Monitors& monitors);

  // Keeps every client in its registry while it lives (C1). Parks until the moves under way have ended.
  class InPlace {
   public:
    explicit InPlace(NodeClients& clients);
    ~InPlace();
    InPlace(const InPlace&) = delete;
    InPlace& operator=(const InPlace&) = delete;

   private:
    NodeClients& clients_;
  };
  // Asks whether a connection may leave its registry now. If so, EndMove must follow once it is in one again. Neither parks.
  bool BeginMove();
  void EndMove();

  // Of one executor; its own only.
  ClientRegistry& registry(uint32_t executor) { return *registries_[executor]; }

  // The next client id, or nullopt when the places of maxclients that are open to this peer are taken. Never parks.
  std::optional<ClientId> Admit(env::Stream& stream);
  // An id for a session that takes no place among them. Never parks.
  ClientId NewId() { return ClientId{ids_.Add(executor_, 1)}; }
  // The client that Admit let in is gone. Never parks.
  void Release();
  // Links of the cluster bus, which take places as clients do, and are never refused one. Never parks.
  void CountLinks(int change) { admitted_.Add(executor_, change); }
  // A client is closed because it speaks HTTP. Logged once a minute at most. Never parks.
  void NoteHttp(std::string_view address);
  // Requires: the client's executor.
  ClientInfo Describe(ClientHandle& client);

  // ---- ClientControl ----
  std::vector<ClientInfo> List() override;
  size_t Kill(const std::function<bool(const ClientInfo&)>& wanted, ClientId self) override;
  std::vector<ClientInfo> ListAmong(std::span<const uint64_t> ids) override;
  size_t KillAmong(std::span<const uint64_t> ids,
                   const std::function<bool(const ClientInfo&)>& wanted, ClientId self) override;
  void DiscardTransaction(Session& session) override;
  void EndSubscriptions(Session& session) override;
  bool Unblock(ClientId id, bool with_error) override;
  std::optional<uint32_t> Pin(ClientId id) override;
  void SetPause(Pause pause) override;
  Pause GetPause() override { return Here().pause; }
  Pause PauseInForce() override { return Here().PauseInForce(); }
  void BeginMonitor(Session& session) override;

 private:
  ExecutorState& Here() { return *states_[executor_.Current()]; }
  // Parks.
  void OnEach(const std::function<void(uint32_t executor)>& work);
  // The same, but it may leave out executors without clients.
  void OnEachWithClients(const std::function<void(uint32_t executor)>& work);

  // Calls `work` once for each of `ids` (ascending) that is a client, on its executor, with its position in `ids`. Parks.
  void OnClients(std::span<const uint64_t> ids,
                 const std::function<void(size_t at, ClientHandle&)>& work);
  env::SharedWord& HintFor(uint64_t id) { return hints_[id % hints_.size()]; }

  env::Executor& executor_;
  const std::vector<ExecutorState*> states_;
  const std::vector<ClientRegistry*> registries_;
  Monitors& monitors_;
  // One more than the executor to which a client with such an id came last. Others may be elsewhere.
  std::vector<env::SharedWord> hints_;
  SharedSum ids_;  // given out
  SharedSum admitted_;
  SharedSum travel_;                          // moves under way, and walks
  Instant http_logged_at_ = Instant::Past();  // executor 0's
};

}  // namespace norn
