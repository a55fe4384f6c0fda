#include "engine/config/cluster_secrets.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/base/status.h"
#include "engine/config/config.h"

namespace norn::config {
namespace {

const std::string kFirstSecret = "the first secret";
const std::string kSecondSecret = "the-second-secret";

absl::StatusOr<std::vector<std::string>> SecretsOfBytes(const std::string& bytes) {
  Options options;
  options.cluster_secret_file = "secret";
  return ClusterSecrets(options, bytes);
}

TEST(ClusterSecrets, AFileMayComeFromAnyEditor) {
  for (const std::string& bytes :
       {kFirstSecret, kFirstSecret + "\n", kFirstSecret + " \r\n\r\n",
        "\xef\xbb\xbf" + kFirstSecret + "\r\n", kFirstSecret + "\n" + kFirstSecret}) {
    EXPECT_THAT(SecretsOfBytes(bytes).value(), ::testing::ElementsAre(kFirstSecret));
  }
  EXPECT_THAT(SecretsOfBytes(kFirstSecret + "\r\n" + kSecondSecret).value(),
              ::testing::ElementsAre(kFirstSecret, kSecondSecret));
}

TEST(ClusterSecrets, ABadFileIsRefusedWithoutItsText) {
  const std::string line = kFirstSecret + "\n";
  for (const std::string& bytes :
       {std::string(), std::string("\n \n"), std::string("first"), line + line + line}) {
    const absl::Status status = SecretsOfBytes(bytes).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << bytes;
    EXPECT_EQ(MessageOf(status).find("first"), std::string::npos);
  }
}

TEST(ClusterSecrets, OptionsThatPromiseASecretNeedExactlyOneSource) {
  Options options;
  EXPECT_THAT(ClusterSecrets(options, "").value(), ::testing::IsEmpty());
  options.cluster_name = "name";
  EXPECT_FALSE(ClusterSecrets(options, "").ok());
  options.cluster_secret_previous = kSecondSecret;
  EXPECT_FALSE(ClusterSecrets(options, "").ok());
  options.cluster_secret = kFirstSecret;
  EXPECT_THAT(ClusterSecrets(options, "").value(),
              ::testing::ElementsAre(kFirstSecret, kSecondSecret));
  options.cluster_secret_file = "secret";
  EXPECT_FALSE(ClusterSecrets(options, kFirstSecret).ok());
}

TEST(ClusterSecrets, ConfigGetShowsAValueThatCannotBeSet) {
  Config config;
  config.options.cluster_secret = kFirstSecret;
  const std::string_view names[] = {"cluster-secret"};
  const std::string shown = Get(config, names).at(0).second;
  EXPECT_EQ(shown, "(redacted)");
  const std::string_view pair[] = {"cluster-secret", shown};
  EXPECT_FALSE(Set(config, pair, {}).ok());
}

}  // namespace
}  // namespace norn::config
