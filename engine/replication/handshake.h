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

// What PSYNC asks for.
enum class PsyncMode : uint8_t {
  kAny,         // a partial or a full sync
  kResumeOnly,  // a partial sync, or else the reply kCannotResume
  kFailover,    // that the replica at the other end takes over
};
inline constexpr std::string_view kCannotResume =
    "-NOMASTERLINK Can't resume, and no full sync was asked for";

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
  // Tells whether the last bytes to send are PSYNC. The caller may ask its own questions first, and send Psync(mode) instead.
  bool is_at_psync() const { return step_ == Step::kPsync; }
  std::string Psync(PsyncMode mode) const;
  // These two are known by then.
  bool primary_is_norn() const { return primary_sends_spans_; }
  bool primary_is_endpoint() const { return primary_is_endpoint_; }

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
  bool primary_is_endpoint_ = false;
  bool primary_is_valkey_ = false;  // or norn
  RedisRelease release_ = RedisRelease::kNone;
  int64_t unread_info_bytes_ = 0;
};

// Returns the PSYNC of a replica that has the stream `id` up to `at`. An empty id: it has nothing to resume.
std::string PsyncCommand(const std::string& id, StreamOffset at, PsyncMode mode);

// Words as a RESP array of bulk strings.
std::string RespCommand(const std::vector<std::string>& words);

}  // namespace norn
