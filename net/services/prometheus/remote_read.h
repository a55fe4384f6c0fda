#pragma once
// Answers a ReadRequest, in the form that its client prefers.
//
//   STREAMED_XOR_CHUNKS   each series is sent as soon as it is read
//   SAMPLES               begins with its length, so all series are read first. They stay in the node's compressed form, and are
//                         expanded while they are sent

#include <string_view>

#include "net/services/prometheus/call.h"
#include "net/services/prometheus/local_client.h"
#include "net/services/prometheus/turns.h"

namespace norn::net {

// Begins the response of `call` and sends its body; the caller ends it. Requires that `turn` is taken, and releases it while it waits
// for the client or for another node. Parks, and throws HttpError.
void AnswerReadRequest(std::string_view message, HttpCall& call, LocalClient& client, Turn& turn);

}  // namespace norn::net
