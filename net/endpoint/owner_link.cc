#include "net/endpoint/owner_link.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "engine/base/plant.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/session/peer_link.h"
#include "net/endpoint/client.h"
#include "net/endpoint/frame_pump.h"
#include "net/endpoint/likely_keys.h"
#include "net/endpoint/outbox.h"
#include "net/peer/link_monitor.h"
#include "net/wire/buffered_stream.h"

namespace norn::net::endpoint {
namespace {

// An endpoint pings each second. After this silence its link may be dead, and its blocked commands must take no more elements.
constexpr Duration kEndpointSilence = Duration::Seconds(2);
// The owner gives a silent link up this much later than the endpoint does.
constexpr Duration kEndpointSilenceExtra = Duration::Seconds(5);
// A stream keeps so much memory between requests.
constexpr size_t kInboxKeptBytes = 4096;
// A smaller inbox is counted only when its connection counts itself.
constexpr size_t kSmallInboxBytes = size_t{32} * 1024;

class LinkedStream;

// Outlives the link's connection as long as one of its streams does.
struct OwnerEnd {
  explicit OwnerEnd(env::Executor& own_executor) : executor(own_executor), outbox(own_executor) {}

  env::Executor& executor;
  Outbox outbox;
  absl::flat_hash_map<uint32_t, LinkedStream*> streams;
};

class LinkedStream final : public BufferedStream {
 public:
  LinkedStream(std::shared_ptr<OwnerEnd> end, uint32_t number, ClientId client,
               std::string_view peer_address)
      : end_(std::move(end)),
        client_(client),
        peer_address_(peer_address),
        readers_(end_->executor) {
    lane_.stream = number;
    end_->streams[number] = this;
  }
  ~LinkedStream() override {
    task_ = nullptr;
    LinkedStream::Close();
  }

  ClientId client() const { return client_; }
  size_t unread_bytes() const override { return inbox_.size(); }
  void Deliver(std::string_view bytes) {
    inbox_.Append(bytes);
    TellReadable();
  }
  // The endpoint has given it up, so what has not begun does not run.
  void End() {
    if (std::exchange(closed_, true)) return;
    end_->streams.erase(lane_.stream);
    end_->outbox.Close(lane_);
    inbox_.Release();
    TellReadable();
    if (writer_waits_) end_->outbox.room().WakeAll();
  }

  env::IoResult Read(std::span<char> buf, Instant deadline) override {
    while (!readable()) {
      if (deadline == Instant::Past() || task_ != nullptr) return {env::IoCode::kDeadline};
      if (readers_.Wait(deadline) == env::ParkResult::kDeadline && !readable()) {
        return {env::IoCode::kDeadline};
      }
    }
    if (closed_) return {env::IoCode::kReset};
    if (buf.empty()) return {};
    const size_t bytes = inbox_.view().copy(buf.data(), buf.size());
    inbox_.Consume(bytes);
    if (inbox_.empty()) inbox_.Release(kInboxKeptBytes);
    return {env::IoCode::kOk, bytes};
  }
  env::IoResult Write(std::span<const char> buf, Instant deadline) override {
    if (!AwaitBacklogBelow(Outbox::frame_bytes(), deadline)) return {env::IoCode::kDeadline};
    if (closed_) return {env::IoCode::kReset};
    const size_t bytes = std::min(buf.size(), Outbox::frame_bytes());
    end_->outbox.Add(lane_, {buf.data(), bytes});
    return {env::IoCode::kOk, bytes};
  }
  void ShutdownWrite() override {
    AwaitBacklogBelow(1, Instant::Never());
    Close();
  }
  void Close() override {
    if (!closed_) end_->outbox.AddFrame(FrameType::kClose, lane_.stream);
    End();
  }
  std::string PeerAddress() const override { return peer_address_; }
  std::string LocalAddress() const override { return "forwarded"; }
  void SetKeepAlive(env::KeepAlive) override {}

  bool PostWhenReadable(env::Task* task) override {
    if (readable()) return false;
    task_ = task;
    readers_.WakeAll();
    return true;
  }
  bool CancelPost() override { return std::exchange(task_, nullptr) != nullptr; }
  bool Detach() override { return false; }
  void Attach() override {}

 private:
  bool readable() const { return closed_ || !inbox_.empty(); }
  void TellReadable() {
    readers_.WakeAll();
    if (task_ == nullptr) return;
    end_->executor.Post(end_->executor.Current(), std::exchange(task_, nullptr));
  }
  bool AwaitBacklogBelow(size_t bytes, Instant deadline) {
    while (!closed_ && lane_.backlog.size() >= bytes) {
      if (deadline == Instant::Past()) return false;
      writer_waits_ = true;
      const env::ParkResult result = end_->outbox.room().Wait(deadline);
      writer_waits_ = false;
      if (result == env::ParkResult::kDeadline) return false;
    }
    return true;
  }

  const std::shared_ptr<OwnerEnd> end_;
  const ClientId client_;
  const std::string peer_address_;
  Lane lane_;
  ByteBuffer inbox_;
  WaitQueue readers_;
  env::Task* task_ = nullptr;
  bool writer_waits_ = false;
  bool closed_ = false;
};

class OwnerLink {
 public:
  OwnerLink(Hub& hub, const StreamAdmitter& admit)
      : hub_(hub), admit_(admit), end_(std::make_shared<OwnerEnd>(hub.state().env.executor())) {}

