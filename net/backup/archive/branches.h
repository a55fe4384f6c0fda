#pragma once
// Finds where an owner's data has lost archived writes: a shard came back empty or from older files, failed over to a replica that
// was behind, or was lost and had its slots assigned to another.
//
// Both functions park, and require that the ends of the logs are listed.

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "net/backup/archive/restore_plan.h"

namespace norn::net::archive {

struct Branch {
  enum class Cause : uint8_t { kEmpty, kOlderFiles, kFailover, kReassigned };

  std::string Describe() const;

  const ArchivedHistory* history = nullptr;  // that lacks the writes
  const ArchivedHistory* lost = nullptr;     // that has them
  Cause cause = Cause::kEmpty;
  SlotSet slots = {};
  int64_t unix_ms = 0;
};

// Returns those that concern the scope's slots, each shard's in their order.
absl::StatusOr<std::vector<Branch>> FindBranches(const PlanScope& scope);

// Histories of norn 0.5.0 do not tell their owners. Describes two that had the same slots at the same time, or returns "".
std::string DescribeLegacyRivals(const PlanScope& scope);

}  // namespace norn::net::archive
