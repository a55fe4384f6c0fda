#pragma once
// The two fibers of a link, at either end: the caller reads, and a second one writes the outbox.

#include <memory>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/env/env.h"
#include "net/endpoint/outbox.h"

namespace norn::net::endpoint {

struct PumpInput {
  std::string_view first = {};  // bytes that were read before
  // Returns until when the next read may wait.
  absl::FunctionRef<Instant()> deadline;
  // Called when that deadline has passed. Returns false to end the link. Must not park.
  absl::FunctionRef<bool()> is_patient;
  // Takes from the front of the input. Returns false to end the link. Must not park.
  absl::FunctionRef<bool(std::string_view* input)> take;
};

// Returns when the link has ended; the connection is closed then, and the outbox stopped. Parks.
void Pump(env::Executor& executor, env::Stream& connection, Outbox& outbox, const PumpInput& input);

// Gives the whole frames at the front of `input` to `on_frame`. Returns false if one is malformed or refused.
inline bool TakeFrames(std::string_view* input, absl::FunctionRef<bool(const Frame&)> on_frame) {
  for (Frame frame;;) {
    const FrameResult result = TakeFrame(input, &frame);
    if (result != FrameResult::kFrame) return result == FrameResult::kMore;
    if (!on_frame(frame)) return false;
  }
}

}  // namespace norn::net::endpoint
