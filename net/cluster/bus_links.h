#pragma once
// BusLinks: the streams of the cluster bus. It accepts, connects, cuts bytes into messages, and
// sends. It does not know what a message means.
//
// After a change of secrets, each node renews its own links a few at a time, and only to peers that
// have the new secret: a lease needs most links to stay. After a change of passwords, a link that has
// logged in stays, and takes the key that another login of its node has proven.
//
// Lives on the bus's executor, and all calls come from there (bus_proxy.h). One fiber reads each
// link; it holds no buffer while nothing arrives.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "engine/cluster/bus/norn_words.h"
#include "engine/cluster/member/member_facts.h"
#include "engine/env/env.h"
#include "net/cluster/bus_door.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {

// Receives the events of the links. Only AwaitRoom parks.
class BusEvents {
 public:
  // A link that has passed its login.
  struct Opened {
    cluster::LinkId link;
    cluster::LinkFacts facts;
    cluster::NodeId proven;  // empty, like `secret`, if the peer has not logged in
    std::string secret;
    cluster::NodeId dialled = {};  // these two: the arguments of Connect, or empty and 0
    uint64_t attempt = 0;
    // BusProxy's notes on a link without a login.
    bool is_meeting = false;  // it was dialled to a node that was no member
    std::optional<ClaimedSender> claimed = {};
  };

  virtual ~BusEvents() = default;
  virtual void OnOpened(Opened opened) = 0;
  // The node of a link that has logged in has now proven the key `secret` too.
  virtual void OnRenewed(cluster::LinkId link, std::string secret) = 0;
  // `refused`: by the host, or by a firewall on the way.
  virtual void OnAttemptFailed(const cluster::NodeId& node, uint64_t attempt, bool refused) = 0;
  // The link passes no more messages, and its socket stays open until Close: a voter that reads its
  // end relies on the member knowing of it (L3 of lease.h). `is_orderly`: the peer has closed it.
  // Not called for a link that was closed by Close or CloseAll.
  virtual void OnEnded(cluster::LinkId link, bool is_orderly) = 0;
  // `messages`: any number of whole messages. `has_more`: a part of the next one has arrived too.
  virtual void OnRead(cluster::LinkId link, std::string messages, bool has_more) = 0;
  virtual void OnLoginRefused(std::string address, std::string why) = 0;
  virtual void OnOverLimit() = 0;
  virtual void OnLog(env::LogLevel level, std::string line) = 0;
  // Parks while too many events wait to be handled.
  virtual void AwaitRoom() = 0;
};

class BusLinks {
 public:
  // A PUBLISH may carry what a client may send.
  static constexpr size_t kMessageBytesMax = size_t{1} << 30;

  struct Dial {
    cluster::NodeId node;
    bool is_member = false;  // `node` is the id that must answer, and no provisional name
    std::string address;
    Duration patience;
    uint64_t attempt = 0;  // not 0
  };
  struct SendBuffer {
    size_t capacity_bytes = 0;
    size_t pending_bytes = 0;
  };

  // All arguments outlive this.
  BusLinks(env::Env& env, TlsEndpoint& tls, BusEvents& events);
  ~BusLinks();
  BusLinks(const BusLinks&) = delete;
  BusLinks& operator=(const BusLinks&) = delete;

  // Connections wait in the backlog until StartAccepting. Errors: those of env::Network::Listen.
  absl::Status Listen(const std::string& address, int backlog);
  void StartAccepting();
  // Closes the listeners that StartAccepting has not seen.
  void CancelListening() { listeners_.clear(); }
  // Closes the listeners and all links.
  void CloseAll();
  // Breaks all links, so that new ones take their place.
  void DropAll();
  // The same for one link, if it still exists.
  void Drop(cluster::LinkId link);

  const BusSettings& settings() const { return settings_; }
  // Also breaks the links that the secrets no longer admit, and renews those with an older secret.
  void SetSettings(BusSettings settings);

  void Connect(Dial dial);
  // Queues the bytes until the executor's other tasks have run, so that many messages leave in one
  // write. A link with more than `pending_max` bytes unsent then (0: no limit) is closed.
  void Send(cluster::LinkId link, std::string_view bytes, size_t pending_max);
  void Flush();
  // Sends the sign on every link to a norn node.
  void ShowLife(const cluster::SignOfLife& sign);
  void Close(cluster::LinkId link);

  std::map<cluster::LinkId, SendBuffer> SendBuffers() const;
  size_t BufferBytes() const;

 private:
  struct Link;

  void AcceptLoop(env::Listener& listener);
  void Serve(Link& link, const cluster::NodeId& dialled, uint64_t attempt);
  // These four return false if the link is to end.
  bool ReadSome(Link& link);
  bool TakeLoginFrame(Link& link);
  bool PassMessagesOn(Link& link);
  bool NoteLevel(Link& link, std::string_view bytes);
  void Write(Link& link);
  void End(Link& link, bool is_orderly = false);
  // `hurries`: the first trials begin at once.
  void RenewInTime(bool hurries);
  bool NeedsRenewal(const Link& link) const;
  bool Renew(cluster::LinkId id);
  void NoteProvenKey(const cluster::NodeId& node, const std::string& secret);
  cluster::LinkId NextId() { return {++last_id_}; }

  env::Env& env_;
  BusEvents& events_;
  BusSettings settings_;
  BusDoor door_;
  uint64_t last_id_ = 0;
  std::map<cluster::LinkId, Link*> links_;
  std::vector<std::unique_ptr<env::Listener>> listeners_;
  std::set<std::string> old_nodes_logged_;
  std::vector<char> scratch_;
  std::vector<cluster::LinkId> unflushed_;
  size_t pending_max_ = 0;  // of the last Send
  bool renewing_ = false;   // a fiber renews links
};

}  // namespace norn::net
