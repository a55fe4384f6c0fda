#pragma once
// What nodes tell each other about their State, and what they store of it, as values and as bytes.
//
//   C1  Records travel only in requests, whose sender has logged in. A response holds hints: without cluster-secret it may come from
//       a stranger. A node that has more than a request shows sends a request of its own.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/shared_config/state.h"

namespace norn::shared_config {

struct Request {
  enum class Step : uint8_t {
    kCompare,  // merge `state`, and compare digests
    kPromise,  // the same, with a promise for `version` (turn.h)
    kCheck,    // say whether `state` could be put into force; merge nothing
    kCommit,   // as kCompare; report what is not in force of `version`
    kCache,    // compile `scripts`
  };
  enum class Part : uint8_t {
    kDelta,     // `state` is a part of the sender's, perhaps empty
    kWhole,     // it is all; a receiver that has more sends kReturned before it responds
    kReturned,  // it is all, and nothing is to be sent back
  };

  bool operator==(const Request&) const = default;

  Step step = Step::kCompare;
  Part part = Part::kDelta;
  uint64_t digest = 0;    // of the sender's state
  uint64_t finished = 0;  // the sender needs no promise up to this version
  uint64_t version = 0;   // of the change; with kCache the sender's floor of scripts
  State state = {};
  // With kCommit: the nodes that the sender tells. The receiver tells the others that it reaches.
  std::vector<std::string> told = {};
  std::vector<std::string> scripts = {};
};

struct Response {
  enum class Verdict : uint8_t {
    kDone,     // and each of the two has what the other had
    kDiffers,  // send the whole state
    kTaken,    // no promise: another node has the turn, or the version is not above `clock`
    kRefused,  // see `why`
  };

  bool operator==(const Response&) const = default;

  Verdict verdict = Verdict::kDone;
  bool stored = false;   // state and clock are on disk; with kCommit also T3 of turn.h
  bool sees_up = false;  // the responder will pass later changes on to the sender
  uint64_t clock = 0;
  std::string run = {};  // differs after a restart
  std::string why = {};
  // With kPromise: a primary's libraries. With kCheck, from 0.8.0 on: the tombstones that `state` forgets, and the responder needs.
  std::vector<std::string> names = {};
};

std::string Encode(const Request& request);
std::string Encode(const Response& response);
// Return nullopt if the bytes are malformed, or of a later format.
std::optional<Request> DecodeRequest(std::string_view bytes);
std::optional<Response> DecodeResponse(std::string_view bytes);

uint64_t DigestOf(const State& state);

// The file: "norn-shared", its format, the id of its node, the clock, the state, and a checksum.
struct Stored {
  bool operator==(const Stored&) const = default;

  std::string node = {};
  uint64_t clock = 0;
  State state = {};
};
std::string EncodeFile(std::string_view node, uint64_t clock, const State& state);
// An empty file holds nothing. InvalidArgument: it is damaged, or of a later release.
absl::StatusOr<Stored> DecodeFile(std::string_view bytes);

}  // namespace norn::shared_config
