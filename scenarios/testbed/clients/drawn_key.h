#pragma once
// A key whose name, type, size and TTLs are drawn, the commands that write it, and what it must then hold.
//
// Each write adds elements that no other write has, all at once. So a value shows which writes it has, whichever of them were lost, and
// everything else about it is known exactly. Pure: the caller sends the commands.

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/prng.h"
#include "net/wire/reply_parser.h"
#include "scenarios/testbed/checkers/history/cluster_history.h"

namespace norn::scenarios {

// What a key may draw.
struct KeyChoices {
  int64_t now_unix_ms = 0;
  bool ttl = true;           // a TTL ends years after the run, but lets a node evict the key
  bool large_values = true;  // of up to 300 KB
  bool recent_types = true;  // JSON, and fields with TTLs
};

class DrawnKey {
 public:
  // A transaction and a script also set the key's TTL, if it has one.
  enum class Form : uint8_t { kCommand, kTransaction, kScript };

  struct Content {
    std::string wrong;  // "": the key is exactly what `writes` make of it
    std::set<WriteId> writes = {};
  };

  // The name begins with `prefix`.
  DrawnKey(std::string prefix, const KeyChoices& choices, Prng& prng);

  const std::string& name() const { return name_; }
  // Returns the name, the type and the TTLs, for messages.
  std::string Describe() const;

  // Returns the commands of a new write. A write that `fills` has the key's drawn size, and any other a few bytes.
  std::vector<Words> Write(WriteId id, Form form, bool fills);
  // Returns the commands that read all of the key.
  std::vector<Words> Reads() const;
  // Takes the replies to Reads, in either protocol. Requires: no Write since then. The key's expiry may be off by `slack_ms`.
  Content Verify(std::span<const net::Reply> replies, int64_t slack_ms) const;

 private:
  enum class Type : uint8_t { kString, kList, kSet, kIntegers, kHash, kSortedSet, kStream, kJson };
  // A field and its value, a member and its score, or an element and "".
  using Element = std::pair<std::string, std::string>;

  struct Size {
    size_t elements = 1;
    size_t element_bytes = 0;
  };
  struct Written {
    WriteId id = 0;
    Size size;
    bool sets_ttl = false;
    bool sets_field_ttl = false;
  };

  Size DrawSize(bool may_be_large, Prng& prng) const;
  std::vector<Element> ElementsOf(const Written& write) const;
  std::vector<Element> ElementsIn(const net::Reply& value) const;
  Words CommandOf(const Written& write) const;
  Content VerifyValue(const net::Reply& value) const;
  std::string VerifyTtls(std::span<const net::Reply> replies, const std::set<WriteId>& present,
                         int64_t slack_ms) const;

  std::string name_;
  Type type_ = Type::kString;
  Size size_;
  bool is_binary_ = false;       // its elements have any bytes
  int64_t expiry_ms_ = 0;        // Unix time; 0: none
  int64_t field_expiry_ms_ = 0;  // of the fields of every other write to a hash; 0: none
  std::vector<Written> writes_;
};

}  // namespace norn::scenarios
