#pragma once
// What a replica says to its primary until the copy or the stream begins, one line after the other:
//
//   PING, the login (net/peer/login.h), REPLCONF listening-port, [REPLCONF ip-address], REPLCONF capa ..., REPLCONF version,
//   [INFO server], PSYNC
//
// (Valkey's replication handshake.) Old primaries refuse some REPLCONFs, which does not matter, or PSYNC, where SYNC helps.
// INFO tells whether the primary is Redis. A primary that sends RedisSpans is not asked.
//
// Pure: reply lines in, bytes to send and the outcome out.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/replication/offset.h"
#include "engine/replication/redis_spans.h"

namespace norn {

struct HandshakeFacts {
  int64_t listening_port = 0;
  std::string announce_ip = {};  // empty: none
  bool dual_channel = false;
  std::string resume_id = {};  // empty: nothing to resume
  StreamOffset resume_at = 0;
  bool failover = false;  // asks the replica at the other end to take over (FAILOVER)
};

class Handshake {
 public:
  enum class Verdict : uint8_t {
    kSend,         // send `text`, then read the next line
    kWait,         // a keep-alive: read the next line
    kContinue,     // `text` is the primary's id, or empty; the stream follows
    kFull,         // id in `text`, `offset`; a copy follows
    kDualChannel,  // the copy must be fetched over a connection of its own
    kSync,         // PSYNC is unknown: send SYNC, then a copy follows
    kLater,        // the primary cannot serve now: `text` says why
    kFailed,       // `text` says why
  };
  struct Action {
    Verdict verdict = Verdict::kFailed;
    std::string text = {};
    StreamOffset offset = -1;
    RedisSpans redis_spans = RedisSpans();  // of the stream, as far as the handshake tells
  };

  explicit Handshake(HandshakeFacts facts) : facts_(std::move(facts)) {}

  // The first bytes to send.
  Action Begin();
  // A line from the primary, without its line end.
  Action OnLine(std::string_view line);
  // Tells whether the last bytes to send are the first after PING: the caller logs in before it sends them.
  bool needs_login() const { return step_ == Step::kPort; }

 private:
  enum class Step : uint8_t { kPing, kPort, kAddress, kCapabilities, kVersion, kInfo, kPsync };

  Action Proceed(Step after);
  Action Send(Step step);
  Action OnPingReply(std::string_view line);
  Action OnInfoLine(std::string_view line);
  Action OnPsyncReply(std::string_view line);

  HandshakeFacts facts_;
  Step step_ = Step::kPing;
  bool primary_sends_spans_ = false;
  bool primary_is_valkey_ = false;  // or norn
  RedisRelease release_ = RedisRelease::kNone;
  int64_t unread_info_bytes_ = 0;
};

// Words as a RESP array of bulk strings.
std::string RespCommand(const std::vector<std::string>& words);

}  // namespace norn
