#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/base/sha256.h"
#include "net/backup/store/location.h"
#include "net/backup/store/s3_credentials.h"
#include "net/backup/store/s3_text.h"
#include "net/backup/store/sigv4.h"
#include "net/wire/utc_time.h"

namespace norn::net::store {
namespace {

// The example "GET Bucket (List Objects)" of Amazon's S3 API reference, with its published sample keys.
TEST(SigV4, SignsAsAmazonsExample) {
  const std::string query = CanonicalQuery({{"prefix", "J"}, {"max-keys", "2"}});
  const std::string hash = Sha256Hex("");
  EXPECT_THAT(
      SignedHeaders({.method = "GET",
                     .host = "examplebucket.s3.amazonaws.com",
                     .path = "/",
                     .query = query,
                     .body_sha256 = hash,
                     .region = "us-east-1",
                     .unix_s = 1369353600},
                    {.access_key = "id", .secret_key = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"}),
      ::testing::HasSubstr(
          "Signature=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7\r\n"));
}

TEST(UtcTime, ReadsZonesAndFractionsAndRefusesDatesThatDoNotExist) {
  EXPECT_EQ(IsoTime(1369353600250), "2013-05-24T00:00:00.250Z");
  EXPECT_EQ(ParseIsoTime("2013-05-24T00:00:00.25Z"), 1369353600250);
  EXPECT_EQ(ParseIsoTime("2013-05-24T02:30:00+02:30"), 1369353600000);
  EXPECT_EQ(ParseIsoTime("2013-05-24T02:30:00+0230"), 1369353600000);
  EXPECT_EQ(ParseIsoTime("2013-05-23T22:00:00-02"), 1369353600000);
  EXPECT_EQ(ParseHttpDate("Fri, 24 May 2013 00:00:00 GMT"), 1369353600);
  for (const char* bad : {"", "2013-05-24T00:00:00", "2013-02-30T00:00:00Z", "2013-05-24",
                          "2013-05-24T00:00:00.Z", "1969-01-01T00:00:00Z",
                          "2013-05-24T14:3:00+00:00", "2013-05-24T14:03:0.5Z", "infinite-future"}) {
    EXPECT_EQ(ParseIsoTime(bad), std::nullopt) << bad;
  }
}

TEST(HttpOrigin, HasAHostAndAPortAndNothingElse) {
  EXPECT_EQ(HttpOrigin::Parse("https://s3.example/").value().Authority(), "s3.example");
  EXPECT_EQ(HttpOrigin::Parse("http://[::1]:9000").value().Authority(), "[::1]:9000");
  for (const char* bad : {"", "s3.example", "http://", "http://a:0", "http://a/b", "http://u@a"}) {
    EXPECT_FALSE(HttpOrigin::Parse(bad).has_value()) << bad;
  }
}

TEST(S3Text, DecodesEntitiesAndIgnoresAnUnclosedTag) {
  EXPECT_THAT(XmlTexts("<Key>a&amp;b</Key><KeyCount>2</KeyCount><Key>c</Key><Key>d", "Key"),
              ::testing::ElementsAre("a&b", "c"));
}

TEST(CredentialsFile, GivesOnlyTheDefaultProfile) {
  const S3Keys keys = ParseCredentialsFile(
      "[default]\r\naws_access_key_id = a\r\naws_secret_access_key=b=\n[x]\naws_access_key_id=c\n");
  EXPECT_EQ(keys.access_key, "a");
  EXPECT_EQ(keys.secret_key, "b=");
}

TEST(Location, HasNoDefaultForAnAddress) {
  config::Options options;
  options.s3_web_identity_file = "token";
  options.s3_role = "role";
  EXPECT_TRUE(CheckLocation("some/directory", options).ok());
  EXPECT_FALSE(CheckLocation("s3://bucket/shop", options).ok());
  options.s3_endpoint = "http://127.0.0.1:9000";
  EXPECT_FALSE(CheckLocation("s3://bucket/shop", options).ok());
  options.s3_token_service = "http://127.0.0.1:9001";
  EXPECT_TRUE(CheckLocation("s3://bucket/shop", options).ok());
  for (const char* bad : {"s3://", "s3://b/../x", "s3://b//x", "s3://b/a b", "gs://b"}) {
    EXPECT_FALSE(CheckLocation(bad, options).ok()) << bad;
  }
}

TEST(Location, HasNoDefaultForTheHostOfAContainerAgent) {
  config::Options options;
  options.s3_container_url = "/v2/credentials/task";
  EXPECT_FALSE(CheckCredentialOptions(options).ok());
  options.s3_container_host = "http://127.0.0.1:9002";
  EXPECT_TRUE(CheckCredentialOptions(options).ok());
}

}  // namespace
}  // namespace norn::net::store
