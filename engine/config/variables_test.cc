#include "engine/config/variables.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/config/file.h"
#include "engine/config/rewrite.h"

namespace norn::config {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class ConfigVariables : public ::testing::Test {
 protected:
  absl::StatusOr<Config> Start(const Variables& variables,
                               const std::vector<std::string>& args = {}) {
    const FileAccess files{[this](const std::string& path) -> absl::StatusOr<std::string> {
                             if (files_.contains(path)) return files_[path];
                             return absl::NotFoundError(path + ": No such file or directory");
                           },
                           [](const std::string&) { return std::vector<std::string>(); }, "/work"};
    return Load(ParseCommandLine(args), "", files, variables);
  }
  Options OptionsOf(const Variables& variables) { return Start(variables).value().options; }
  std::string Refusal(const Variables& variables) {
    return std::string(Start(variables).status().message());
  }

  std::map<std::string, std::string> files_;
};

TEST_F(ConfigVariables, SetOptionsByNameOrAlias) {
  const Options options = OptionsOf({{"NORN_TCP_BACKLOG", "77"},
                                     {"NORN_BIND", "10.0.0.1 -::1"},
                                     {"NORN_DIR", "data"},
                                     {"NORN_MASTERAUTH", "a \"quoted\" secret"},
                                     {"PORT", "1"}});
  EXPECT_EQ(options.tcp_backlog, 77);
  EXPECT_THAT(options.bind, ElementsAre("10.0.0.1", "-::1"));
  EXPECT_EQ(options.dir, "/work/data");
  EXPECT_EQ(options.primaryauth, "a \"quoted\" secret");
  EXPECT_EQ(options.port, 6379);
}

TEST_F(ConfigVariables, StayOutOfARewriteUntilTheOptionChanges) {
  const Variables variables = {{"NORN_REQUIREPASS", "sesame"},
                               {"NORN_HZ", "20"},
                               {"NORN_S3_ENDPOINT", "https://store.invalid"},
                               {"AWS_REGION", "north"}};
  const Config config = Start(variables).value();
  for (const std::string_view word : {"sesame", "hz", "store", "north"}) {
    EXPECT_THAT(Rewrite("", config), Not(HasSubstr(word)));
  }
  const std::vector<std::string_view> to_default = {"hz", "10"};
  files_["/norn.conf"] = Rewrite("", Set(config, to_default, {}).value().after);
  const Options next = Start(variables, {"/norn.conf"}).value().options;
  EXPECT_EQ(next.hz, 10);
  EXPECT_EQ(next.requirepass, "sesame");
}

TEST_F(ConfigVariables, AFileOrAFlagWinsEvenOverNonsense) {
  files_["/norn.conf"] = "protected-mode yes\n";
  const Config config =
      Start({{"NORN_PROTECTED_MODE", "no"}, {"NORN_PORT", "many"}, {"NORN_HZ", "20"}},
            {"/norn.conf", "--port", "7000"})
          .value();
  EXPECT_TRUE(config.options.protected_mode);
  EXPECT_EQ(config.options.port, 7000);
  EXPECT_THAT(
      config.notices,
      ElementsAre("Variables that set options: NORN_HZ",
                  "Variables that the file or a flag overrides: NORN_PORT NORN_PROTECTED_MODE"));
}

TEST_F(ConfigVariables, ThoseOfAServiceCalledNornChangeNothing) {
  const Config config = Start({{"NORN_PORT", "tcp://10.0.0.1:6379"},
                               {"NORN_PORT_6379_TCP", "tcp://10.0.0.1:6379"},
                               {"NORN_PORT_6379_TCP_PORT", "6379"},
                               {"NORN_SERVICE_HOST", "10.0.0.1"},
                               {"NORN_SERVICE_PORT_REDIS", "6379"},
                               {"NORN_METRICS_PORT", "tcp://10.0.0.2:9121"},
                               {"NORN_ENDPOINT_PORT", "udp://10.0.0.3:1"}})
                            .value();
  EXPECT_EQ(config, Start({}).value());
}

TEST_F(ConfigVariables, ThoseThatNameNoOptionAreToldAndEmptyOnesAreNotSet) {
  const Config config =
      Start({{"NORN_REQUIRE_PASS", "x"}, {"NORN_", "x"}, {"NORN_PORT", ""}}).value();
  EXPECT_EQ(config.options, Start({}).value().options);
  EXPECT_THAT(config.notices,
              ElementsAre("Variables that name no option: NORN_ NORN_REQUIRE_PASS"));
  EXPECT_EQ(Format(*FindOption("save"), OptionsOf({{"NORN_SAVE", ""}})), "");
}

TEST_F(ConfigVariables, AWrongValueStopsTheStartAndIsNotShown) {
  EXPECT_THAT(Refusal({{"NORN_MAXMEMORY", "lots"}}), HasSubstr("NORN_MAXMEMORY, for maxmemory: "));
  EXPECT_THAT(Refusal({{"NORN_BIND", "\"a"}}), HasSubstr("a quote is not closed"));
  EXPECT_THAT(
      Refusal({{"NORN_CLUSTER_SECRET", "tooshort"}}),
      ::testing::AllOf(HasSubstr("NORN_CLUSTER_SECRET"), ::testing::Not(HasSubstr("tooshort"))));
}

TEST_F(ConfigVariables, SecretsComeFromFilesWithAnyLineEnd) {
  for (const std::string text :
       {"pass word", "pass word\n", "pass word\r\n", "\xEF\xBB\xBFpass word\n\n"}) {
    files_["/work/password"] = text;
    EXPECT_EQ(OptionsOf({{"NORN_REQUIREPASS_FILE", "password"}}).requirepass, "pass word");
  }
  EXPECT_EQ(OptionsOf({{"NORN_TLS_KEY_FILE", "/key"}}).tls_key_file, "/key");
  EXPECT_EQ(OptionsOf({{"NORN_TLS_KEY_FILE_PASS_FILE", "password"}}).tls_key_file_pass,
            "pass word");
}

TEST_F(ConfigVariables, ASecretThatIsMissingOrAmbiguousStopsTheStart) {
  files_ = {{"/empty", "\n"}, {"/two", "a\nb\n"}, {"/one", "a"}};
  EXPECT_THAT(Refusal({{"NORN_REQUIREPASS", ""}}), HasSubstr("NORN_REQUIREPASS is empty"));
  EXPECT_THAT(Refusal({{"NORN_REQUIREPASS_FILE", ""}}),
              HasSubstr("NORN_REQUIREPASS_FILE is empty"));
  EXPECT_THAT(Refusal({{"NORN_REQUIREPASS_FILE", "/none"}}), HasSubstr("/none: No such file"));
  EXPECT_THAT(Refusal({{"NORN_REQUIREPASS_FILE", "/empty"}}), HasSubstr("/empty is empty"));
  EXPECT_THAT(Refusal({{"NORN_REQUIREPASS_FILE", "/two"}}), HasSubstr("more than one line"));
  EXPECT_THAT(Refusal({{"NORN_REQUIREPASS_FILE", "/one"}, {"NORN_REQUIREPASS", "b"}}),
              HasSubstr("NORN_REQUIREPASS sets it too"));
}

TEST_F(ConfigVariables, OnlyTheProviderKubernetesTakesThePodsApiServer) {
  Variables pod = {{"KUBERNETES_SERVICE_HOST", "fd00::1"}, {"KUBERNETES_SERVICE_PORT", "443"}};
  EXPECT_THAT(OptionsOf(pod).elastic_provider_address, IsEmpty());
  pod["NORN_ELASTIC_PROVIDER"] = "kubernetes";
  EXPECT_EQ(OptionsOf(pod).elastic_provider_address, "[fd00::1]:443");
  pod["NORN_ELASTIC_PROVIDER_ADDRESS"] = "api:6443";
  EXPECT_EQ(OptionsOf(pod).elastic_provider_address, "api:6443");
}

TEST(ImageEntry, TakesArgumentsAsValkeysImageDoes) {
  const Variables extra = {{"VALKEY_EXTRA_FLAGS", "--save '' --hz 20"}};
  const auto args_of = [&](std::vector<std::string> args, bool serves) {
    const Entry entry = ParseEntry(std::move(args), extra).value();
    EXPECT_EQ(entry.serves, serves);
    return entry.args;
  };
  EXPECT_THAT(args_of({}, true), ElementsAre("--save", "", "--hz", "20"));
  EXPECT_THAT(args_of({"a.conf"}, true), ElementsAre("a.conf", "--save", "", "--hz", "20"));
  EXPECT_THAT(args_of({"valkey-server", "a", "-"}, true),
              ElementsAre("a", "--save", "", "--hz", "20", "-"));
  EXPECT_THAT(args_of({"valkey-cli", "PING"}, false), ElementsAre("valkey-cli", "PING"));
  EXPECT_FALSE(ParseEntry({}, {{"VALKEY_EXTRA_FLAGS", "'"}}).ok());
}

}  // namespace
}  // namespace norn::config
