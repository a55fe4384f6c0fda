#pragma once
// A write of the primary that its replica cannot do. The data here is then no state of the primary's: a replica that counted the
// command as applied would differ from it at the same offset, and nobody would know.
//
//   M1  Neither offset nor replication id speak for the data behind a missed write.
//   M2  Another copy has what the write did. It is fetched by itself where it can cure (the data had differed), and then not
//       again for an hour; else the link waits for an order (bounded_full_syncs).
//
// Pure; belongs to executor 0.

#include <cstdint>
#include <string>

#include "engine/base/time.h"
#include "engine/config/option_values.h"

namespace norn {

struct MissedWrite {
  std::string command;  // without its arguments: they are users' data
  std::string reason;
  bool lasting = false;  // this node cannot do it whatever its data is
};

class MissedWritePolicy {
 public:
  enum class Next : uint8_t {
    kCopy,  // a full copy, at once
    kWait,  // the link stays down until it is ordered to try again
    kExit,  // propagation-error-behavior wants the process to end
  };
  Next Judge(const MissedWrite& missed, config::PropagationError behavior, Instant now);

 private:
  Instant next_copy_ = Instant::Past();
};

}  // namespace norn
