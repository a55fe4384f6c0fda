#pragma once
// What other nodes said for the next command of an endpoint's client. net/endpoint/push asks them before the command takes its tokens, and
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

struct RemoteAnswers {
  struct Place {
    std::string node;
    uint32_t executor = 0;
  };

  std::map<std::string, uint64_t, std::less<>> counts;  // of subscribers, by channel
  std::set<std::string> names;                          // of channels or patterns
  std::optional<Place> redirect;                        // of the client that REDIRECT names
  bool begins_tracking = false;                         // so the client has nothing cached
  bool reads_at_replicas = false;                       // for ClientTracking

  uint64_t CountOf(std::string_view channel) const {
    const auto found = counts.find(channel);
    return found == counts.end() ? 0 : found->second;
  }
};

inline uint64_t RemoteCount(const Session& session, std::string_view channel) {
  return session.endpoint.remote_answers == nullptr
             ? 0
             : session.endpoint.remote_answers->CountOf(channel);
}

}  // namespace norn
