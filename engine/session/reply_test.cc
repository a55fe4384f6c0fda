#include "engine/session/reply.h"

#include <gtest/gtest.h>

#include <string>

#include "absl/functional/function_ref.h"

namespace norn {
namespace {

// Calls `write` with each number of bytes that a full buffer may have left.
void WriteAtLimit(absl::FunctionRef<void(ReplyWriter& reply, const std::string& filling)> write) {
  constexpr size_t kLimitBytes = 512;
  for (size_t left = 0; left < 8; ++left) {
    ByteLimit limit{.bytes_max = kLimitBytes};
    ByteBuffer out;
    out.set_limit(&limit);
    ReplyWriter reply(out, Resp::k2);
    write(reply, std::string(kLimitBytes - left, 'x'));
    EXPECT_TRUE(out.exceeded()) << left;
    EXPECT_LE(out.size(), kLimitBytes) << left;
  }
}

TEST(ReplyWriter, AnErrorMayReachTheLimit) {
  WriteAtLimit([](ReplyWriter& reply, const std::string& filling) {
    reply.Raw(filling);
    reply.Error("ERR one line too many");
  });
}

TEST(ReplyWriter, ADeferredHeaderMayReachTheLimit) {
  WriteAtLimit([](ReplyWriter& reply, const std::string& filling) {
    const ReplyWriter::Deferred begun = reply.BeginDeferred();
    reply.Raw(filling);
    reply.EndArray(begun, 1'000'000);
  });
}

TEST(ReplyWriter, AnErrorIsOneLine) {
  ByteBuffer out;
  ReplyWriter(out, Resp::k2).Error("ERR a\r\nb");
  EXPECT_EQ(out.view(), "-ERR a  b\r\n");
}

}  // namespace
}  // namespace norn
