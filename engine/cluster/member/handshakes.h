#pragma once
// Nodes that are being met: each by a provisional name, until it answers on the link that this node made (M3 of member.h).
//
// A handshake has two ends, and each gives up on its own: a member that never shows that it took this node in is met again, or
// it would stay ignorant of this node, and all that others hear from it. Valkey 8.1: likewise, and whenever no link of it is up.
//
// The first member that a node meets introduces it to the others, unless it crashes. So the node meets them itself, until one of them has
// connected to it. After that it never does, or a forgotten node would return.
//
// Pure; executor 0.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/bus/bus_message.h"
#include "engine/cluster/member/link.h"
#include "engine/cluster/member/member_context.h"
#include "engine/cluster/member/member_facts.h"

namespace norn::cluster {

// Of a node that is being met, by a name that is not its own yet.
struct Handshake {
  std::string ip = {};
  uint16_t port = 0;
  uint16_t bus_port = 0;
  bool owes_meet = false;
  bool connecting = false;
  std::optional<LinkId> link = {};
  Instant began = {};
  Instant retry_at = {};
  NodeId sought = {};  // not empty: it only asks whether this member is at that address now
};

class Handshakes {
 public:
  Handshakes(MemberContext& context, LinkTable<Link>& links) : context_(context), links_(links) {}

  // By provisional name.
  const std::map<NodeId, Handshake>& all() const { return handshakes_; }
  bool IsWith(const std::string& ip, uint16_t bus_port, const NodeId& sought = {}) const;
  // Null: no handshake has that name.
  Handshake* Find(const NodeId& provisional);

  void Begin(const NodeEndpoint& endpoint, bool owes_meet, Instant now, const NodeId& sought = {});
  void Step(Instant now);
  // Its link could not be made, or broke.
  void RetryLater(Handshake& handshake, Instant now);
  // Requires: there is one of that name.
  Handshake End(const NodeId& provisional);
  void Clear() {
    handshakes_.clear();
    only_contact_ = {};
  }

  // ---- those that ended well ----
  void OnMember(const NodeId& id, Instant now);
  // For a while it is told of everybody, and everybody of it.
  bool IsNewcomer(const NodeId& id) const { return newcomers_.contains(id); }
  const std::map<NodeId, Instant>& newcomers() const { return newcomers_; }
  void ForgetOldNewcomers(Instant now);
  // Who may have given the handshake up: they are to be met again now.
  std::vector<NodeId> Doubtful(Instant now);
  // It spoke on a link; in the short form: nobody speaks to strangers like that.
  void OnWord(const Link& link, const BusMessage& message, Instant now);
  void OnShortWord(const NodeId& from);

 private:
  friend struct StateFields;
  Duration Patience() const;

  MemberContext& context_;
  LinkTable<Link>& links_;
  std::map<NodeId, Handshake> handshakes_;
  std::map<NodeId, Instant> meet_again_;  // and when to ask
  std::map<NodeId, Instant> newcomers_;
  NodeId only_contact_;  // empty once another node has connected
  Instant meet_others_at_;
};

}  // namespace norn::cluster
