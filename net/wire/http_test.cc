// Bodies in chunks, and what tells a web page from other clients.

#include "net/wire/http.h"

#include <gtest/gtest.h>

#include <string>

namespace norn::net {
namespace {

TEST(ChunkDecoder, TakesABodyInAnyPortions) {
  constexpr std::string_view kBody = "3;x=y\r\na\r\n\r\nA\r\n0123456789\r\n0\r\nSum: 1\r\n\r\n";
  for (size_t portion = 1; portion <= kBody.size(); ++portion) {
    ChunkDecoder decoder;
    std::string body;
    for (size_t at = 0; at < kBody.size(); at += portion) {
      const bool last = at + portion >= kBody.size();
      ASSERT_EQ(decoder.Feed(kBody.substr(at, portion), &body),
                last ? ChunkDecoder::Result::kDone : ChunkDecoder::Result::kMore);
    }
    EXPECT_EQ(body, "a\r\n0123456789");
  }
}

TEST(ChunkDecoder, RefusesWhatIsNoChunk) {
  for (const std::string& bytes :
       std::initializer_list<std::string>{"x\r\n", "\r\n", "-1\r\n", "1\na", "1\r\nab\r\n",
                                          "10000000000000000\r\n", std::string(5000, '0')}) {
    std::string body;
    EXPECT_EQ(ChunkDecoder().Feed(bytes, &body), ChunkDecoder::Result::kMalformed) << bytes;
  }
}

TEST(HttpRequest, TellsPagesAndBrowsersFromOtherClients) {
  struct Case {
    std::string headers;
    bool from_page;
    bool by_name;
  };
  for (const Case& one : std::initializer_list<Case>{
           {"Host: norn.example:9121\r\nUser-Agent: Prometheus/2.42.0", false, false},
           {"Host: 127.0.0.1:9121\r\nOrigin: null", true, false},
           {"Host: localhost\r\nSec-Fetch-Site: cross-site\r\nSec-Fetch-Dest: image", true, false},
           {"Host: localhost\r\nSec-Fetch-Site: same-site\r\nSec-Fetch-Dest: document", false,
            false},
           {"Host: [::1]:9121\r\nUser-Agent: Mozilla/5.0\r\nSec-Fetch-Site: none", false, false},
           {"Host: 127.0.0.1.page.example\r\nUser-Agent: Mozilla/5.0", false, true},
           {"Host: page.example\r\nUser-Agent: curl\r\nAccept-Language:", false, true}}) {
    const std::string head = "GET /metrics HTTP/1.1\r\n" + one.headers;
    const std::optional<HttpRequest> request = HttpRequest::Parse(head);
    ASSERT_TRUE(request);
    EXPECT_EQ(request->IsFromPage(), one.from_page) << one.headers;
    EXPECT_EQ(request->IsFromBrowserByName(), one.by_name) << one.headers;
  }
}

TEST(HttpRequest, ABasicLoginIsBase64WithOrWithoutPadding) {
  const auto password = [](const std::string& encoded) {
    const std::string head = "GET / HTTP/1.1\r\nAuthorization: Basic " + encoded;
    const auto login = HttpRequest::Parse(head).value().BasicLogin();
    return login ? login->password : "refused";
  };
  EXPECT_EQ(password("YTpiOmM="), "b:c");
  EXPECT_EQ(password("YTpiOmM"), "b:c");
  EXPECT_EQ(password("YTpi*mM="), "refused");
}

}  // namespace
}  // namespace norn::net
