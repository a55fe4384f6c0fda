#pragma once
// What the commands of one connection mean to an onlooker: their names and keys, whether they write, and which belong to a transaction.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/tools/serve/write_book.h"

namespace norn::scenarios {

struct Request {
  struct Command {
    std::string name;  // in lower case
    bool writes = false;
    std::vector<std::string> keys = {};
  };

  std::vector<Command>
      commands;  // one; of EXEC, those of the transaction and then itself, with all their keys
  bool queued = false;  // it waits for EXEC
  bool ends_pairing =
      false;             // from here on a command may have no reply, or many: SUBSCRIBE, MONITOR
  bool empties = false;  // FLUSHALL and its kin
  bool blocks = false;   // it may wait for another client: BLPOP
  bool sets_up =
      false;  // it concerns the connection or the cluster's layout, and no data: HELLO, CLUSTER SLOTS
  std::string shown;    // shortened; of a transaction that writes, its writes
  uint64_t number = 0;  // among the commands that Relay lists; 0: it is none of them
  // Of what runs now and writes.
  std::vector<WriteBook::KeyName> written;
  std::string text;  // shortened
  uint64_t hash = 0;

  bool writes() const { return !text.empty(); }
};

class RequestReader {
 public:
  // The next command of the connection. Requires a word.
  Request Read(std::span<const std::string_view> words);

 private:
  void AddWrite(std::span<const std::string_view> words, const Request::Command& command,
                Request& request) const;

  int64_t db_ = 0;
  std::optional<Request> transaction_;  // since MULTI
};

// The commands that give a new connection the state of an old one, as a client repeats them when it reconnects.
class Handshake {
 public:
  // Takes each request of the connection.
  void Add(const Request& request, std::string_view bytes);

  // False within a transaction, and with state that these commands do not restore.
  bool restores_state() const { return complete_ && !in_transaction_; }
  const std::string& bytes() const { return bytes_; }
  size_t commands() const { return commands_; }

 private:
  std::string bytes_;
  size_t commands_ = 0;
  bool complete_ = true;
  bool in_transaction_ = false;  // from WATCH or MULTI on
};

}  // namespace norn::scenarios
