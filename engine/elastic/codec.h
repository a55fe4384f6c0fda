#pragma once
// What nodes ask each other on behalf of the controller (CLUSTER ELASTIC PEER), as values and as bytes. Any input is survived.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/elastic/plan.h"
#include "engine/elastic/survey.h"

namespace norn::elastic {

struct Request {
  enum class Kind : uint8_t {
    kReport,   // with weights, if `weigh`
    kStep,     // `step`, after the report with `ticket`
    kStatus,   // to the controller: the text of CLUSTER ELASTIC STATUS
    kDrain,    // to the controller, which changes the list one `name` at a time
    kUndrain,  // likewise
    kHello,    // is the sender a member? It still claims `slots` with `epoch`
    kRelease,  // to the sender's primary: take the sender out of the in-sync set
  };

  Kind kind = Kind::kReport;
  bool weigh = false;
  uint64_t ticket = 0;
  Step step = {};
  std::string name = {};
  std::vector<SlotRange> slots = {};
  uint64_t epoch = 0;

  bool operator==(const Request&) const = default;
};

struct Response {
  enum class Verdict : uint8_t { kOk, kRefused, kStranger };

  Verdict verdict = Verdict::kOk;
  std::string text = {};  // the status, or why the request is refused
  std::optional<Report> report = {};

  bool operator==(const Response&) const = default;
};

std::string Encode(const Request& request);
std::string Encode(const Response& response);
// Both return nullopt if the bytes are malformed, or of a later format.
std::optional<Request> DecodeRequest(std::string_view bytes);
std::optional<Response> DecodeResponse(std::string_view bytes);

}  // namespace norn::elastic
