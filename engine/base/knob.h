#pragma once
// Thresholds that a simulated run may lower, so that little data and little time reach the code beyond them.
//
//   constexpr Knob kKeysScannedAtOnce("index-scan-keys", 1024);
//   if (seen < kKeysScannedAtOnce.value()) ...
//
// No value of a knob may change what a client is promised. norn-server never sets one. Each id has a row in knob.cc.

#include <cstddef>
#include <map>
#include <span>
#include <string_view>

namespace norn {

struct KnobRow {
  std::string_view id;
  size_t least;  // that the code works with; at least 1
  std::string_view summary;
};

std::span<const KnobRow> KnobTable();

// Returns nullptr for an unknown id.
const KnobRow* FindKnob(std::string_view id);

// Values by id. Other knobs keep the value that the code gives them.
using KnobSettings = std::map<std::string_view, size_t>;

class Knob {
 public:
  consteval Knob(std::string_view id, size_t usual) : id_(id), usual_(usual) {}

  size_t value() const { return any_set ? Lookup(id_, usual_) : usual_; }

  // Sets the knobs of the whole process. Requires: no node runs in it; each id has a row, which allows the value.
  static void SetAll(const KnobSettings& settings);

 private:
  // Requires: `id` has a row.
  [[gnu::cold]] static size_t Lookup(std::string_view id, size_t usual);

  static inline constinit bool any_set = false;

  std::string_view id_;
  size_t usual_;
};

}  // namespace norn
