#pragma once
// Many cluster members in one process. The Members and the bytes between them are real. The machine below is a model: one queue of
// events, virtual nanoseconds, links with latencies, and a sync of nodes.conf that takes time. A subclass models the nodes' data.
//
//   W1  Bytes of one link arrive in order, whole messages only.
//   W2  Nothing behind a durable Save is carried out before the drawn time of the sync is over (A1 of member.h).
//   W3  The same options and seed give the same run.
//   W4  Time goes on: a member that asks for one step after another at the same moment ends the run.
//
// Not thread-safe; a world is one thread's.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <queue>
#include <string>
#include <vector>

#include "engine/base/prng.h"
#include "engine/base/time.h"
#include "engine/cluster/member/member.h"

namespace norn::scenarios {

struct MemberBusOptions {
  size_t nodes = 0;
  uint64_t seed = 1;
  Duration latency_min = Duration::Micros(50);
  Duration latency_max = Duration::Micros(150);
  uint32_t slow_links_percent = 0;  // their messages take ten times as long
  Duration sync_min = Duration::Micros(200);
  Duration sync_max = Duration::Millis(3);
  Duration connect_timeout = Duration::Seconds(1);
  bool keep_files = true;
  Duration save_delay = {};  // of a Save that is not durable
  Duration step_gap = {};    // the minimum time from a step to one that the member asks for
};

class MemberBus {
 public:
  virtual ~MemberBus();
  MemberBus(const MemberBus&) = delete;
  MemberBus& operator=(const MemberBus&) = delete;

  Instant now() const { return now_; }
  void Run(Duration span) { RunUntil(now_ + span, {}); }
  // Until `done`, asked every millisecond, says so; false: it never did.
  bool RunUntil(Instant end, const std::function<bool()>& done);

  size_t size() const { return nodes_.size(); }
  cluster::Member& member(size_t node) { return *nodes_[node].member; }
  const cluster::Member& member(size_t node) const { return *nodes_[node].member; }
  const cluster::NodeId& IdOf(size_t node) const { return ids_[node]; }
  bool IsUp(size_t node) const { return nodes_[node].state == State::kUp; }

  // The host is gone without a word: links to it stay up, nothing answers.
  void Silence(size_t node);
  // The process is gone: links are reset, connecting is refused.
  void Kill(size_t node);
  // The process stands still; what is sent to it waits.
  void Pause(size_t node, Duration span);
  // Nothing reaches or leaves an isolated node. What was sent on a link arrives when the isolation ends.
  void SetIsolated(size_t node, bool isolated);
  // No save ends on a stalled disk.
  void SetDiskStalled(size_t node, bool stalled);
  bool IsPaused(size_t node) const { return nodes_[node].paused; }
  bool IsSilent(size_t node) const { return nodes_[node].state == State::kSilent; }
  bool IsIsolated(size_t node) const { return nodes_[node].isolated; }
  bool IsDiskStalled(size_t node) const { return nodes_[node].disk_stalled; }

  uint64_t messages() const { return messages_; }
  uint64_t bytes() const { return bytes_; }

 protected:
  // No node runs yet.
  explicit MemberBus(const MemberBusOptions& options);

  virtual cluster::DataFacts DataOf(size_t node) = 0;
  // Performs an action that concerns neither links nor nodes.conf. Must not call Step or AfterEvent.
  virtual void Apply(size_t node, const cluster::MemberAction& action) = 0;
  // The member has handled an event, and its actions are not performed yet.
  virtual void BeforeActions(size_t /*node*/) {}
  virtual void BeforeNewLink(size_t /*node*/) {}
  virtual void OnDurableSave(size_t /*node*/) {}

  // Makes the node's member; call Step or AfterEvent next. Its regular steps begin within `first_step_max`.
  void Create(size_t node, cluster::MemberOptions options, std::optional<cluster::NodesFile> file,
              Duration first_step_max);
  void Step(size_t node);
  void StepSoon(size_t node) { StepAt(node, now_); }
  // Performs the member's actions. Call it after each direct call of the member.
  void AfterEvent(size_t node);
  // Makes RunUntil return before any further action is performed. The next RunUntil continues there.
  void Interrupt() { interrupted_ = true; }
  bool interrupted() const { return interrupted_; }
  const std::deque<cluster::MemberAction>& queued_actions(size_t node) const {
    return nodes_[node].todo;
  }
  // Writes nodes.conf at once.
  void SaveFile(size_t node);
  std::optional<cluster::NodesFile> SavedFile(size_t node) const;

