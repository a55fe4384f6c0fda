#pragma once
// What commands may ask of the node about its clients.
//
// Calls marked "parks" reach every executor and suspend the calling fiber.

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/time.h"
#include "engine/session/session.h"

namespace norn {

// A client as CLIENT LIST shows it: a copy, so that it may be read on any executor.
struct ClientInfo {
  Session session;  // without queue and watches' contents
  std::string user = "default";
  size_t queued_commands = 0;
  size_t watched_keys = 0;
  size_t queued_bytes = 0;
  size_t channels = 0;
  size_t patterns = 0;
  size_t shard_channels = 0;
  int64_t age_s = 0;
  int64_t idle_s = 0;
  size_t argument_bytes = 0;  // words of the command under way
  bool closing = false;
};

enum class PauseMode : uint8_t { kNone, kWrite, kAll };

struct Pause {
  PauseMode mode = PauseMode::kNone;
  Instant until = Instant::Past();
};

class ClientControl {
 public:
  virtual std::vector<ClientInfo> List() = 0;  // parks; ascending id
  // Closes those for which `wanted` is true; returns their count. `self` is closed only after its reply. Parks.
  virtual size_t Kill(const std::function<bool(const ClientInfo&)>& wanted, ClientId self) = 0;
  // The same two for a caller that wants only clients with one of `ids` (ascending). They may look at others too.
  virtual std::vector<ClientInfo> ListAmong(std::span<const uint64_t> /*ids*/) { return List(); }
  virtual size_t KillAmong(std::span<const uint64_t> /*ids*/,
                           const std::function<bool(const ClientInfo&)>& wanted, ClientId self) {
    return Kill(wanted, self);
  }
  // RESET: drops the queue and the watches, as DISCARD does, also when no MULTI is open. Parks.
  virtual void DiscardTransaction(Session& session) = 0;
  // RESET: the client listens to nothing any more, without being told. Parks.
  virtual void EndSubscriptions(Session& session) = 0;
  // CLIENT UNBLOCK: true when the client was blocked. Parks.
  virtual bool Unblock(ClientId id, bool with_error) = 0;
  // Keeps a client on its executor for good, and returns that; nullopt: there is no such client. Parks.
  virtual std::optional<uint32_t> Pin(ClientId id) = 0;
  virtual void SetPause(Pause pause) = 0;  // by CLIENT PAUSE and UNPAUSE; parks
  virtual Pause GetPause() = 0;            // as it was set
  virtual Pause PauseInForce() = 0;        // with what else holds writes back
  // MONITOR: the client sees every command that any executor runs from now on. Parks.
  virtual void BeginMonitor(Session& session) = 0;

 protected:
  ~ClientControl() = default;
};

}  // namespace norn
