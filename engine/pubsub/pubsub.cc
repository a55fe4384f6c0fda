#include "engine/pubsub/pubsub.h"

#include <fmt/format.h>

#include "engine/base/check.h"
#include "engine/fiber/spawn.h"

namespace norn {

// A message on its way to the clients of another executor.
struct PubSub::Delivery : env::Task {
  ChannelRegistry* registry;
  ChannelKind kind;
  std::string channel;
  std::string message;
  Hearers hearers;

  static void Arrive(env::Task* task) {
    const std::unique_ptr<Delivery> delivery(static_cast<Delivery*>(task));
    delivery->registry->Deliver(delivery->kind, delivery->channel, delivery->message,
                                delivery->hearers);
  }
  static void Drop(env::Task* task) { delete static_cast<Delivery*>(task); }
};

PubSub::PubSub(env::Executor& executor, env::Clock& clock, const KeyMap& key_map)
    : executor_(executor), key_map_(key_map), feeds_(executor, clock, registries_) {
  const auto executors = static_cast<uint32_t>(executor.Count());
  for (uint32_t i = 0; i < executors; ++i) {
    registries_.push_back(std::make_unique<ChannelRegistry>(executor, i));
  }
  for (uint32_t i = 0; i < key_map.shard_count; ++i) {
    directories_.push_back(std::make_unique<ChannelDirectory>());
  }
  interested_.resize(executors);
}

PubSub::~PubSub() = default;

// ---- subscriptions ----

ChannelDirectory& PubSub::DirectoryOf(ChannelKind kind, std::string_view name) {
  return StandsInEveryShard(kind, name) ? shared_directory_ : *directories_[ShardOf(name)];
}

bool PubSub::Subscribe(ChannelKind kind, std::string_view name, Session& session) {
  CHECK(session.handle != nullptr);
  if (session.subscriptions == nullptr) session.subscriptions = std::make_shared<Subscriptions>();
  if (!NamesOf(*session.subscriptions, kind).emplace(name).second) return false;
  const auto here = static_cast<uint32_t>(executor_.Current());
  registries_[here]->Add(kind, name, *session.handle, session.user);
  wants_.CountSubscription(session, kind, name, 1);
  if (registries_[here]->subscriptions() == 1) TellInterest(true);
  DirectoryOf(kind, name).Add(kind, name, here);
  session.subscriptions->bytes += SubscriptionBytes(kind, name);
  return true;
}

bool PubSub::Unsubscribe(ChannelKind kind, std::string_view name, Session& session) {
  if (session.subscriptions == nullptr) return false;
  Subscriptions::Names& names = NamesOf(*session.subscriptions, kind);
  const auto at = names.find(name);
  if (at == names.end()) return false;
  const auto removed = names.extract(at);  // `name` may be a view of it
  const auto here = static_cast<uint32_t>(executor_.Current());
  session.subscriptions->bytes -= SubscriptionBytes(kind, name);
  registries_[here]->Remove(kind, name, *session.handle);
  wants_.CountSubscription(session, kind, name, -1);
  if (registries_[here]->subscriptions() == 0) TellInterest(false);
  DirectoryOf(kind, name).Remove(kind, name, here);
  return true;
}

PubSub::NameList PubSub::EndSubscriptions(Session& session) {
  NameList ended;
  if (session.subscriptions == nullptr) return ended;
  for (const ChannelKind kind :
       {ChannelKind::kChannel, ChannelKind::kPattern, ChannelKind::kShardChannel}) {
    for (const std::string& name : NamesOf(*session.subscriptions, kind)) {
      Here().Remove(kind, name, *session.handle);
      wants_.CountSubscription(session, kind, name, -1);
      ended.emplace_back(kind, name);
    }
  }
  session.subscriptions.reset();
  if (session.client_class == ClientClass::kPubSub) session.client_class = ClientClass::kNormal;
  if (!ended.empty() && Here().subscriptions() == 0) TellInterest(false);
  return ended;
}

void PubSub::EndShardChannel(const std::string& name, NameList* ended) {
  for (ClientHandle* client : Here().ClientsOf(ChannelKind::kShardChannel, name)) {
    Session& session = client->session();
    if (IsEndpointClient(session)) continue;
    Here().Remove(ChannelKind::kShardChannel, name, *client);
    session.subscriptions->shard_channels.erase(name);
    session.subscriptions->bytes -= SubscriptionBytes(ChannelKind::kShardChannel, name);
    ended->emplace_back(ChannelKind::kShardChannel, name);
    ByteBuffer told;
    ReplyWriter writer(told, session.resp);
    writer.Push(3);
    writer.Bulk("sunsubscribe");
    writer.Bulk(name);
    writer.Integer(static_cast<int64_t>(session.subscriptions->shard_channels.size()));
    Here().Send(*client, told.view());
    const bool last = session.subscriptions->total() == 0;
    if (last && session.client_class == ClientClass::kPubSub) {
      session.client_class = ClientClass::kNormal;
    }
  }
  if (!ended->empty() && Here().subscriptions() == 0) TellInterest(false);
}

void PubSub::Forget(const NameList& names) {
  const auto here = static_cast<uint32_t>(executor_.Current());
  for (const auto& [kind, name] : names) DirectoryOf(kind, name).Remove(kind, name, here);
}

std::vector<PubSub::MovedSubscription> PubSub::Depart(Session& session) {
  std::vector<MovedSubscription> moved;
  if (session.subscriptions == nullptr) return moved;
  const auto here = static_cast<uint32_t>(executor_.Current());
  for (const ChannelKind kind :
       {ChannelKind::kChannel, ChannelKind::kPattern, ChannelKind::kShardChannel}) {
    for (const std::string& name : NamesOf(*session.subscriptions, kind)) {
      moved.push_back({kind, name, Here().Remove(kind, name, *session.handle)});
      DirectoryOf(kind, name).Remove(kind, name, here);
    }
  }
  if (!moved.empty() && Here().subscriptions() == 0) TellInterest(false);
  return moved;
}

void PubSub::Arrive(Session& session, std::vector<MovedSubscription> subscriptions) {
  const auto here = static_cast<uint32_t>(executor_.Current());
  if (!subscriptions.empty() && Here().subscriptions() == 0) TellInterest(true);
  for (auto& [kind, name, user] : subscriptions) {
    Here().Add(kind, name, *session.handle, std::move(user));
    DirectoryOf(kind, name).Add(kind, name, here);
  }
}

void PubSub::TellInterest(bool any) {
  const size_t from = executor_.Current();
  if (from == 0) {
    interested_[0] = any ? 1 : 0;
    return;
  }
  PostCall(executor_, 0, [this, from, any] { interested_[from] = any ? 1 : 0; });
}

// ---- messages ----

uint64_t PubSub::Publish(bool sharded, std::string_view channel, std::string_view message) {
  const ChannelKind kind = sharded ? ChannelKind::kShardChannel : ChannelKind::kChannel;
  const uint64_t here = PublishIn(ShardOf(channel), {kind, channel, message});
  return sharded ? here + feeds_.TellShardMessage(channel, message) : here;
}

uint64_t PubSub::Audience(bool sharded, std::string_view channel) {
  const ChannelKind kind = sharded ? ChannelKind::kShardChannel : ChannelKind::kChannel;
  const uint64_t here = AudienceIn(ShardOf(channel), kind, channel).receivers;
  return sharded ? here + feeds_.Subscribers(kind, channel) : here;
}

ChannelAudience PubSub::AudienceIn(uint32_t shard, ChannelKind kind,
                                   std::string_view channel) const {
  ChannelAudience audience;
  directories_[shard]->AddAudience(kind, channel, &audience);
  if (kind == ChannelKind::kChannel) shared_directory_.AddAudience(kind, channel, &audience);
  return audience;
}

uint64_t PubSub::PublishIn(uint32_t shard, const Message& message) {
  const ChannelAudience audience = AudienceIn(shard, message.kind, message.channel);
  for (const uint32_t executor : audience.executors) DeliverAt(executor, message);
  constexpr size_t kFramingBytes = 32;
  Here().CountPublished(audience.receivers *
                        (message.channel.size() + message.text.size() + kFramingBytes));
  return audience.receivers;
}

void PubSub::DeliverAt(uint32_t executor, const Message& message) {
  if (executor == executor_.Current()) {
    return registries_[executor]->Deliver(message.kind, message.channel, message.text,
                                          message.hearers);
  }
  auto delivery = std::make_unique<Delivery>();
  delivery->run = Delivery::Arrive;
  delivery->drop = Delivery::Drop;
  delivery->registry = registries_[executor].get();
  delivery->kind = message.kind;
  delivery->channel = message.channel;
  delivery->message = message.text;
  delivery->hearers = message.hearers;
  executor_.Post(executor, delivery.release());
}

// Not by the directories: their shards would each pass it on in their own time, and the order of its sender would be lost.
void PubSub::DeliverEverywhere(const Message& message) {
  if (held_) {
    held_->push_back(
        {message.kind, std::string(message.channel), std::string(message.text), message.hearers});
    return;
  }
  for (uint32_t i = 0; i < interested_.size(); ++i) {
    if (interested_[i]) DeliverAt(i, message);
  }
}

void PubSub::HoldRemoteMessages() {
  CHECK(!held_);
  held_.emplace();
}

void PubSub::ReleaseRemoteMessages() {
  CHECK(held_);
  const std::vector<HeldMessage> held = *std::exchange(held_, std::nullopt);
  for (const auto& [kind, channel, text, hearers] : held)
    DeliverEverywhere({kind, channel, text, hearers});
}

void PubSub::DeliverFromBus(ChannelKind kind, std::string_view channel, std::string_view message,
                            Hearers hearers) {
  DeliverEverywhere({kind, channel, message, hearers});
}

void PubSub::DeliverFromFeed(ChannelKind kind, std::string_view channel, std::string_view message) {
  DeliverEverywhere({kind, channel, message, Hearers::kOfEndpoint});
}

void PubSub::TellEvents(uint32_t shard, const std::vector<KeyEvent>& events, uint32_t wanted) {
  for (const KeyEvent& event : events) {
    const auto tell = [&](std::string_view prefix, std::string_view name, std::string_view text) {
      const std::string channel = fmt::format("{}{}__:{}", prefix, event.db.value, name);
      const Hearers hearers = event.is_echo ? Hearers::kOfNormalPort : Hearers::kAll;
      PublishIn(shard, {ChannelKind::kChannel, channel, text, hearers});
      if (!event.is_echo) feeds_.TellEvent(channel, text);  // F1 of feeds.h
    };
    if ((wanted & config::kNotifyKeyspace) != 0) tell(kKeyspacePrefix, event.key, event.name);
    if ((wanted & config::kNotifyKeyevent) != 0) tell(kKeyeventPrefix, event.name, event.key);
  }
}

// ---- questions ----

uint64_t PubSub::Subscribers(ChannelKind kind, std::string_view name) {
  return DirectoryOf(kind, name).Subscribers(kind, name);
}

std::vector<std::string> PubSub::Names(ChannelKind kind) {
  std::vector<std::string> all = shared_directory_.Names(kind);
  if (kind == ChannelKind::kPattern) return all;
  for (const auto& directory : directories_) {
    for (std::string& name : directory->Names(kind)) all.push_back(std::move(name));
  }
  return all;
}

size_t PubSub::Count(ChannelKind kind) {
  if (kind == ChannelKind::kPattern) return shared_directory_.Count(kind);
  size_t count = 0;
  for (uint32_t shard = 0; shard < directories_.size(); ++shard) count += CountAt(shard, kind);
  return count;
}

// What all shards share is counted in the first.
size_t PubSub::CountAt(uint32_t shard, ChannelKind kind) const {
  return directories_[shard]->Count(kind) + (shard == 0 ? shared_directory_.Count(kind) : 0);
}

}  // namespace norn