  static cluster::NodeEndpoint EndpointOf(size_t node);
  static cluster::ClusterShardId DrawShardId(Prng& random);
  std::optional<size_t> NodeAt(const std::string& ip) const;
  WallTime wall() const { return {1'700'000'000'000'000 + now_.ns / 1000}; }

 private:
  enum class State : uint8_t { kUp, kSilent, kDead };
  struct Node {
    std::unique_ptr<cluster::Member> member;
    State state = State::kDead;
    bool isolated = false;
    bool disk_stalled = false;
    bool save_due = false;
    bool paused = false;
    uint32_t life = 0;
    std::vector<uint32_t> connections;
    std::deque<cluster::MemberAction> todo;
    bool syncing = false;
    Instant saver_free_at = Instant::Past();  // one file at a time
    uint64_t syncing_version = 0;
    uint64_t durable_version = 0;
    std::string syncing_text;
    std::string file;
    Instant step_at = Instant::Never();
    Instant beat_at;  // the next regular step
    Instant stepped_at = Instant::Past();
    uint32_t steps_now = 0;  // besides the first at that moment
  };
  struct Connection {
    uint32_t ends[2];  // nodes: who connected, who accepted
    bool open[2] = {false, false};
    bool slow = false;
    Instant last_at[2] = {Instant::Past(),
                          Instant::Past()};  // arrival of the last thing sent to that end
  };
  enum class Kind : uint8_t {
    kStep,
    kMessage,
    kClosed,
    kAccepted,
    kConnected,
    kFailed,
    kSynced,
    kSaveDue,
    kResume
  };
  struct Event {
    Instant at;
    uint64_t seq = 0;
    Kind kind;
    uint32_t node;
    uint32_t life = 0;                          // of the node; those of an earlier one are void
    uint32_t what = 0;                          // connection
    uint32_t text = 0;                          // of a message
    bool flag = false;                          // at the end that accepted; kFailed: refused
    uint8_t asked = 0;                          // steps of AskAhead
    bool operator<(const Event& other) const {  // the top of the queue is the earliest
      return at != other.at ? at > other.at : seq > other.seq;
    }
  };

  cluster::LinkFacts FactsOf(const Connection& connection, int end) const;
  const cluster::NodeId& TargetOf(uint32_t connection) const;
  void Push(Event event);
  void Enqueue(const Event& event);
  bool IsBlocked(const Event& event) const;
  void RetryBlocked();
  void StepAt(size_t node, Instant due);
  // Null: nothing is left to happen.
  const Event* Next();
  void AskAhead();
  Duration Latency(const Connection& connection);
  // Arrival at that end of what is sent now.
  Instant ArrivalAt(Connection& connection, int end);
  uint32_t StoreText(std::string text);
  void Handle(const Event& event);
  void HandleLink(const Event& event);
  void HandleMessage(const Event& event);
  void Drain(size_t node);
  void Perform(size_t node, cluster::MemberAction& action);
  void Send(size_t node, cluster::member_action::Send& send);
  void Connect(size_t node, const cluster::member_action::Connect& connect);
  void CloseEnd(uint32_t connection, int end);
  void StartSync(size_t node, const cluster::member_action::Save& save);

  MemberBusOptions options_;
  Prng random_;
  Instant now_{};
  std::vector<cluster::NodeId> ids_;
  std::vector<Node> nodes_;
  std::vector<Connection> connections_;
  std::map<uint32_t, cluster::NodeId> handshake_ids_;  // provisional names, by connection
  // The next events, in order; queue_ has those behind them. So it is known whose memory will be needed.
  std::deque<Event> soon_;
  std::priority_queue<Event> queue_;
  uint64_t next_seq_ = 0;
  std::vector<std::string> texts_;
  std::vector<uint32_t> free_texts_;
  std::vector<std::deque<Event>> held_;       // of paused nodes
  cluster::BusMessage message_;               // its memory is used again
  std::vector<cluster::MemberAction> taken_;  // likewise
  std::vector<Event> blocked_;                // by an isolation or a stalled disk
  bool interrupted_ = false;
  uint64_t messages_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace norn::scenarios
