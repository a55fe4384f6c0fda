#pragma once
// A mark is one moment of all shards. Any node makes it by asking every primary (NODEARCHIVE), in four rounds:
//
//   probe   is the shard being archived, and to which nodes is it moving keys? This also opens the links.
//   hold    hold back writes for at most `hold_ms`, and answer when those that had begun are over
//   cut     take a sample and let writes go on
//   await   answer when the archive can restore that sample
//
//   M1  No cut is sent before every hold is answered, and a cut succeeds only while its hold lasts. So there is a moment at which every
//       shard had the data of its cut. A single shard needs no hold.
//   M2  The mark is stored only if each slot has exactly one owner at the cuts, and after every await.
//
// Pure. Decoders return nullopt for malformed bytes, and for those of a later format.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "net/backup/archive/records.h"

namespace norn::net::archive {

inline constexpr int64_t kMarkHoldMaxMs = 500;

struct MarkRequest {
  enum class Step : uint8_t { kProbe, kHold, kCut, kAwait };

  Step step = Step::kProbe;
  uint64_t attempt = 0;         // random; it ties a cut to its hold
  int64_t hold_ms = 0;          // 0 in a cut: there was no hold
  ShardPosition position = {};  // to await
};

struct MarkResponse {
  std::string refusal = {};  // empty: the step is done
  ShardPosition position = {};
  std::vector<std::string> migration_targets = {};
};

std::string EncodeMarkRequest(const MarkRequest& request);
std::string EncodeMarkResponse(const MarkResponse& response);
std::optional<MarkRequest> DecodeMarkRequest(std::string_view bytes);
std::optional<MarkResponse> DecodeMarkResponse(std::string_view bytes);

// M2. Returns why these cuts are no mark, or "".
std::string WhyNoMark(const std::vector<ShardPosition>& cuts);

}  // namespace norn::net::archive
