#include "engine/node/node_clients.h"

#include "engine/config/subnets.h"

#include <algorithm>
#include <exception>
#include <memory>
#include <numeric>
#include <utility>

#include "engine/base/plant.h"
#include "engine/command/blocking.h"
#include "engine/exec/group/transaction.h"
#include "engine/exec/run/subscriptions.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/fiber/visit.h"

namespace norn {
namespace {

constexpr Duration kHttpLogPause = Duration::Seconds(60);

// NodeClients::travel_ counts moves in its low half, and walks above.
constexpr int64_t kOneMove = 1;
constexpr int64_t kOneWalk = int64_t{1} << 32;
constexpr size_t kHintsPerExecutor = 512;
constexpr Duration kMovePoll = Duration::Micros(50);

}  // namespace

NodeClients::NodeClients(std::vector<ExecutorState*> states,
                         std::vector<ClientRegistry*> registries, Monitors& monitors)
    : executor_(states[0]->env.executor()),
      states_(std::move(states)),
      registries_(std::move(registries)),
      monitors_(monitors),
      hints_(states_.size() == 1 ? 1 : states_.size() * kHintsPerExecutor, env::SharedWord{1}),
      travel_(SharedSum::NeverZero{}) {
  for (uint32_t i = 1; i <= registries_.size() && hints_.size() > 1; ++i) {
    registries_[i - 1]->set_on_add([this, i](ClientId id) {
      env::SharedWord& hint = HintFor(id.value);
      executor_.CompareAndSwap(&hint, LoadWord(executor_, &hint), i);
    });
  }
}

NodeClients::InPlace::InPlace(NodeClients& clients) : clients_(clients) {
  if (clients.states_.size() == 1) return;
  env::Executor& executor = clients.executor_;
  uint64_t travel = clients.travel_.Add(executor, kOneWalk);
  for (; travel % kOneWalk != 0 && !NORN_PLANTED("walk-past-move");
       travel = clients.travel_.Load(executor)) {
    executor.Park(clients.Here().env.clock().Now() + kMovePoll);
  }
}

// A fiber that unwinds is being killed, and the node may be gone already.
NodeClients::InPlace::~InPlace() {
  if (std::uncaught_exceptions() > 0 || clients_.states_.size() == 1) return;
  clients_.travel_.Add(clients_.executor_, -kOneWalk);
}

bool NodeClients::BeginMove() {
  if (travel_.Add(executor_, kOneMove) < kOneWalk) return true;
  EndMove();
  return false;
}

void NodeClients::EndMove() { travel_.Add(executor_, -kOneMove); }

void NodeClients::OnEach(const std::function<void(uint32_t executor)>& work) {
  OnEveryExecutor(executor_, states_.size(), work);
}

void NodeClients::OnEachWithClients(const std::function<void(uint32_t executor)>& work) {
  const auto has_none = [this](uint32_t i) {
    return registries_[i]->begin() == registries_[i]->end();
  };
  OnExecutors(executor_, VisitSleeping(executor_, states_.size(), has_none), work);
}

void NodeClients::OnClients(std::span<const uint64_t> ids,
                            const std::function<void(size_t at, ClientHandle&)>& work) {
  const InPlace in_place(*this);
  std::vector<std::vector<size_t>> found;  // by position in `executors`
  std::vector<size_t> missing;
  std::vector<uint32_t> executors;
  for (size_t at = 0; at < ids.size(); ++at) {
    if (at > 0 && ids[at] == ids[at - 1]) continue;
    missing.push_back(at);
    executors.push_back(static_cast<uint32_t>(LoadWord(executor_, &HintFor(ids[at])) - 1));
  }
  std::ranges::sort(executors);
  executors.erase(std::unique(executors.begin(), executors.end()), executors.end());
  const auto look = [&](uint32_t executor) {
    const auto place = std::ranges::lower_bound(executors, executor) - executors.begin();
    for (const size_t at : missing) {
      ClientHandle* const client = registries_[executor]->Find(ClientId{ids[at]});
      if (client == nullptr) continue;
      found[static_cast<size_t>(place)].push_back(at);
      work(at, *client);
    }
  };
  found.resize(executors.size());
  OnExecutors(executor_, executors, look);
  for (const std::vector<size_t>& part : found) {
    std::erase_if(missing, [&part](size_t at) { return std::ranges::binary_search(part, at); });
  }
  if (missing.empty() || executors.size() == states_.size()) return;
  executors = VisitSleeping(executor_, states_.size(), [&](uint32_t i) {
    return std::ranges::none_of(
        missing, [&](size_t at) { return registries_[i]->Find(ClientId{ids[at]}) != nullptr; });
  });
  found.resize(executors.size());
  OnExecutors(executor_, executors, look);
}

std::optional<ClientId> NodeClients::Admit(env::Stream& stream) {
  const config::Options& options = Here().options();
  const int64_t reserved = options.priority_subnets.empty() ? 0 : options.maxclients_reserved;
  const auto count = static_cast<int64_t>(admitted_.Add(executor_, 1));
  if (count <= options.maxclients - reserved) return NewId();
  if (count <= options.maxclients &&
      config::IsPeerInSubnets(stream.PeerAddress(), options.priority_subnets)) {
    return NewId();
  }
  Release();
  return std::nullopt;
}

void NodeClients::Release() { admitted_.Add(executor_, -1); }

void NodeClients::NoteHttp(std::string_view address) {
  PostCall(executor_, 0, [this, address = std::string(address)] {
    ExecutorState& state = *states_[0];
    const Instant now = state.env.clock().Now();
    const bool lately = http_logged_at_ != Instant::Past() && now - http_logged_at_ < kHttpLogPause;
    if (lately) return;
    http_logged_at_ = now;
    state.log.Warning(
        "Possible SECURITY ATTACK detected. It looks like somebody is sending POST or Host: "
        "commands to norn. This is likely due to an attacker attempting to use Cross Protocol "
        "Scripting to compromise your norn instance. Connection from {} aborted.",
        address);
  });
}

ClientInfo NodeClients::Describe(ClientHandle& client) {
  client.RefreshSizes();
  const Session& session = client.session();
  const Instant now = Here().env.clock().Now();
  ClientInfo info;
  info.user = session.user_name();
  info.queued_commands = session.transaction.queue.size();
  info.queued_bytes = session.transaction.queued_bytes;
  info.watched_keys = session.watched.size();
  info.age_s = (now - session.created).ns / 1000000000;
  info.idle_s = (now - session.last_interaction).ns / 1000000000;
  if (session.subscriptions != nullptr) {
    info.channels = session.subscriptions->channels.size();
    info.patterns = session.subscriptions->patterns.size();
    info.shard_channels = session.subscriptions->shard_channels.size();
  }
  // The queue and the watched keys may be long, so they are set aside while the session is copied.
  Session& own = client.session();
  std::vector<QueuedCommand> queue = std::exchange(own.transaction.queue, {});
  std::vector<WatchedKey> watched = std::exchange(own.watched, {});
  info.session = session;
  own.transaction.queue = std::move(queue);
  own.watched = std::move(watched);
  info.session.handle = nullptr;
  info.session.subscriptions.reset();
  if (session.tracking != nullptr) {
    info.session.tracking = std::make_shared<ClientTracking>(*session.tracking);
  }
  info.session.watched_by_hash.reset();
  return info;
}

std::vector<ClientInfo> NodeClients::List() {
  std::vector<std::vector<ClientInfo>> parts(states_.size());
  const InPlace in_place(*this);
  OnEachWithClients([&](uint32_t i) {
    for (const auto& [id, client] : *registries_[i]) {
      if (!client->session().endpoint.forwarded) parts[i].push_back(Describe(*client));
    }
  });
  std::vector<ClientInfo> all;
  for (auto& part : parts) {
    for (ClientInfo& info : part) all.push_back(std::move(info));
  }
  std::sort(all.begin(), all.end(),
            [](const ClientInfo& a, const ClientInfo& b) { return a.session.id < b.session.id; });
  return all;
}

size_t NodeClients::Kill(const std::function<bool(const ClientInfo&)>& wanted, ClientId self) {
  std::vector<size_t> killed(states_.size(), 0);
  const InPlace in_place(*this);
  OnEachWithClients([&](uint32_t i) {
    for (const auto& [id, client] : *registries_[i]) {
      if (client->session().endpoint.forwarded || !wanted(Describe(*client))) continue;
      client->Kill(/*after_reply=*/client->session().id == self);
      ++killed[i];
    }
  });
  size_t total = 0;
  for (const size_t count : killed) total += count;
  return total;
}

std::vector<ClientInfo> NodeClients::ListAmong(std::span<const uint64_t> ids) {
  std::vector<std::unique_ptr<ClientInfo>> found(ids.size());
  OnClients(ids, [&](size_t at, ClientHandle& client) {
    if (!client.session().endpoint.forwarded)
      found[at] = std::make_unique<ClientInfo>(Describe(client));
  });
  std::vector<ClientInfo> clients;
  for (const auto& info : found) {
    if (info != nullptr) clients.push_back(std::move(*info));
  }
  return clients;
}

size_t NodeClients::KillAmong(std::span<const uint64_t> ids,
                              const std::function<bool(const ClientInfo&)>& wanted, ClientId self) {
  std::vector<char> killed(ids.size(), 0);
  OnClients(ids, [&](size_t at, ClientHandle& client) {
    if (client.session().endpoint.forwarded || !wanted(Describe(client))) return;
    client.Kill(/*after_reply=*/client.session().id == self);
    killed[at] = 1;
  });
  return static_cast<size_t>(std::ranges::count(killed, 1));
}

void NodeClients::BeginMonitor(Session& session) {
  monitors_.Begin(session);
  const uint32_t home = Here().index;
  OnEach([&](uint32_t) { monitors_.Watch(home, true); });
}

bool NodeClients::Unblock(ClientId id, bool with_error) {
  bool unblocked = false;  // written by one executor at most
  OnClients({&id.value, 1}, [&](size_t, ClientHandle& client) {
    if (NORN_PLANTED("unblock-own-thread") && executor_.Current() > 0) return;
    BlockedCall* const call = client.session().blocked_call;
    if (call == nullptr) return;
    call->Unblock(with_error ? BlockedCall::End::kError : BlockedCall::End::kTimeout);
    unblocked = true;
  });
  return unblocked;
}

std::optional<uint32_t> NodeClients::Pin(ClientId id) {
  std::optional<uint32_t> found;  // written by one executor at most
  OnClients({&id.value, 1}, [&](size_t, ClientHandle& client) {
    client.session().pinned = !NORN_PLANTED("redirect-moves");
    found = static_cast<uint32_t>(executor_.Current());
  });
  return found;
}

void NodeClients::DiscardTransaction(Session& session) { AbandonTransaction(session, Here()); }

void NodeClients::EndSubscriptions(Session& session) { AbandonSubscriptions(session, Here()); }

void NodeClients::SetPause(Pause pause) {
  OnEach([&](uint32_t i) {
    states_[i]->pause = pause;
    states_[i]->waits.WakeAll("pause");
  });
}

}  // namespace norn
