#include "engine/pubsub/channel_registry.h"

#include <algorithm>

#include "engine/base/byte_buffer.h"
#include "engine/base/check.h"

namespace norn {
namespace {

template <typename Map>
void AddTo(Map& map, std::string_view name, ClientHandle& client,
           std::shared_ptr<const acl::User> user) {
  auto at = map.find(name);
  if (at == map.end()) at = map.emplace(std::string(name), typename Map::mapped_type()).first;
  CHECK(at->second.insert({client.session().id.value, {&client, std::move(user)}}).second);
}

template <typename Map>
std::shared_ptr<const acl::User> RemoveFrom(Map& map, std::string_view name, uint64_t id) {
  const auto at = map.find(name);
  CHECK(at != map.end());
  auto removed = at->second.extract(id);
  CHECK(!removed.empty());
  if (at->second.empty()) map.erase(at);
  return std::move(removed.mapped().user);
}

}  // namespace

ChannelRegistry::ChannelRegistry(env::Executor& executor, uint32_t index)
    : executor_(executor), index_(index) {
  env::Task::run = [](env::Task* task) { static_cast<ChannelRegistry*>(task)->FlushAll(); };
}

void ChannelRegistry::Add(ChannelKind kind, std::string_view name, ClientHandle& client,
                          std::shared_ptr<const acl::User> user) {
  ++subscriptions_;
  if (kind != ChannelKind::kPattern) return AddTo(ChannelsOf(kind), name, client, std::move(user));
  AddTo(patterns_, name, client, std::move(user));
  const auto& [pattern, clients] = *patterns_.find(name);
  if (clients.size() == 1) pattern_index_.Add(pattern, clients);
}

std::shared_ptr<const acl::User> ChannelRegistry::Remove(ChannelKind kind, std::string_view name,
                                                         const ClientHandle& client) {
  --subscriptions_;
  const uint64_t id = const_cast<ClientHandle&>(client).session().id.value;
  if (kind != ChannelKind::kPattern) return RemoveFrom(ChannelsOf(kind), name, id);
  const auto at = patterns_.find(name);
  if (at != patterns_.end() && at->second.size() == 1) pattern_index_.Remove(name);
  return RemoveFrom(patterns_, name, id);
}

void ChannelRegistry::Forget(const ClientHandle& client) { std::erase(unflushed_, &client); }

void ChannelRegistry::Deliver(ChannelKind kind, std::string_view channel, std::string_view message,
                              Hearers hearers) {
  CHECK(kind != ChannelKind::kPattern);
  const Channels& channels = ChannelsOf(kind);
  if (const auto at = channels.find(channel); at != channels.end()) {
    Tell(at->second, {kind, {}, channel, message, hearers});
  }
  if (kind != ChannelKind::kChannel) return;
  pattern_index_.ForEachMatch(channel, [&](std::string_view pattern, const Clients& clients) {
    Tell(clients, {ChannelKind::kPattern, pattern, channel, message, hearers});
  });
}

void ChannelRegistry::Tell(const Clients& clients, const Message& message) {
  ByteBuffer encoded[2];  // RESP2, RESP3; made when a client needs it
  constexpr size_t kSharedBytesMin = 2048;
  const bool shares = message.text.size() >= kSharedBytesMin && clients.size() > 1;
  std::shared_ptr<const ByteBuffer> shared_encoded[2];
  for (const auto& [id, subscriber] : clients) {
    ClientHandle* const client = subscriber.client;
    if (!IsAmong(client->session(), message.hearers)) continue;
    const Resp resp = client->session().resp;
    ByteBuffer& bytes = encoded[resp == Resp::k3 ? 1 : 0];
    std::shared_ptr<const ByteBuffer>& shared = shared_encoded[resp == Resp::k3 ? 1 : 0];
    if (bytes.empty() && shared == nullptr) {
      ReplyWriter writer(bytes, resp);
      writer.Push(message.kind == ChannelKind::kPattern ? 4 : 3);
      writer.Bulk(message.kind == ChannelKind::kPattern        ? "pmessage"
                  : message.kind == ChannelKind::kShardChannel ? "smessage"
                                                               : "message");
      if (message.kind == ChannelKind::kPattern) writer.Bulk(message.pattern);
      writer.Bulk(message.channel);
      writer.Bulk(message.text);
      if (shares) shared = std::make_shared<ByteBuffer>(std::exchange(bytes, {}));
    }
    NotePushed(*client, shares ? client->PushShared(shared) : client->Push(bytes.view()));
  }
}

void ChannelRegistry::Send(ClientHandle& client, std::string_view bytes) {
  NotePushed(client, client.Push(bytes));
}

void ChannelRegistry::NotePushed(ClientHandle& client, bool is_first) {
  if (is_first) unflushed_.push_back(&client);
  if (unflushed_.empty() || flush_posted_) return;
  flush_posted_ = true;
  executor_.Post(index_, this);
}

void ChannelRegistry::FlushAll() {
  flush_posted_ = false;
  FlushGathered();
}

void ChannelRegistry::FlushGathered() {
  for (ClientHandle* client : std::exchange(unflushed_, {})) client->FlushPushes();
}

std::vector<std::string> ChannelRegistry::Names(ChannelKind kind) const {
  std::vector<std::string> names;
  if (kind == ChannelKind::kPattern) {
    for (const auto& [name, clients] : patterns_) names.push_back(name);
    return names;
  }
  for (const auto& [name, clients] : ChannelsOf(kind)) names.push_back(name);
  std::sort(names.begin(), names.end());
  return names;
}

const acl::User& ChannelRegistry::UserOf(ChannelKind kind, std::string_view name,
                                         const Session& session) const {
  const auto user_in = [&](const auto& map) -> const acl::User& {
    return *map.find(name)->second.at(session.id.value).user;
  };
  return kind == ChannelKind::kPattern ? user_in(patterns_) : user_in(ChannelsOf(kind));
}

std::vector<ClientHandle*> ChannelRegistry::ClientsOf(ChannelKind kind,
                                                      std::string_view name) const {
  std::vector<ClientHandle*> list;
  const auto take = [&](const Clients& clients) {
    for (const auto& [id, subscriber] : clients) list.push_back(subscriber.client);
  };
  if (kind == ChannelKind::kPattern) {
    if (const auto at = patterns_.find(name); at != patterns_.end()) take(at->second);
    return list;
  }
  const Channels& channels = ChannelsOf(kind);
  if (const auto at = channels.find(name); at != channels.end()) take(at->second);
  return list;
}

}  // namespace norn
