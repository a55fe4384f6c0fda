#pragma once
// What a server reports about itself. It holds secrets (CONFIG GET, ACL LIST): only differences.h and restart_changes.h print it.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "net/peer/server_link.h"

namespace norn::net::compare {

using Tell = std::function<void(const std::string& line)>;
using Fields = InfoFields;

struct KeysOfType {
  uint64_t count = 0;
  std::string example;
  std::string example_db;
};

struct ServerFacts {
  // Returns a field of INFO; empty: there is none.
  std::string Info(std::string_view name) const;
  bool is_norn() const { return info.contains("norn_version"); }

  Fields info;
  // nullopt: the server refuses the query, and `refusals` says why.
  std::optional<Fields> settings;
  std::optional<Fields> users;  // with their rules
  Fields roles;                 // likewise; known if the users are
  std::optional<std::set<std::string>> indexes;
  std::map<std::string, uint64_t> calls;           // by the names of commands, in lower case
  std::set<std::string> lacked_commands;           // of those that it was asked about
  std::map<std::string, KeysOfType> lacked_types;  // which norn does not have
  std::vector<std::string> refusals;               // "CONFIG GET: NOPERM ..."
};

// Returns 0 if INFO has no such number.
uint64_t InfoNumber(const ServerFacts& facts, std::string_view name);
// Returns the bytes that the server counts against maxmemory.
uint64_t CountedMemory(const ServerFacts& facts);
// Returns the bytes of its keys and their tables.
uint64_t DataMemory(const ServerFacts& facts);

bool IsUnknownCommand(const Reply& reply);

// All of these park.
Fields ReadInfo(ServerLink& link, std::string_view section);
// All but lacked_commands and lacked_types.
ServerFacts ReadFacts(ServerLink& link);
void FindLackedCommands(ServerLink& link, const std::vector<std::string>& names,
                        ServerFacts* facts);
// Scans all keys.
void FindLackedTypes(ServerLink& link, const Tell& progress, ServerFacts* facts);

}  // namespace norn::net::compare
