#pragma once
// Which clients CLIENT LIST shows and CLIENT KILL closes, and the line that describes one.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/users.h"
#include "engine/command/node_control.h"
#include "engine/config/fwd.h"

namespace norn {

// As the TYPE filter names them; kPrimary is the link to the primary, which is no client here.
enum class ClientType : uint8_t { kNormal, kReplica, kPubSub, kPrimary };

// Properties that a filter can require or, with NOT- before the option, exclude.
struct ClientTraits {
  std::optional<std::vector<uint64_t>> ids;  // ascending; a client has one of them
  std::optional<ClientType> type;
  std::optional<int64_t> db;
  std::optional<std::string> peer_address;
  std::optional<std::string> local_address;
  std::optional<std::string> ip;
  std::optional<std::string> user;
  std::optional<std::string> name;
  std::optional<std::string> library_name;
  std::optional<std::string> library_version;
  std::optional<std::string> flags;         // letters; a client has all of them
  std::optional<std::string> capabilities;  // likewise
  std::optional<bool> endpoint;             // it came by an endpoint's port
};

// All given conditions must hold.
struct ClientFilter {
  ClientTraits required;
  ClientTraits excluded;
  int64_t age_s_min = 0;
  int64_t idle_s_min = 0;
  bool skip_self = false;

  bool Matches(const ClientInfo& client, ClientId self) const;
};

// Reads pairs of option and value (ID and NOT-ID take several values) into `filter`. Returns the error to reply; empty: fine.
std::string ParseClientFilter(std::span<const std::string_view> words, const acl::Users& users,
                              int64_t databases, ClientFilter& filter);

// One line of CLIENT LIST, without its newline.
std::string ClientLine(const ClientInfo& client);
// The same for the server's log, where hide-user-data-from-log leaves out what clients say about themselves.
std::string ClientLogLine(ClientInfo client, const config::Options& options);

// `text`, or a word in its place where hide-user-data-from-log says so.
std::string_view ForLog(std::string_view text, const config::Options& options);

}  // namespace norn
