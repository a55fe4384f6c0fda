#pragma once
// Draws the requests of the typed client (typed_client.h). A run keeps to a few families of commands, so that commands meet values
// that earlier ones have built. Pure: the caller sends the requests.

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/prng.h"
#include "engine/families/drawn/random_commands.h"
#include "scenarios/testbed/workloads/reference/request_draw.h"

namespace norn::scenarios::workloads {

// What the scenario allows a client to draw.
struct TypedChoices {
  bool ttls = true;             // false: a node may evict a key with a TTL
  bool mixes_releases = false;  // only well-formed commands that the last release answers alike
  size_t large_bytes = 0;       // the sum of the values that may be larger than a few KB
  // Replicas answer reads and scripts without a redirect. The first request of a pipeline then has a write, which they refuse.
  bool replicas_serve_reads = false;
  // Options that differ between nodes, or over time.
  std::set<std::string> unsteady_options = {};
};

// Which commands a set of keys gets.
enum class Forms : uint8_t {
  kComparable,  // any two servers give the same replies and build the same values
  kAll,         // also those that depend on chance, a clock or a node's options
};

class TypedDraw {
 public:
  TypedDraw(TypedChoices choices, Prng prng);

  // All keys in the results begin with `prefix`.

  // Returns writes that give a key of each drawn family a drawn size, and perhaps a TTL.
  std::vector<DrawnRequest> Fill(const std::string& prefix);
  // Returns the request that begins a pipeline. Before it may come one that gives its key or its field a TTL.
  std::vector<DrawnRequest> Next(const std::string& prefix, Forms forms);
  // Returns a comparable command that changes nothing.
  DrawnRequest NextRead(const std::string& prefix);

  // Returns the key that the latest command of a family named first.
  std::string LatestKey(const std::string& prefix) const { return prefix + latest_key_; }
  const std::set<std::string_view>& families() const { return families_; }

 private:
  // The keys in the results of these begin with a placeholder.
  DrawnRequest DrawCommand(Forms forms, bool reads);
  DrawnRequest DrawLead(Forms forms);
  Words DrawFill(std::string_view family, const Words& start);
  std::string DrawBytes(std::string_view alphabet, size_t count);
  std::string DrawLife(int64_t unit_ms);

  TypedChoices choices_;
  Prng prng_;
  RandomCommands commands_;
  RandomCommands scripts_;
  std::set<std::string_view> families_;
  std::set<const DrawnForm*> generic_forms_;     // for keys of any type
  std::set<const DrawnForm*> forms_;             // of families_, and the generic ones
  std::set<const DrawnForm*> comparable_forms_;  // among forms_
  std::string latest_key_ = "k0";
};

}  // namespace norn::scenarios::workloads
