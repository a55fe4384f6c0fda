#include "engine/elastic/codec.h"

#include <gtest/gtest.h>

#include <cmath>

namespace norn::elastic {
namespace {

Response FullResponse() {
  return {.verdict = Response::Verdict::kRefused,
          .text = "why",
          .report = Report{.ticket = UINT64_MAX,
                           .zone = "a",
                           .host = "h",
                           .primary = "p",
                           .slots = {{SlotId{0}, SlotId{0}}, {SlotId{2}, SlotId{16383}}},
                           .duty = Duty::kRetired,
                           .retired_at = "7",
                           .has_keys = true,
                           .offset = 9,
                           .in_step = true,
                           .moving = true,
                           .open_slot = SlotId{5},
                           .targets = {"t"},
                           .slots_leaving = 3,
                           .slots_copied = 2,
                           .setback = "s",
                           .write_refusal = "w",
                           .used = {1, 0.5},
                           .limit = {2, 4},
                           .rise_bytes_per_s = 8,
                           .weights = {{{SlotId{0}, 1, 2}, {SlotId{16383}, 3, 4}}},
                           .largest_keys = {std::string("\0k", 2)},
                           .busiest_keys = {"b"}}};
}

TEST(ElasticCodec, ReadsWhatItWrote) {
  const Request request{.kind = Request::Kind::kStep,
                        .weigh = true,
                        .ticket = 5,
                        .step = {.kind = Step::Kind::kGive,
                                 .node = "n",
                                 .primary = "p",
                                 .offset = 1,
                                 .gifts = {{"t", SlotSet::All()}},
                                 .version = "v"},
                        .name = "x",
                        .slots = {{SlotId{3}, SlotId{4}}},
                        .epoch = 6};
  EXPECT_EQ(DecodeRequest(Encode(request)), request);
  EXPECT_EQ(DecodeResponse(Encode(FullResponse())), FullResponse());
}

TEST(ElasticCodec, RefusesEveryPrefixAndATail) {
  const std::string bytes = Encode(FullResponse());
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(DecodeResponse(bytes.substr(0, size)));
  EXPECT_FALSE(DecodeResponse(bytes + "x"));
}

TEST(ElasticCodec, RefusesAmountsThatThePlannerCouldNotCompare) {
  for (const double amount : {-1.0, std::nan(""), HUGE_VAL}) {
    Response response = FullResponse();
    response.report->used.load = amount;
    EXPECT_FALSE(DecodeResponse(Encode(response)));
  }
}

TEST(ElasticCodec, RefusesALimitOfLessThanOneByteOrThread) {
  for (const auto resource : {&Use::bytes, &Use::load}) {
    Response response = FullResponse();
    for (const double limit : {5e-324, 1e-300, 0.5}) {
      response.report->limit.*resource = limit;
      EXPECT_FALSE(DecodeResponse(Encode(response))) << limit;
    }
    for (const double limit : {0.0, 1.0}) {
      response.report->limit.*resource = limit;
      EXPECT_EQ(DecodeResponse(Encode(response)), response) << limit;
    }
  }
}

}  // namespace
}  // namespace norn::elastic
