#pragma once
// Applies batches of commands from the primary, appends their bytes to this node's own stream, and has them acknowledged. The offset
// advances only by whole transactions.
//
// One fiber of executor 0.

#include <forward_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/byte_buffer.h"
#include "engine/node/node.h"
#include "engine/replication/host.h"
#include "engine/replication/missed_write.h"
#include "engine/replication/primary.h"
#include "engine/replication/replica.h"
#include "engine/session/redis_source.h"
#include "net/replication/ack_sender.h"
#include "net/replication/sync_replication.h"

namespace norn::net {

class BatchApplier {
 public:
  struct Result {
    bool damaged = false;  // there are bytes between the commands
    std::optional<MissedWrite> missed = {};

    bool ok() const { return !damaged && !missed; }
  };

  // Subtracts COMMITs, which are not part of the stream, from `status.read_offset`. All arguments outlive this.
  BatchApplier(Node& node, ReplicationHost& host, PrimaryStream& stream, SyncReplication& sync,
               AckSender& acks, LinkStatus& status)
      : node_(node), host_(host), stream_(stream), sync_(sync), acks_(acks), status_(status) {}

  // Discards an unfinished transaction: the next batch begins at the stream's offset.
  void BeginStream();
  // `raw` has the bytes that `batch` was parsed from. Parks. After a failure the data is no state of the primary's: the caller must
  // leave the primary's history before it parks, or a snapshot could name that history.
  // `meanwhile` is as in ReplicationHost::Apply.
  Result Apply(std::span<const StreamCommand> batch, std::string_view raw,
               absl::FunctionRef<void()> meanwhile);
  bool in_transaction() const { return progress_.in_transaction(); }
  // Returns the bytes of the transaction that has not ended yet.
  size_t open_bytes() const { return progress_.open_bytes(); }
  // Frees the buffer if it is empty and larger than that.
  void ShrinkBuffer(size_t kept_bytes);

 private:
  // The arguments of a command that was rewritten.
  struct RewrittenArgs {
    std::vector<std::string> texts;
    std::vector<std::string_view> views;
  };

  // Applies the commands between two COMMITs.
  Result ApplySpans(std::span<const StreamCommand> part, std::string_view raw,
                    absl::FunctionRef<void()> meanwhile);
  // Applies commands that all have the writer redis_.release.
  Result ApplyPart(std::span<const StreamCommand> part, std::string_view raw,
                   absl::FunctionRef<void()> meanwhile);
  // Replaces a command of Redis by norn's form, whose arguments it adds to `kept`. If there is none, `missed` says why.
  bool RewriteRedisForm(StreamCommand* command, std::forward_list<RewrittenArgs>* kept,
                        std::optional<MissedWrite>* missed);
  // Tells whether this node can run a command with this row, which may be null; if not, `missed` says why.
  bool CanRun(const CommandSpec* spec, std::span<const std::string_view> words,
              std::optional<MissedWrite>* missed);
  Instant Now() { return node_.env().clock().Now(); }
  const config::Options& options() { return node_.state(0).options(); }

  Node& node_;
  ReplicationHost& host_;
  PrimaryStream& stream_;
  SyncReplication& sync_;
  AckSender& acks_;
  LinkStatus& status_;
  RedisSource redis_;
  NameCache names_;
  StreamProgress progress_{DbIndex{0}};
  ByteBuffer uncounted_;  // received after the stream's offset
};

}  // namespace norn::net
