#pragma once
// What a connection becomes after PSYNC or SYNC: executor 0 decides what comes next for this replica (keep-alives, the full
// copy, the stream), the feed takes it over in pieces and writes it; beside that it reads the replica's acknowledgements.
//
// Runs on the connection's executor. Between two pieces it may move to another (Balancer::FeedExecutor).

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "engine/base/byte_buffer.h"
#include "engine/env/env.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/node/balancer.h"
#include "engine/session/session.h"
#include "net/wire/resp_parser.h"

namespace norn::net {

class Replication;

// Where executor 0 reaches a feed. Only code on the feed's executor changes its fields.
struct FeedPort {
  uint32_t executor = 0;
  env::FiberId fiber = {};
  env::Stream* stream = nullptr;
  // Its bytes belong to executor 0 from FeedDirectory::Pull until `piece_bytes` is set, or until Leave.
  std::span<char> piece;
  size_t piece_bytes = 0;
  bool gone = false;  // the connection must end
};

class ReplicaFeed {
 public:
  enum class Start : uint8_t {
    kAdmitted,  // Run must be called until it returns kEnded
    kAnswered,  // the request was refused, or must be asked otherwise: the connection goes on as a client's
    kLost,
  };
  enum class Outcome : uint8_t {
    kMoves,  // no fiber uses the stream, which should move to another executor
    kEnded,
  };

  ReplicaFeed(Replication& replication, Balancer& balancer, env::Stream& stream, Session& session)
      : replication_(replication), balancer_(balancer), stream_(stream), session_(session) {}

  // Answers session.replica->request. `unread` are bytes of the connection that were read and not used. Parks.
  Start Begin(ExecutorState& state, std::string_view unread);
  // `state` is the current executor's. Parks.
  Outcome Run(ExecutorState& state);

 private:
  Outcome WritePieces();
  bool IsMoveDue();
  // Returns false if that is not possible now. Parks.
  bool StopReader();
  void ReadUntilEnd();
  bool ReadAcks();
  void OnCommand(const CommandBatch& batch, const ParsedCommand& command);
  bool WriteAll(std::string_view bytes);

  Replication& replication_;
  Balancer& balancer_;
  ExecutorState* state_ = nullptr;
  env::Stream& stream_;
  Session& session_;
  std::unique_ptr<char[]> piece_;
  FeedPort port_;
  std::string first_line_;  // the answer to the request, until it is written

  ByteBuffer input_;
  RespParser parser_;
  CommandBatch batch_;
  bool closing_ = false;
  bool reader_runs_ = false;
  bool reader_stops_ = false;
  struct Arrival : env::Task {
    bool has_run = false;
  };
  Arrival arrival_;  // only to end the reader's wait
  Instant next_move_ = Instant::Past();
};

}  // namespace norn::net
