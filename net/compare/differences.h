#pragma once
// What clients and operators would find changed if `coming` took the place of `old`. No line has a password or the hash of one.
//
// Pure.

#include <cstdint>
#include <string>
#include <vector>

#include "net/compare/server_facts.h"

namespace norn::net::compare {

struct Findings {
  std::vector<std::string> differences;  // and what could not be compared
  std::vector<std::string> notes;        // need no fix
};

std::string ShownMegabytes(uint64_t bytes);

// Returns a line on the calls with keys of several slots that the server has counted; "": it has counted none.
std::string DescribeCrossSlot(const ServerFacts& server);

// Returns the commands that both servers are to be asked about: those in use, and those that operators commonly disable.
std::vector<std::string> CommandsToLookUp(const ServerFacts& old);

// Whether `coming` has a whole copy of the data of `old`, and so knows all of its types.
bool HasCopy(const ServerFacts& old, const ServerFacts& coming);

Findings FindDifferences(const ServerFacts& old, const ServerFacts& coming);

}  // namespace norn::net::compare
