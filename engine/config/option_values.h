#pragma once
// The values of options that are more than a number or a text: choices, sets of flags, and small records.

#include <cstddef>
#include <cstdint>
#include <string>

namespace norn::config {

enum class MaxmemoryPolicy : uint8_t {
  kVolatileLru,
  kVolatileLfu,
  kVolatileRandom,
  kVolatileTtl,
  kAllKeysLru,
  kAllKeysLfu,
  kAllKeysRandom,
  kNoEviction,
  kVolatileAdaptive,
  kAllKeysAdaptive,
};
enum class SyslogFacility : uint8_t {
  kUser,
  kLocal0,
  kLocal1,
  kLocal2,
  kLocal3,
  kLocal4,
  kLocal5,
  kLocal6,
  kLocal7,
};
enum class Verbosity : uint8_t { kDebug, kVerbose, kNotice, kWarning, kNothing };
enum class Supervised : uint8_t { kNo, kAuto, kSystemd, kUpstart };
enum class SplitCommands : uint8_t { kNo, kYes, kAuto };
enum class EventLoopKind : uint8_t { kAuto, kEpoll, kIoUring };
enum class AppendSync : uint8_t { kNo, kAlways, kEverySecond };
enum class DisklessLoad : uint8_t { kDisabled, kOnEmptyDb, kSwapDb, kFlushBeforeLoad };
enum class TlsAuthClients : uint8_t { kNo, kYes, kOptional };
enum class TlsUserField : uint8_t { kOff, kCommonName, kUri };
enum class OomScoreAdj : uint8_t { kNo, kRelative, kAbsolute };
enum class ClusterSave : uint8_t { kSync, kBestEffort };
enum class AclPubsubDefault : uint8_t { kResetChannels, kAllChannels };
enum class RdbVersionCheck : uint8_t { kStrict, kRelaxed };
enum class SanitizePayload : uint8_t { kNo, kYes, kClients };
enum class ProtectedAction : uint8_t { kNo, kYes, kLocal };
enum class EndpointType : uint8_t { kIp, kHostname, kUnknown };
enum class PropagationError : uint8_t { kIgnore, kPanic, kPanicOnReplicas };
enum class ElasticProvider : uint8_t { kNone, kLocal, kKubernetes };
enum class LogFormat : uint8_t { kLegacy, kLogfmt, kJson };
enum class ModuleReplies : uint8_t { kAuto, kRedis, kValkey };
enum class SingleShardMode : uint8_t { kAuto, kStandalone, kCluster };
enum class LogTimestamp : uint8_t { kLegacy, kIso8601, kMilliseconds };
enum class Compression : uint8_t { kNo, kYes, kLzf, kLz4, kZstd };
enum class ForklessPolicy : uint8_t { kRequireFork, kPreferForkless };
enum class NoFailover : uint8_t { kNo, kYes, kIfEmpty };

// Bits of shutdown-on-sigint and shutdown-on-sigterm; 0: as the save points say.
inline constexpr uint32_t kShutdownSave = 1;
inline constexpr uint32_t kShutdownNoSave = 2;
inline constexpr uint32_t kShutdownNow = 4;
inline constexpr uint32_t kShutdownForce = 8;
inline constexpr uint32_t kShutdownFailover = 16;  // a replica takes over first
inline constexpr uint32_t kShutdownSafe = 32;      // a primary that serves slots does not stop

// Bits of notify-keyspace-events, each with its letter.
inline constexpr uint32_t kNotifyKeyspace = 1 << 0;  // K
inline constexpr uint32_t kNotifyKeyevent = 1 << 1;  // E
inline constexpr uint32_t kNotifyGeneric = 1 << 2;   // g
inline constexpr uint32_t kNotifyString = 1 << 3;    // $
inline constexpr uint32_t kNotifyList = 1 << 4;      // l
inline constexpr uint32_t kNotifySet = 1 << 5;       // s
inline constexpr uint32_t kNotifyHash = 1 << 6;      // h
inline constexpr uint32_t kNotifyZset = 1 << 7;      // z
inline constexpr uint32_t kNotifyExpired = 1 << 8;   // x
inline constexpr uint32_t kNotifyEvicted = 1 << 9;   // e
inline constexpr uint32_t kNotifyStream = 1 << 10;   // t
inline constexpr uint32_t kNotifyKeyMiss = 1 << 11;  // m
inline constexpr uint32_t kNotifyModule = 1 << 12;   // d
inline constexpr uint32_t kNotifyNew = 1 << 13;      // n
// A: all kinds but m and n.
inline constexpr uint32_t kNotifyAll = kNotifyGeneric | kNotifyString | kNotifyList | kNotifySet |
                                       kNotifyHash | kNotifyZset | kNotifyExpired | kNotifyEvicted |
                                       kNotifyStream | kNotifyModule;

struct SavePoint {
  int64_t seconds = 0;
  int64_t changes = 0;
  bool operator==(const SavePoint&) const = default;
};

// Classes of client-output-buffer-limit.
enum ClientClass : size_t { kNormalClient, kReplicaClient, kPubsubClient };
inline constexpr size_t kClientClassCount = 3;

// 0: no limit.
struct OutputLimit {
  uint64_t hard_bytes = 0;
  uint64_t soft_bytes = 0;
  int64_t soft_seconds = 0;
  bool operator==(const OutputLimit&) const = default;
};

// Of elastic-shards. Both 0: the controller is off.
struct ShardRange {
  int64_t least = 0;
  int64_t most = 0;
  bool on() const { return most != 0; }
  bool operator==(const ShardRange&) const = default;
};

// No host: this server is a primary.
struct ReplicaOf {
  std::string host;
  int64_t port = 0;
  bool operator==(const ReplicaOf&) const = default;
};

// What an option was last given because the operator has not set it. It is unset while it still has this value.
struct DerivedValue {
  static constexpr int64_t kSet = INT64_MIN;  // no option has this value

  int64_t value = 0;
  // Options with equal values are equal, however they got them.
  bool operator==(const DerivedValue& /*other*/) const { return true; }
};

}  // namespace norn::config
