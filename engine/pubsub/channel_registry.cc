#include "engine/pubsub/channel_registry.h"

#include <algorithm>

#include "engine/base/byte_buffer.h"
#include "engine/base/check.h"

namespace norn {

ChannelRegistry::ChannelRegistry(env::Executor& executor, uint32_t index)
    : executor_(executor), index_(index) {
  env::Task::run = [](env::Task* task) { static_cast<ChannelRegistry*>(task)->FlushAll(); };
}

void ChannelRegistry::Add(ChannelKind kind, std::string_view name, ClientHandle& client,
                          std::shared_ptr<const acl::User> user) {
  ++subscriptions_;
  const auto [at, is_new] = ChannelsOf(kind).try_emplace(name);
  CHECK(at->second.insert({client.session().id.value, {&client, std::move(user)}}).second);
  if (is_new && kind == ChannelKind::kPattern) pattern_index_.Add(at->first, at->second);
}

std::shared_ptr<const acl::User> ChannelRegistry::Remove(ChannelKind kind, std::string_view name,
                                                         const ClientHandle& client) {
  --subscriptions_;
  const auto at = ChannelsOf(kind).find(name);
  CHECK(at != ChannelsOf(kind).end());
  auto removed = at->second.extract(const_cast<ClientHandle&>(client).session().id.value);
  CHECK(!removed.empty());
  if (at->second.empty()) {
    if (kind == ChannelKind::kPattern) pattern_index_.Remove(name);
    ChannelsOf(kind).erase(at);
  }
  return std::move(removed.mapped().user);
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
  for (const auto& [name, clients] : ChannelsOf(kind)) names.push_back(name);
  std::sort(names.begin(), names.end());
  return names;
}

const acl::User& ChannelRegistry::UserOf(ChannelKind kind, std::string_view name,
                                         const Session& session) const {
  return *ChannelsOf(kind).find(name)->second.at(session.id.value).user;
}

std::vector<ClientHandle*> ChannelRegistry::ClientsOf(ChannelKind kind,
                                                      std::string_view name) const {
  std::vector<ClientHandle*> list;
  const Channels& channels = ChannelsOf(kind);
  if (const auto at = channels.find(name); at != channels.end()) {
    for (const auto& [id, subscriber] : at->second) list.push_back(subscriber.client);
  }
  return list;
}

}  // namespace norn
