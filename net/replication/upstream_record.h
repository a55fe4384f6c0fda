#pragma once
// UpstreamRecord: what a node stores about the server outside its cluster that it replicates. nodes.conf.upstream has it in two lines,
// of which 0.7.0 reads the first:
//
//   <host> <port>
//   1 <at_endpoint><forced><hands_over> <own_id or -> <source>
//
// Plain data.

#include <optional>
#include <string>
#include <string_view>

#include "engine/config/options.h"
#include "engine/replication/term_history.h"

namespace norn::net {

// Reads "host port", or nothing for no server. Returns nullopt for any other text.
std::optional<config::ReplicaOf> ParseUpstream(std::string_view text);
std::string TextOfUpstream(const config::ReplicaOf& server);

struct UpstreamRecord {
  // Reads the file's lines, or a reply to REPLCONF UPSTREAM, which has a blank between them. nullopt: the text is malformed.
  static std::optional<UpstreamRecord> Parse(std::string_view text);
  // Returns the second line, without its end; empty if it would say nothing.
  std::string StandbyText() const;
  std::string FileText() const;

  // Applies REPLICAOF. Another address keeps `source`, since it may lead to the same shard.
  void Retarget(const config::ReplicaOf& to, bool force);
  // Returns why a standby with keys must not take a full sync from a shard with the history `theirs`, whose stream ends at
  // `their_end`; empty if it may. `last_write` is where the standby's last write ends, or 0 if its files do not tell.
  std::string_view WhyNoFullSync(StreamOffset last_write, const TermHistory& theirs,
                                 StreamOffset their_end) const;

  bool operator==(const UpstreamRecord&) const = default;

  config::ReplicaOf server = {};  // an empty host: none, and all other fields have their defaults
  bool at_endpoint = false;       // an endpoint has answered there, so this node is a standby
  bool forced = false;            // the next sync may replace the data, which is set aside
  // This shard was the source, and has not yet resumed from a target that takes writes (net/cluster/switchover.h).
  bool hands_over = false;
  std::string own_id = {};  // of a server without a cluster; a shard goes by its shard id
  TermHistory source = {};  // as of the last sync; without entries if there was none
};

}  // namespace norn::net
