#pragma once
// The tool's links to the primaries of a cluster, or to one server.
//
// Errors: Unavailable and ResourceExhausted (BUSY) are transient, so the caller retries with Patience; all others are final. One
// fiber; every call parks.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/slot_set.h"
#include "engine/env/env.h"
#include "net/backup/tool/shard_file.h"
#include "net/peer/login.h"
#include "net/wire/info_fields.h"
#include "net/wire/resp_client.h"

namespace norn::net::backup {

struct Access {
  std::string address;  // of any node or endpoint
  Credentials credentials = {};
  bool tls = false;                           // `connect` uses TLS for the nodes
  bool partial = false;                       // a backup may leave out slots that have no owner
  Duration patience = Duration::Seconds(60);  // for transient errors; ten times as long for BUSY
  std::function<absl::StatusOr<std::unique_ptr<env::Stream>>(std::string_view address, Instant)>
      connect = {};
};

struct Primary {
  std::string id;  // empty outside a cluster
  std::string address;
  SlotSet slots = {};
};

class Primaries {
 public:
  static constexpr Duration kReplyWithin = Duration::Seconds(20);

  Primaries(env::Env& env, Access access) : env_(env), access_(std::move(access)) {}

  // Fetches the list of primaries from the given address or, if that is down, from a node of the previous list.
  absl::Status Refresh();
  // Asks every primary, and adds the nodes that the first answer lacked: owners of slots that no listed primary claims itself, and
  // primaries without slots to which keys are moving, of which only the source knows. Their views are joined in turn.
  absl::Status JoinViews();
  const std::vector<Primary>& list() const { return list_; }
  std::vector<std::string> Addresses() const;
  Duration patience() const { return access_.patience; }
  // The given address if it is an endpoint; else empty.
  const std::string& endpoint() const { return endpoint_; }

  // Connects and logs in if there is no link.
  absl::Status Send(const std::string& address, std::string_view bytes);
  // The next reply, also an error reply.
  absl::StatusOr<Reply> Receive(const std::string& address);
  // Sends the command to all before it reads a reply. An error reply is an error.
  absl::StatusOr<std::vector<Reply>> AskEach(std::span<const std::string> addresses,
                                             const std::vector<std::string_view>& command);
  absl::StatusOr<Reply> Ask(const std::string& address,
                            const std::vector<std::string_view>& command);

 private:
  absl::Status Dial(const std::string& address, RespClient& link);
  absl::StatusOr<std::vector<Primary>> SourcesAt(const std::string& address);
  absl::Status RefreshAt(const std::string& address);
  Instant Deadline() { return env_.clock().Now() + kReplyWithin; }

  env::Env& env_;
  const Access access_;
  std::vector<Primary> list_;
  std::string endpoint_;
  std::map<std::string, RespClient> links_;  // by address
};

// Converts an error reply to a status by the rule above.
absl::Status ErrorOfReply(std::string_view address, std::string_view error);

// Decides whether to try again after an error, and pauses before that.
class Patience {
 public:
  Patience(env::Env& env, const Primaries& primaries, const Tell& tell)
      : env_(env), limit_(primaries.patience()), tell_(tell), began_(env.clock().Now()) {}
  bool TriesAgain(const absl::Status& error);

 private:
  env::Env& env_;
  const Duration limit_;
  const Tell& tell_;
  const Instant began_;
  Instant told_at_ = began_;
  Duration pause_ = Duration::Millis(5);
};

// Prints a progress line at most once every few seconds.
class Progress {
 public:
  Progress(env::Env& env, const Tell& tell) : env_(env), tell_(tell), told_at_(env.clock().Now()) {}
  void Note(std::string_view what, uint64_t done);

 private:
  env::Env& env_;
  const Tell& tell_;
  Instant told_at_;
};

}  // namespace norn::net::backup