  Outbox& outbox() { return end_->outbox; }

  bool OnFrame(const Frame& frame) {
    if (frame.type == FrameType::kPing) {
      outbox().AddFrame(FrameType::kStatus,
                        kChecksRightsOfParts | (hub_.OwnStatus().lacks_link ? kLacksLink : 0),
                        hub_.OwnStatus().Encode());
      return true;
    }
    const auto found = end_->streams.find(frame.stream);
    if (frame.type == FrameType::kOpen) return found == end_->streams.end() && Open(frame);
    if (found == end_->streams.end()) return true;  // closed here meanwhile
    LinkedStream& stream = *found->second;
    switch (frame.type) {
      case FrameType::kData:
        Deliver(stream, frame.payload);
        return true;
      case FrameType::kClose:
        stream.End();
        return true;
      case FrameType::kUnblock:
        Unblock(stream.client(), frame.payload == "e");
        return true;
      default:
        return false;
    }
  }

  void EndStreams() {
    for (const auto& [number, stream] : StreamsInOrder()) stream->End();
  }

  // If the link recovers, the endpoint sends these commands again.
  void ReturnBlockedWrites() {
    if (NORN_PLANTED("dead-link-pops")) return;
    for (const auto& [number, stream] : StreamsInOrder()) {
      ClientHandle* const client =
          hub_.node().clients().registry(hub_.state().index).Find(stream->client());
      if (client == nullptr || client->session().blocked_call == nullptr) continue;
      if (client->session().last_command->Has(kWrite)) ReturnBlockedCommand(client->session());
    }
  }

 private:
  std::vector<std::pair<uint32_t, LinkedStream*>> StreamsInOrder() const {
    std::vector<std::pair<uint32_t, LinkedStream*>> streams(end_->streams.begin(),
                                                            end_->streams.end());
    std::ranges::sort(streams, {}, &std::pair<uint32_t, LinkedStream*>::first);
    return streams;
  }

  bool Open(const Frame& frame) {
    if (frame.payload.size() > kTextBytesMax) return false;
    const ClientId id = hub_.node().clients().NewId();
    admit_(std::make_unique<LinkedStream>(end_, frame.stream, id, frame.payload), id);
    return true;
  }

  void Deliver(LinkedStream& stream, std::string_view bytes) {
    const auto limit = static_cast<size_t>(hub_.state().options().client_query_buffer_limit);
    if (stream.unread_bytes() >
        std::max(hub_.state().budget.allowance_bytes / 2, kFramePayloadBytesMax)) {
      ClientHandle* const client =
          hub_.node().clients().registry(hub_.state().index).Find(stream.client());
      return client != nullptr ? client->CloseForBudget() : stream.Close();
    }
    if (stream.unread_bytes() > limit) {
      ++hub_.state().stats.query_buffer_limit_disconnections;
      return stream.Close();
    }
    stream.Deliver(bytes);
    CountInbox(stream);
  }

  // The link cannot stop reading for one stream, so a stream that grows while the budget is far exceeded is closed at once.
  void CountInbox(const LinkedStream& stream) {
    ExecutorState& state = hub_.state();
    if (!state.budget.on() || stream.unread_bytes() <= kSmallInboxBytes) return;
    ClientHandle* const client = hub_.node().clients().registry(state.index).Find(stream.client());
    if (client == nullptr || client->ReleasableBytes() == 0 || !state.budget.is_critical()) return;
    RefreshBudget(state);
    if (state.budget.is_critical()) client->CloseForBudget();
  }

  void Unblock(ClientId id, bool with_error) {
    ClientHandle* const client = hub_.node().clients().registry(hub_.state().index).Find(id);
    if (client == nullptr || client->session().blocked_call == nullptr) return;
    client->session().blocked_call->Unblock(with_error ? BlockedCall::End::kError
                                                       : BlockedCall::End::kTimeout);
  }

  Hub& hub_;
  const StreamAdmitter& admit_;
  const std::shared_ptr<OwnerEnd> end_;
};

}  // namespace

void ServeOwnerLink(Hub& hub, env::Stream& connection, const Session& link, std::string_view first,
                    const StreamAdmitter& admit) {
  env::Env& env = hub.state().env;
  OwnerLink owner(hub, admit);
  LikelyKeys keys(hub.state());
  LinkWatch watch(hub.around().directory.links(), link.peer_link->node(),
                  {.expects_input = [](const BusNews&) { return true; },
                   .close = [&connection] { connection.Close(); }});
  Duration silence;
  const auto deadline = [&] { return env.clock().Now() + kEndpointSilence; };
  const auto is_patient = [&] {
    owner.ReturnBlockedWrites();
    silence = silence + kEndpointSilence;
    return silence < hub.timeout() + kEndpointSilenceExtra;
  };
  const auto take = [&](std::string_view* input) {
    watch.NoteInput();
    silence = {};
    const bool goes_on = PeerOf(link) != nullptr && TakeFrames(input, [&](const Frame& frame) {
                           if (frame.type == FrameType::kData) keys.Note(frame.payload);
                           return owner.OnFrame(frame);
                         });
    keys.Prefetch();
    return goes_on;
  };
  hub.incoming_links().push_back(&owner.outbox());
  Pump(env.executor(), connection, owner.outbox(), {first, deadline, is_patient, take});
  std::erase(hub.incoming_links(), &owner.outbox());
  owner.EndStreams();
}

}  // namespace norn::net::endpoint
