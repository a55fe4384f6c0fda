#pragma once
// Which clients of one executor listen to what, and the sending of messages to them. A message is encoded once for each
// protocol; what a client is sent while the executor is at work leaves in one write.
//
// Belongs to its executor. Never parks.

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/node_hash_map.h"
#include "engine/env/executor.h"
#include "engine/pubsub/channel_kind.h"
#include "engine/pubsub/prefix_index.h"
#include "engine/session/client_registry.h"

namespace norn {

class ChannelRegistry : private env::Task {
 public:
  // `index`: which executor of the node it belongs to.
  ChannelRegistry(env::Executor& executor, uint32_t index);
  ChannelRegistry(const ChannelRegistry&) = delete;
  ChannelRegistry& operator=(const ChannelRegistry&) = delete;

  // Requires: the client does not listen to it.
  void Add(ChannelKind kind, std::string_view name, ClientHandle& client,
           std::shared_ptr<const acl::User> user);
  // Requires: it does. Returns the user that Add was given.
  std::shared_ptr<const acl::User> Remove(ChannelKind kind, std::string_view name,
                                          const ClientHandle& client);
  // The client is about to go and listens to nothing any more.
  void Forget(const ClientHandle& client);

  // A message for those who listen to `channel`, and (of kChannel) to patterns that match it.
  void Deliver(ChannelKind kind, std::string_view channel, std::string_view message,
               Hearers hearers);
  // Sends bytes that are meant for this client alone.
  void Send(ClientHandle& client, std::string_view bytes);
  // Sends what clients have gathered, before the end of the round.
  void FlushGathered();

  // The messages that this executor has published, each counted for all its receivers.
  uint64_t published_bytes() const { return published_bytes_; }
  void CountPublished(uint64_t bytes) { published_bytes_ += bytes; }

  // All subscriptions of all clients.
  uint64_t subscriptions() const { return subscriptions_; }
  // The names of one kind, in order.
  std::vector<std::string> Names(ChannelKind kind) const;
  // Whose right a subscription is: its client may have logged in as another user since. Requires: it is there.
  const acl::User& UserOf(ChannelKind kind, std::string_view name, const Session& session) const;
  // Those who listen to one, by id.
  std::vector<ClientHandle*> ClientsOf(ChannelKind kind, std::string_view name) const;

 private:
  struct Subscriber {
    ClientHandle* client;
    std::shared_ptr<const acl::User> user;  // who had the right to it when it began
  };
  using Clients = std::map<uint64_t, Subscriber>;  // by id: the order in which they are told
  using Channels = absl::node_hash_map<std::string, Clients, NameHash, std::equal_to<>>;

  struct Message {
    ChannelKind kind;
    std::string_view pattern;
    std::string_view channel;
    std::string_view text;
    Hearers hearers;
  };

  Channels& ChannelsOf(ChannelKind kind) { return channels_[static_cast<size_t>(kind)]; }
  const Channels& ChannelsOf(ChannelKind kind) const {
    return channels_[static_cast<size_t>(kind)];
  }
  void Tell(const Clients& clients, const Message& message);
  // `is_first`: what ClientHandle::Push has returned.
  void NotePushed(ClientHandle& client, bool is_first);
  void FlushAll();

  env::Executor& executor_;
  const uint32_t index_;
  std::array<Channels, kChannelKinds> channels_;
  PatternIndex<Clients> pattern_index_;
  uint64_t subscriptions_ = 0;
  std::vector<ClientHandle*> unflushed_;
  uint64_t published_bytes_ = 0;
  bool flush_posted_ = false;
};

}  // namespace norn
