#pragma once
// Reads on while a synchronous replica cannot apply its stream, for example because a long read holds a partition, and acknowledges what
// has arrived. The primary's writes then do not wait for that read. PostgreSQL also acknowledges before it replays.
//
//   A1  Only Ack::safe advances. WAIT and WAITAOF count what is applied.
//   A2  Until the log has such writes, the data id does not outlive the process (D8 of data_id.h).
//   A3  The link applies them before it ends. If it cannot, the node takes a new data id.
//
// Executor 0. The calls come from the fiber that applies the stream; another one reads.

#include <cstddef>
#include <cstdint>

#include "engine/base/byte_buffer.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "engine/replication/primary.h"
#include "engine/replication/replica.h"
#include "net/replication/ack_sender.h"
#include "net/replication/link_reader.h"
#include "net/replication/sync_replication.h"

namespace norn::net {

// Returns how much of the stream a replica may hold before it applies it.
size_t StreamBufferBytesMax(const ExecutorState& state);

class ReadAhead {
 public:
  // All arguments outlive this.
  ReadAhead(Node& node, const PrimaryStream& stream, SyncReplication& sync, AckSender& acks,
            LinkStatus& status)
      : node_(node), stream_(stream), sync_(sync), acks_(acks), status_(status) {}

  // Around the work on a batch. Requires that the reader's input begins at the stream's offset, and stays as it is in between.
  void BeginBatch(LinkReader& reader);
  void EndBatch() { is_applying_ = false; }
  // Appends what was read to `input`. False: there is nothing, and the caller may read again. Parks.
  bool HandOver(ByteBuffer& input);
  // Something is acknowledged that is not applied.
  bool IsAhead() const { return acknowledged_ > stream_.offset(); }
  // A3. Parks.
  void EndStream();

 private:
  void Run();
  void Read();
  void StopReading();

  Node& node_;
  const PrimaryStream& stream_;
  SyncReplication& sync_;
  AckSender& acks_;
  LinkStatus& status_;
  LinkReader* reader_ = nullptr;  // null until the first batch
  ByteBuffer read_;               // follows the reader's input
  StreamOffset batch_offset_ = 0;
  StreamOffset acknowledged_ = -1;
  uint64_t batches_ = 0;
  bool is_applying_ = false;
  bool is_reading_ = false;
  bool must_stop_ = false;
  WaitQueue batch_began_{node_.env().executor()};
  WaitQueue stopped_{node_.env().executor()};
};

}  // namespace norn::net
