#pragma once
// The fields that only recordings before 0.6.0 use. They keep their place in a member's state (state_fields.h).

#include <cstdint>
#include <optional>

#include "engine/base/time.h"
#include "engine/cluster/names/history.h"

namespace norn::cluster {

struct OldLineage {
  struct Past {
    uint64_t term = 0;
    bool of_shard = true;
  };
  Past now;
  Past kept;
  bool shares = false;
  bool began_uncopied = false;
};
struct OldStart {
  std::optional<Instant> listens_since;
  std::optional<Instant> told_at;
  uint64_t passed_over = 0;
  bool has_snapshot = false;
  std::optional<History> files;
};

}  // namespace norn::cluster
