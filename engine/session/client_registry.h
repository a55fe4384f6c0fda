#pragma once
// The clients connected to one executor, in order of id.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/byte_buffer.h"
#include "engine/session/client_tally.h"
#include "engine/session/session.h"

namespace norn {

namespace env {
class Stream;
}

struct StringBlock;
class StringLender;

// What the node may do to a client of its own executor. Implemented by the connection.
class ClientHandle {
 public:
  virtual ~ClientHandle() = default;
  virtual Session& session() = 0;
  // Ends the connection: at once, or when the replies under way are sent.
  virtual void Kill(bool after_reply) = 0;
  // Fills the sizes that only the connection knows (buffers, memory) into its session.
  virtual void RefreshSizes() = 0;
  // Once a second: what must happen to a client that does nothing.
  virtual void Tick() = 0;
  // Tells whether the client has said CLIENT DURABILITY SYNC.
  virtual bool AsksForCommits() const { return false; }

  // ---- the memory budget; nothing here parks ----
  // Counts the client again, and returns what closing it would free: 0 once it is closed.
  virtual uint64_t ReleasableBytes() { return 0; }
  // Returns for how long, as far as earlier calls show, the client has neither read its replies nor sent its request.
  virtual Duration StalledFor() { return {}; }
  // Closes the client, and logs and counts that.
  virtual void CloseForBudget() { Kill(/*after_reply=*/false); }
  // The running command's reply has grown by ReplyPace::kStepBytes. May mark it as exceeded.
  virtual void OnReplyGrowth() {}

  // Between these two a command waits, and the end of the connection is noticed as it arrives (watched_wait.h). Both return false if
  // the client has left. BeginWait never parks; EndWait may.
  virtual bool BeginWait() { return true; }
  virtual bool EndWait() { return true; }

  // Tells whether its ClientTally will stay as it is until it calls ClientRegistry::NoteChange.
  virtual bool IsSettled() const { return false; }
  // Tells whether it waits in a command, and only Tick would notice the end of its connection.
  virtual bool NeedsPolling() { return session().blocked_call != nullptr; }

  // Within a command of the client: sends what it was replied so far, and waits for its next words. None: it has gone. Parks.
  virtual std::vector<std::string> Converse() = 0;

  // Returns the block that `arg` of the running command was read into, or null if it has none. The caller must store the block in the
  // shard of `lender`, which lends it back until the command has run. Requires that shard's token. Never parks.
  virtual StringBlock* GiveBlock(std::string_view /*arg*/, StringLender& /*lender*/) {
    return nullptr;
  }

  // ---- what the client did not ask for just now: messages of channels ----
  // Keeps `bytes` to be sent behind what it was told so far; true when nothing was waiting so before. Never parks.
  virtual bool Push(std::string_view bytes) = 0;
  // Push for a long message that many clients get. A client may keep it instead of a copy.
  virtual bool PushShared(const std::shared_ptr<const ByteBuffer>& bytes) {
    return Push(bytes->view());
  }
  // Sends what was pushed, unless commands of the client are under way: then it goes with their replies. Never parks.
  virtual void FlushPushes() = 0;
  // Puts what was pushed to the end of `replies`, so that what follows there comes behind it.
  virtual void TakePushes(ByteBuffer& replies) = 0;

 private:
  friend class ClientRegistry;
  ClientTally tally_;
};

// What a connection keeps for a service besides the session. Of the connection's executor; nothing here parks.
class ClientExtension {
 public:
  virtual ~ClientExtension() = default;
  // Replies that have not reached the output yet. They count towards its limits.
  virtual size_t held_bytes() const = 0;
  virtual size_t memory_bytes() const = 0;
  // At least once a second.
  virtual void Tick() = 0;
  // The connection is closed, and a wait for its sake should end.
  virtual void OnKill() = 0;
  // The reply of a write is replaced by -UNCOMMITTED, and has not been sent yet. Other fibers may run meanwhile.
  virtual void OnUncommittedWrite() {}
  // After PSYNC: connects `replica` to the shard's primary, and parks until either side ends. Returns false at once if this node is the
  // primary.
  virtual bool RelayFeed(env::Stream& replica) = 0;
  virtual bool MayMove() const = 0;
  // The connection ends, or leaves for another executor.
  virtual void Leave() = 0;
};

inline bool AsksForCommits(const Session& session) {
  return session.handle != nullptr && session.handle->AsksForCommits();
}

class ClientRegistry {
 public:
  void Add(ClientHandle& client);
  void Remove(ClientHandle& client);
  void set_on_add(std::function<void(ClientId)> on_add) { on_add_ = std::move(on_add); }
  // Sets the function that gets the new totals when a large client has left or released memory.
  void set_on_release(std::function<void(const ClientCounts&)> on_release) {
    on_release_ = std::move(on_release);
  }
  size_t size() const { return clients_.size(); }
  auto begin() const { return clients_.begin(); }
  auto end() const { return clients_.end(); }
  ClientHandle* Find(ClientId id) const {
    const auto at = clients_.find(id.value);
    return at == clients_.end() ? nullptr : at->second;
  }

  // What is counted of the client may change, or has.
  void NoteChange(ClientHandle& client) {
    if (__builtin_expect(!client.tally_.outdated, 0)) MarkOutdated(client);
  }
  // Counts the client again if it was large when it was last counted. Call this after the client
  // may have freed buffers.
  void NoteRelease(ClientHandle& client) {
    if (__builtin_expect(WasLarge(client), 0)) Recount(client);
  }
  // Returns the totals of all clients. Looks only at those that changed, or were not settled when it last did.
  const ClientCounts& Count();
  // As of the last Count.
  const WaitingClients& waiting() const { return waiting_; }
  uint64_t largest_input_bytes() const { return input_sizes_.empty() ? 0 : *input_sizes_.rbegin(); }
  uint64_t largest_output_bytes() const {
    return output_sizes_.empty() ? 0 : *output_sizes_.rbegin();
  }

 private:
  // Smaller clients are counted only by Count, so that their commands do no accounting.
  static constexpr uint64_t kLargeClientBytes = uint64_t{64} * 1024;
  static bool WasLarge(const ClientHandle& client) {
    return client.tally_.counts.memory_bytes >= kLargeClientBytes;
  }

  void MarkOutdated(ClientHandle& client);
  void Recount(ClientHandle& client);
  void Replace(ClientHandle& client, const ClientTally& tally);

  std::map<uint64_t, ClientHandle*> clients_;
  std::function<void(ClientId)> on_add_;
  std::function<void(const ClientCounts&)> on_release_;
  ClientCounts totals_;
  WaitingClients waiting_;
  std::multiset<uint64_t> input_sizes_;  // of buffers that are not empty
  std::multiset<uint64_t> output_sizes_;
  std::vector<ClientId> outdated_;
};

}  // namespace norn
