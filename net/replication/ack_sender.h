#pragma once
// Tells the primary how much of the stream this replica has. An offset is acknowledged only when the replica's own log has it too, so
// that what WAIT counts survives a killed process.
//
// Executor 0. A fiber of its own waits for the log.

#include <cstdint>
#include <optional>

#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "engine/replication/host.h"
#include "engine/replication/primary.h"
#include "engine/replication/throttle.h"
#include "net/peer/login.h"
#include "net/replication/primary_connection.h"
#include "net/replication/sync_replication.h"

namespace norn::net {

class AckSender {
 public:
  // `expected` is set while the primary is a member of this node's cluster. All arguments outlive this.
  AckSender(Node& node, ReplicationHost& host, const PrimaryStream& stream, SyncReplication& sync,
            const std::optional<ExpectedNode>& expected)
      : node_(node), host_(host), stream_(stream), sync_(sync), expected_(expected) {}

  // Names the connection that carries a new stream, and counts that stream; null: none does. It gets no offset of an earlier stream.
  void SetConnection(PrimaryConnection* connection);
  // Acknowledges the offset at which the stream begins. Requires a connection.
  void BeginStream();
  // Acknowledges the present offset as soon as the log has it. Requires a connection.
  void Acknowledge();

  // Acknowledges that offset for the in-sync set alone, although it is not applied (read_ahead.h). Requires a connection.
  void AcknowledgeReceived(StreamOffset offset);

  // These do nothing without a connection. See ReplicaLink.
  void Tick();
  void ReportRebuilt();
  void AskCommit(StreamOffset offset);

  // The caller measures, and each acknowledgement reports, whether this replica keeps up.
  ApplyLoad& load() { return load_; }
  void set_leaving(bool leaving) { leaving_ = leaving; }
  bool has_connection() const { return connection_ != nullptr; }
  uint64_t streams() const { return streams_; }
  StreamOffset safe_offset() const { return safe_offset_; }

 private:
  // Also discards the offset that waits for the log.
  void ResetOffsets();
  void Run();
  void SendAck();
  Instant Now() { return node_.env().clock().Now(); }
  const config::Options& options() { return node_.state(0).options(); }

  Node& node_;
  ReplicationHost& host_;
  const PrimaryStream& stream_;
  SyncReplication& sync_;
  const std::optional<ExpectedNode>& expected_;
  PrimaryConnection* connection_ = nullptr;
  ApplyLoad load_{Instant()};
  uint64_t streams_ = 0;  // begun
  uint64_t resets_ = 0;   // calls of ResetOffsets
  StreamOffset logged_offset_ = 0;
  StreamOffset safe_offset_ = -1;  // for the in-sync set (D1 of data_id.h)
  bool ack_due_ = false;
  bool leaving_ = false;          // ApplyReport::kLeaving
  bool told_rebuilding_ = false;  // in the last acknowledgement
  bool acknowledging_ = false;    // the fiber waits for the log
  bool has_fiber_ = false;
  WaitQueue due_{node_.env().executor()};
};

}  // namespace norn::net
