#pragma once
// Who norn says it is, in one place.

#include <string_view>

namespace norn {

inline constexpr std::string_view kVersion = "0.8.0";
// As INFO and HELLO name the server: clients that know Valkey look for it. norn_version in INFO tells them apart.
inline constexpr std::string_view kServerName = "valkey";
// The level of the protocol and commands that clients probe for; the one that Valkey reports.
inline constexpr std::string_view kRedisVersion = "7.2.4";
// The Valkey whose commands these are, for clients that ask INFO or HELLO for it.
inline constexpr std::string_view kValkeyVersion = "9.1.0";
// As a replica names itself to its primary, which chooses by it what to send: from 8.0 on CLUSTER SETSLOT, from 9.0 on snapshots of
// version 80 and fields of hashes with deadlines.
inline constexpr std::string_view kReplicaVersion = "9.0.0";

}  // namespace norn
