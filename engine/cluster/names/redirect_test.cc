#include "engine/cluster/names/redirect.h"

#include <gtest/gtest.h>

namespace norn::cluster {
namespace {

TEST(RedirectText, ReadsBackAsWritten) {
  const Redirect moved{Redirect::Kind::kMoved, SlotId{16383}, "10.0.0.2:6379"};
  const Redirect ask{Redirect::Kind::kAsk, SlotId{0}, "?:7000"};
  EXPECT_EQ(moved.ErrorText(), "MOVED 16383 10.0.0.2:6379");
  EXPECT_EQ(ask.ErrorText(), "ASK 0 ?:7000");
  EXPECT_EQ(Redirect::FromError(moved.ErrorText()), moved);
  EXPECT_EQ(Redirect::FromError(ask.ErrorText()), ask);
}

TEST(RedirectText, OtherErrorsAreNoRedirects) {
  for (const char* error : {"", "MOVED", "MOVED 7", "MOVED x h:1", "ASK 16384 h:1", "ASKING 7 h:1",
                            "ERR MOVED 7 h:1"}) {
    EXPECT_FALSE(Redirect::FromError(error)) << error;
  }
}

TEST(RedirectText, TheLastColonEndsTheHost) {
  const Redirect ipv6{.endpoint = "::1:7000"};
  EXPECT_EQ(ipv6.host(), "::1");
  EXPECT_EQ(ipv6.port(), 7000);
  EXPECT_EQ(Redirect{.endpoint = ":7000"}.host(), "");
  EXPECT_EQ(Redirect{.endpoint = "7000"}.port(), 0);
  EXPECT_EQ(Redirect{.endpoint = "h:65537"}.port(), 0);
}

}  // namespace
}  // namespace norn::cluster
