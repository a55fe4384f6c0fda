#pragma once
// The value of a RESTORE, from its payload. That needs no key, so a long payload is decoded before the command takes its token, in
// pieces between which other clients are served.

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/base/byte_buffer.h"
#include "engine/base/knob.h"
#include "engine/base/request_budget.h"
#include "engine/base/work_pace.h"
#include "engine/command/command.h"

namespace norn {

inline constexpr Knob kLongPayloadBytes("long-payload-bytes", 32 * 1024);

// Requires args that have passed the arity check.
inline bool HasLongPayload(const CommandSpec& spec, std::span<const std::string_view> args) {
  return spec.Has(kTakesPayload) && args[3].size() >= kLongPayloadBytes.value();
}

// Each function parks or throws if `pace` does.
class RestoredValue {
 public:
  // Checks and decodes `payload`, unless `memory` refuses its value.
  RestoredValue(std::string_view payload, const TypeRules& rules, const WorkPace& pace,
                bool from_primary, RequestBudget& memory);

  // Why the payload is refused; empty if it is not.
  std::string_view error() const { return error_; }

  // Returns the payload that replicas and the log get, which is made at the first call. Requires the value.
  std::string_view Propagated(std::string_view key, const config::DataOptions& options,
                              int64_t now_ms, const WorkPace& pace);
  // Requires the value, which is gone afterwards.
  DetachedValue Take();
  // Frees the value if it is still here.
  void Discard(WorkPace pace);

 private:
  std::optional<DetachedValue> value_;
  std::string error_;
  size_t payload_bytes_;
  ByteBuffer propagated_;
};

}  // namespace norn
