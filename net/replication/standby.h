#pragma once
// Standby: what a node decides when it replicates a server outside its cluster, which may be another shard's endpoint. The ReplicaLink
// carries the data. standby.md has the protocol.
//
//   G1  Without FORCE, a standby with keys takes a full sync only from the shard that it has followed, and only if that shard has not
//       lost writes beyond the tail of an ordinary failover. This is checked in the handshake, and again before the data is replaced.
//   G2  The source's history is stored before any data of that sync is taken.
//   G3  With FORCE, the data is set aside before a full sync replaces it.
//   G4  A shard that hands over takes no data from a target that does not write yet.
//
// Executor 0. A function parks unless its comment says otherwise.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/node/node.h"
#include "engine/persist/rdb_loader.h"
#include "engine/replication/handshake.h"
#include "engine/replication/lag_meter.h"
#include "engine/replication/primary.h"
#include "net/replication/last_copy_guard.h"
#include "net/replication/terms_probe.h"
#include "net/replication/upstream_store.h"

namespace norn::net {

class ReplicaLink;

class Standby {
 public:
  // All outlive this.
  Standby(Node& node, TlsEndpoint& tls, const PrimaryStream& stream, ReplicaLink& link,
          LastCopyGuard& last_copy, UpstreamStore& store)
      : node_(node),
        tls_(tls),
        stream_(stream),
        link_(link),
        last_copy_(last_copy),
        store_(store) {}

  // Tells whether the link leads to an endpoint. Never parks.
  bool is_active() const;
  // Tells whether this node has keys, be they only in its files.
  bool HasKeys();

  // ---- for Replication ----
  // The link has stopped, and the node is about to follow `primary`, or none if its host is empty.
  void OnNewPrimary(const config::ReplicaOf& primary);
  // Call it before the stream takes another replication id. Never parks.
  void BeforeHistoryChanges();
  // Until the next primary, the link asks a target that still follows to take over. Never parks.
  void RequestTakeover() { requests_takeover_ = true; }
  // Returns the error line for REPLICAOF NO ONE without FORCE; empty if this node is no standby. Never parks.
  std::string PromotionRefusal();
  // Never parks.
  std::string InfoLines();

  // ---- for the link to a server outside the cluster, in this order ----
  // The server is an endpoint. Returns false if that could not be stored.
  bool OnEndpoint();
  struct Source {
    bool is_endpoint = false;
    std::optional<ToldTerms> terms = {};  // set for an endpoint
    Instant asked_at = {};                // for those
  };
  // Returns what to ask that server for; nullopt: nothing, and the log says why.
  std::optional<PsyncMode> Plan(Source source);
  // The source has answered PsyncMode::kResumeOnly with kCannotResume. Never parks.
  void OnCannotResume();
  // The source lets this node resume under `id`. Returns false if the link must begin anew.
  bool OnResumed(std::string_view id);
  // Tells whether BeforeSwap has anything to decide. Never parks.
  bool GuardsData() const { return source_.is_endpoint || store_.record().forced; }
  // NodeReplication::TermHooks::before_swap.
  absl::Status BeforeSwap(const persist::RdbInfo& copy);
  // The link applies the stream from now on.
  void OnStreamBegan();

 private:
  config::ReplicaOf LinkAddress() const;
  // G1. Returns why no full sync may be taken; empty if it may.
  std::string_view WhyNoFullSync(const TermHistory& theirs, StreamOffset their_end);
  // Logs `why` if it is new.
  void Block(std::string_view why);
  // G2. Also ends FORCE and a switchover.
  absl::Status StoreSource(const TermHistory& history);
  [[noreturn]] void RunProbe();
  void Probe(TermsProbe& probe);
  void Sample(Instant asked_at, StreamOffset end);
  Instant Now() const { return node_.env().clock().Now(); }
  env::Logger& log() const { return node_.state(0).log; }

  Node& node_;
  TlsEndpoint& tls_;
  const PrimaryStream& stream_;
  ReplicaLink& link_;
  LastCopyGuard& last_copy_;
  UpstreamStore& store_;
  Source source_;                  // in the last handshake
  std::string_view refused_sync_;  // WhyNoFullSync in that handshake
  std::string_view blocked_by_;    // empty: the standby is not blocked
  bool requests_takeover_ = false;
  bool logged_unfinished_ = false;
  bool probes_ = false;  // RunProbe has begun
  LagMeter meter_;
  Instant sampled_at_ = Instant::Past();
  StreamOffset sampled_end_ = 0;
  int silent_probes_ = 0;  // in a row that found the source ahead, with nothing received in between
  uint64_t probed_bytes_ = 0;  // ReplicaLink::received_bytes at the last probe
};

}  // namespace norn::net
