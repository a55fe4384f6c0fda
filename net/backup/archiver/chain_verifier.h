#pragma once
// ChainVerifier: checks, a little at a time, that the end of a live history can be restored with the keys of its node.
//
// Each step reads the base's record and the first bytes of some parts. It also reads a few objects in full, in turn, within a budget of
// bytes. The chain is listed again at each step at first, and ever more rarely as it proves stable.
//
// It runs in jobs of one StoreWorker.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/time.h"
#include "net/backup/archive/catalog.h"
#include "net/backup/archive/sealed_store.h"

namespace norn::net::archive {

class ChainVerifier {
 public:
  static constexpr Duration kStepPeriod = Duration::Seconds(10);

  struct Request {
    std::string history;
    StreamOffset offset = 0;
    std::optional<BaseName> base = {};  // that the writer relies on; nullopt: any
    Instant now = {};
  };

  // NotFound, or IsUnreadable: the offset cannot be restored. Any other error: the store does not tell. Parks.
  absl::Status Step(SealedStore& store, const Request& request);

  // What the last step has found. The first two require that it has succeeded.
  const BaseName& base() const { return chain_.base; }
  bool has_old_key() const { return has_old_key_; }
  bool has_record() const { return has_record_; }

 private:
  struct LinkedSegment {
    size_t link;
    SegmentName name;
  };

  absl::Status List(SealedStore& store, const Request& request);
  absl::Status CountParts(SealedStore& store);
  absl::Status ProbeBase(SealedStore& store);
  absl::Status ReadSome(SealedStore& store);

  Chain chain_;
  std::vector<LinkedSegment> segments_;
  uint64_t parts_ = 0;
  bool has_record_ = true;
  bool has_old_key_ = false;
  Instant stable_since_;
  Instant list_at_ = Instant::Past();
  uint64_t probed_parts_ = 0;
  uint64_t next_part_ = 0;  // to be read in full, and after the last one the segments
  StreamOffset next_offset_ = 0;
  int64_t spent_bytes_ = 0;
};

}  // namespace norn::net::archive
