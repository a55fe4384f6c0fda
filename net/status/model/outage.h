#pragma once
// The definition of a failover's outage, for the status, its page and `norn-sim explain`. An outage ends when the new primary is
// elected. BeginOfOutage finds its beginning from the signs that the caller has seen. Pure.

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

namespace norn::net::status {

// What an observer knows of a primary that stopped serving. Times are nanoseconds on one clock.
struct OutageSigns {
  static constexpr int64_t kNone = INT64_MAX;

  int64_t failed_ns = kNone;  // its process ended or froze, or an operator ordered the failover
  int64_t heard_ns = kNone;   // its last message before the failure
  int64_t missed_ns = kNone;  // it left a ping unanswered, was suspected, or reported trouble
};

struct OutageBegin {
  enum class Basis : uint8_t {
    kFailure,    // the outage began at that time
    kLastHeard,  // it began then, or up to a heartbeat later
    kFirstSign,  // it began then or earlier
  };

  int64_t at_ns = OutageSigns::kNone;
  Basis basis = Basis::kFirstSign;
};

constexpr OutageBegin BeginOfOutage(const OutageSigns& signs) {
  using enum OutageBegin::Basis;
  // A primary that was missed this long before its process ended had fallen silent first.
  constexpr int64_t kSameFailureNs = 1'000'000'000;
  const int64_t first_ns = std::min(signs.failed_ns, signs.missed_ns);
  if (signs.failed_ns != OutageSigns::kNone && signs.failed_ns - first_ns < kSameFailureNs)
    return {first_ns, kFailure};
  if (signs.heard_ns != OutageSigns::kNone && signs.heard_ns <= first_ns)
    return {signs.heard_ns, kLastHeard};
  return {first_ns, kFirstSign};
}

// The names of OutageBegin::Basis in NODESTATUS and in JSON.
inline constexpr auto kOutageBasisNames =
    std::to_array<std::string_view>({"failure", "last_heard", "first_sign"});

// Returns the words that follow the length of an outage.
constexpr std::string_view CountedFrom(OutageBegin::Basis basis) {
  return std::array{"counted from the failure", "counted from its last message",
                    "counted from the first sign"}
      .at(static_cast<size_t>(basis));
}

}  // namespace norn::net::status
