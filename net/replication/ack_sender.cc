#include "net/replication/ack_sender.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/exec/indexes/index_service.h"
#include "engine/fiber/spawn.h"
#include "engine/replication/handshake.h"
#include "engine/replication/replica.h"

namespace norn::net {

void AckSender::SetConnection(PrimaryConnection* connection) {
  connection_ = connection;
  if (connection == nullptr) return;
  // The stream is counted before the link shows as up. What was noted of the stream before must not be taken for this one.
  ++streams_;
  // An acknowledgement may be sent before BeginStream, and the earlier offsets may be of another history.
  ResetOffsets();
}

void AckSender::ResetOffsets() {
  ++resets_;
  logged_offset_ = stream_.offset();
  safe_offset_ = -1;
}

void AckSender::BeginStream() {
  ResetOffsets();
  load_ = ApplyLoad(Now());
  SendAck();
  if (sync_.on()) Acknowledge();
}

void AckSender::Tick() {
  if (connection_ == nullptr) return;
  if (acknowledging_) SendAck();  // a disk that is stuck is no dead link
  Acknowledge();
}

void AckSender::ReportRebuilt() {
  if (!told_rebuilding_ || connection_ == nullptr) return;
  if (!node_.state(0).indexes->Rebuilding()) Acknowledge();
}

void AckSender::AskCommit(StreamOffset offset) {
  if (connection_ == nullptr) return;
  connection_->Send(RespCommand({"REPLCONF", "GETCOMMIT", std::to_string(offset)}));
}

void AckSender::Acknowledge() {
  // Clients wait for a synchronous replica. With no disk to wait for, it answers before it applies the next batch.
  if (sync_.on() && !acknowledging_ && !options().appendonly && !sync_.data_id().needs_log()) {
    logged_offset_ = stream_.offset();
    safe_offset_ = std::max(safe_offset_, logged_offset_);
    return SendAck();
  }
  ack_due_ = acknowledging_ = true;
  if (!std::exchange(has_fiber_, true)) SpawnFiber(node_.env().executor(), [this] { Run(); });
  due_.WakeAll();
}

void AckSender::AcknowledgeReceived(StreamOffset offset) {
  safe_offset_ = std::max(safe_offset_, offset);
  SendAck();
}

void AckSender::Run() {
  for (;;) {
    acknowledging_ = std::exchange(ack_due_, false);
    if (!acknowledging_) {
      due_.Wait(Instant::Never());
      continue;
    }
    const uint64_t resets = resets_;
    const StreamOffset offset = stream_.offset();
    node_.AwaitAnswerable();
    const bool safe = sync_.on() && sync_.data_id().AwaitSafe();
    if (connection_ == nullptr || resets_ != resets) continue;
    logged_offset_ = offset;
    if (safe) safe_offset_ = std::max(safe_offset_, offset);
    if (NORN_PLANTED("sync-ack-unsynced")) safe_offset_ = safe ? stream_.offset() : safe_offset_;
    SendAck();
    if (safe || !sync_.on()) continue;
    // The log is being rewritten after a copy, and the in-sync set waits for that.
    constexpr Duration kLogLook = Duration::Millis(50);
    node_.env().executor().Park(Now() + kLogLook);
    ack_due_ = true;
  }
}

void AckSender::SendAck() {
  CHECK(connection_ != nullptr);
  Ack ack{.applied = logged_offset_, .on_disk = host_.LogSyncedOffset()};
  ack.rebuilding = told_rebuilding_ = node_.state(0).indexes->Rebuilding();
  const bool is_outside = !expected_ && node_.state(0).single_server;
  if (!is_outside) sync_.Sign(ack, safe_offset_);
  const bool stands = expected_ ? options().cluster_replica_no_failover != config::NoFailover::kYes
                                : options().replica_priority != 0;
  ack.report = load_.IsLimited(Now()) ? ApplyReport::kLimited : ApplyReport::kKeepsUp;
  if (!stands) ack.report = ApplyReport::kNotPromotable;
  if (leaving_) ack.report = ApplyReport::kLeaving;
  connection_->Send(AckCommand(ack));
}

}  // namespace norn::net
