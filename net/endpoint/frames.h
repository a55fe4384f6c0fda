#pragma once
// What an endpoint and an owner say on a link, after a login of the kind kForward (engine/session/peer_link.h). A frame is
//
//   type (1 byte) | stream (4) | length (4) | payload          numbers are little-endian
//
// The data of a stream is RESP: commands one way, replies the other. Two things are added, and no client or script can
// produce either:
//
//   a directive  is a command with an empty name. It changes the stream's session, and has no reply.
//   a return     is a bulk string that begins with '@' in place of '$'. It stands for the reply of a command that did not run.
//
// Pure; runs anywhere, never parks.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/byte_buffer.h"
#include "engine/cluster/names/node_id.h"
#include "engine/session/session.h"

namespace norn::net::endpoint {

enum class FrameType : uint8_t {
  kOpen = 1,  // to the owner: a new stream; the payload is its client's address
  kData,
  kClose,
  kUnblock,  // to the owner: as CLIENT UNBLOCK; the payload is "e" for ERROR
  kPing,     // to the owner
  kStatus,   // to the endpoint, first of all and after each ping: an OwnerStatus
};

// Flags that kStatus has in place of a stream's number.
inline constexpr uint32_t kChecksRightsOfParts = 1 << 0;  // always set, since 0.7.0 tests it
// The last frame of an owner that stops: no command without a reply has run, or will.
inline constexpr uint32_t kHasStopped = 1 << 1;
inline constexpr uint32_t kLacksLink = 1 << 2;  // OwnerStatus::lacks_link

inline constexpr size_t kFrameHeaderBytes = 9;
inline constexpr size_t kFramePayloadBytesMax = 64 * 1024;
// Of a zone and a client's name; the rest is cut off.
inline constexpr size_t kTextBytesMax = 1024;

struct Frame {
  FrameType type = FrameType::kData;
  uint32_t stream = 0;
  std::string_view payload = {};
};

void WriteFrameHeader(FrameType type, uint32_t stream, size_t payload_bytes, char* to);

enum class FrameResult : uint8_t { kFrame, kMore, kMalformed };
// Takes a frame from the front of `input`.
FrameResult TakeFrame(std::string_view* input, Frame* frame);

struct OwnerStatus {
  bool operator==(const OwnerStatus&) const = default;
  std::string Encode() const;
  static std::optional<OwnerStatus> Decode(std::string_view payload);

  // Changes when the node may have lost writes that it took: at a start, and when it copies another history.
  uint64_t life = 0;
  cluster::NodeId follows = {};  // of a replica: its primary, once it has that one's data
  std::string zone = {};
  bool lacks_link =
      false;  // a replica that does not replicate now. It travels as a flag of the frame
};

namespace directive {
inline constexpr std::string_view kContext = "context";  // the fields of a Context follow
inline constexpr std::string_view kResume = "resume";
inline constexpr std::string_view kUnwatch = "unwatch";
// These concern the next command (SendOptions).
inline constexpr std::string_view kAsking = "asking";
inline constexpr std::string_view kAtPrimary = "primary";
inline constexpr std::string_view kAfterWrites = "wrote";
inline constexpr std::string_view kMulti = "multi";
}  // namespace directive

// What a stream's session takes over from the client's.
struct Context {
  enum Flag : uint32_t {
    kResp3 = 1 << 0,
    kReadsAtReplica = 1 << 1,
    kNoTouch = 1 << 2,
    kNoEvict = 1 << 3,
    kSync = 1 << 4,   // CLIENT DURABILITY SYNC
    kAsync = 1 << 5,  // CLIENT DURABILITY ASYNC
    kImportSource = 1 << 6,
    kOfNode = 1 << 7,  // it has all rights, whatever `user` says
  };

  // The higher bits of the flags hold these two.
  ClientLibrary library() const;
  Billing billing() const;

  bool operator==(const Context&) const = default;
  static uint32_t FlagsOf(const Session& session, Billing billing = Billing::kWhole);
  // The whole directive.
  std::vector<std::string> Encode() const;
  static std::optional<Context> Decode(std::span<const std::string_view> args);

  std::string user = {};
  uint32_t db = 0;
  uint32_t flags = 0;
  uint64_t tracking = 0;  // engine/pubsub/tracking_word.h
  std::string name = {};
};

// Why a command did not run.
struct Returned {
  enum class Why : uint8_t {
    kBehind,       // an earlier command of its stream was returned (S2 of stream.h)
    kMoved,        // `node` serves its slot
    kAsk,          // `node` serves this command
    kLater,        // the node cannot serve it now
    kUnreachable,  // it was not sent
    kRefused,      // the node does not take the link or the user; that may change, but not soon
  };

  bool operator==(const Returned&) const = default;
  // Returns what an error says that a node wrote in place of running a command; nullopt: another try would get the same error.
  static std::optional<Why> WhyOf(std::string_view error);
  // With its '@'.
  std::string Encode() const;
  static std::optional<Returned> Decode(std::string_view bytes);

  Why why = Why::kBehind;
  cluster::NodeId node = {};  // may be empty
  std::string error = {};     // without its dash
  // Of a command that was blocked: what to send in its place, such as XREAD with the id that `$` meant. Empty: the same.
  std::vector<std::string> args = {};
};

}  // namespace norn::net::endpoint
