#include "net/backup/tool/typed_time.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "net/wire/utc_time.h"

namespace norn::net::backup {
namespace {

// In Berlin, at 2026-12-29T14:08:00Z. Summer time has ended on October 25.
std::string TypedInBerlin(std::string_view text) {
  const LocalClock clock{1798553280000,
                         [](int64_t unix_s) { return unix_s < 1792890000 ? 7200 : 3600; }};
  const absl::StatusOr<int64_t> unix_ms = ParseTypedTime(text, clock);
  return unix_ms.ok() ? IsoTime(*unix_ms) : std::string(unix_ms.status().message());
}

TEST(TypedTime, TakesWhatPeopleTypeAndLogsPrint) {
  for (const char* text :
       {"2026-12-29 14:03:00Z", "2026-12-29t14:03z", "2026-12-29 14:03 UTC",
        "2026-12-29T15:03:00+0100", "2026-12-29 14:03:00+00", "2026-12-29 08:33 -05:30",
        "2026-12-29 14:03:00 +0000 UTC", "Tue, 29 Dec 2026 14:03:00 GMT",
        "29 Dec 2026 15:03:00.000", "77:M 29 Dec 2026 15:03:00.000 - 5 clients",
        "77:S 2026-12-29T15:03:00.000+01:00 * Ready", "1798552980", "@1798552980.0",
        "1798552980000", "-5m", "-4m60s", "-300000ms", "5 minutes ago"}) {
    EXPECT_EQ(TypedInBerlin(text), "2026-12-29T14:03:00.000Z") << text;
  }
  EXPECT_EQ(TypedInBerlin("1 Oct 2026 2:00:01.25"), "2026-10-01T00:00:01.250Z");
}

TEST(TypedTime, NamesAnAmbiguity) {
  using ::testing::HasSubstr;
  EXPECT_THAT(TypedInBerlin("2026-12-29 14:03"), HasSubstr("T13:03:00.000Z or 2026-12-29T14:03"));
  EXPECT_THAT(TypedInBerlin("25 Oct 2026 02:30:00.000"),
              HasSubstr("T00:30:00.000Z or 2026-10-25T01:30"));
  for (const char* text : {"14:03", "2026-12-29", "5m", "20261229", "2026-12-29 14:03 CST"}) {
    EXPECT_THAT(TypedInBerlin(text), HasSubstr("is ambiguous")) << text;
  }
  for (const char* text : {"", "-", "-5", "-5 months", "-999999999w", "2026-02-30 14:03Z",
                           "2026-12-29 24:03Z", "2026-12-29 14:03+99"}) {
    EXPECT_THAT(TypedInBerlin(text), HasSubstr("is neither")) << text;
  }
}

}  // namespace
}  // namespace norn::net::backup
