#pragma once
// What other nodes said for the next command of an endpoint's client. net/push asks them before the command takes its tokens, and
// the handler adds their answers to its own.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "engine/session/session.h"

namespace norn {

struct Hearsay {
  struct Place {
    std::string node;
    uint32_t executor = 0;
  };

  std::map<std::string, uint64_t, std::less<>> counts;  // of subscribers, by channel
  std::set<std::string> names;                          // of channels or patterns
  std::optional<Place> redirect;                        // of the client that REDIRECT names
  bool begins_tracking = false;                         // so the client has nothing cached
  // A run of PUBLISH shares one. It holds while Session::commands_processed is below this.
  uint64_t until_command = 0;
};

inline uint64_t HeardCount(const Session& session, std::string_view channel) {
  if (session.hearsay == nullptr) return 0;
  const auto found = session.hearsay->counts.find(channel);
  return found == session.hearsay->counts.end() ? 0 : found->second;
}

}  // namespace norn
