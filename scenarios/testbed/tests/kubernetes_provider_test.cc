// The provider `kubernetes` on one simulated machine, against a scripted API server on another, over TLS.

#include "net/services/elastic/kubernetes/kubernetes_provider.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/config/table.h"
#include "engine/fiber/spawn.h"
#include "engine/tls/issuer.h"
#include "engine/tls/stream.h"
#include "engine/tls/testing.h"
#include "net/services/elastic/kubernetes/founders.h"
#include "net/wire/http.h"
#include "net/wire/write_all.h"
#include "sim/world.h"

namespace norn::net::elastic {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Pair;

class ScriptedApiServer {
 public:
  static constexpr std::string_view kSilence = "silence";
  static constexpr std::string_view kHangUp = "hang up";

  static std::string Plain(int status, std::string_view body, std::string_view headers = "") {
    return fmt::format("HTTP/1.1 {} X\r\n{}Content-Length: {}\r\n\r\n{}", status, headers,
                       body.size(), body);
  }

  void Run(env::Env& env) {
    const auto context = tls::Context::Make(
        config::Defaults(), {.certificate = shown.certificate_pem, .key = shown.key_pem},
        env.entropy());
    ASSERT_TRUE(context.ok()) << context.status();
    auto listener = env.network().Listen("*:443", {});
    ASSERT_TRUE(listener.ok()) << listener.status();
    tls::HandshakeTurns turns(env.executor());
    for (auto accepted = (*listener)->Accept(); accepted.ok(); accepted = (*listener)->Accept()) {
      ++connections;
      SpawnFiber(env.executor(), [&, transport = *std::move(accepted)]() mutable {
        tls::Stream stream(env, **context, std::move(transport), tls::Stream::Side::kAccepted,
                           tls::Stream::PeerCheck::kNone);
        if (stream.Handshake(turns, Instant::Never()).ok()) Serve(stream);
      });
    }
  }

  tls::Credential shown;
  std::string token = "first";
  int64_t replicas = 3, version = 100;
  bool grants_zones = true;
  std::vector<std::string> zones = {"a", "b", "c"};  // of the pods that run
  std::deque<std::string> script;                    // replies in place of the next ones
  std::vector<std::string> requests;
  int connections = 0;

 private:
  void Serve(env::Stream& stream) {
    std::string input;
    char bytes[512];
    for (env::IoResult read; (read = stream.Read(bytes, Instant::Never())).ok();) {
      input.append(bytes, read.bytes);
      const size_t end = input.find("\r\n\r\n");
      if (end == std::string::npos) continue;
      const HttpRequest request =
          HttpRequest::Parse(std::string_view(input).substr(0, end)).value();
      const std::string body = input.substr(end + 4);
      if (body.size() < ParseUint64(request.Header("content-length")).value_or(0)) continue;
      requests.push_back(fmt::format("{} {}", request.method, request.path));
      const std::string reply = Answer(request, body);
      input.clear();
      if (reply == kHangUp) return;
      if (reply != kSilence) WriteAll(stream, reply, Instant::Never());
    }
  }

  std::string Answer(const HttpRequest& request, const std::string& body) {
    if (!script.empty()) {
      std::string next = std::move(script.front());
      script.pop_front();
      return next;
    }
    if (request.Header("authorization") != "Bearer " + token) return Refusal(401, "Unauthorized");
    if (request.path == "/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices") {
      EXPECT_EQ(request.Parameter("labelSelector"), "kubernetes.io/service-name=norn-nodes");
      return grants_zones ? InChunks(Slices()) : Refusal(403, "forbidden");
    }
    if (request.path != "/apis/apps/v1/namespaces/shop/statefulsets/norn/scale") {
      return Refusal(404, "not found");
    }
    if (request.method == "PATCH") {
      EXPECT_EQ(request.Header("content-type"), "application/merge-patch+json");
      const std::string begin =
          fmt::format(R"({{"metadata":{{"resourceVersion":"{}"}},"spec":{{"replicas":)", version);
      if (!body.starts_with(begin)) return Refusal(409, "the object has been modified");
      replicas = ParseInt64(body.substr(begin.size(), body.size() - begin.size() - 2)).value();
      ++version;
    }
    return Plain(200, fmt::format(R"({{"kind":"Scale","metadata":{{"resourceVersion":"{}"}},)"
                                  R"("spec":{{"replicas":{}}},"status":{{"replicas":1}}}})",
                                  version, replicas));
  }

  std::string Slices() const {
    std::string endpoints;
    for (size_t i = 0; i < zones.size(); ++i) {
      endpoints += fmt::format(R"({}{{"zone":"{}","targetRef":{{"name":"norn-{}"}}}})",
                               i == 0 ? "" : ",", zones[i], i);
    }
    return R"({"kind":"EndpointSliceList","items":[{"endpoints":[)" + endpoints + "]}]}";
  }

  static std::string Refusal(int status, std::string_view message) {
    return Plain(status, fmt::format(R"({{"kind":"Status","message":"{}"}})", message));
  }

  static std::string InChunks(std::string_view body) {
    std::string reply = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
    for (size_t at = 0; at < body.size(); at += 17) {
      const std::string_view chunk = body.substr(at, 17);
      reply += fmt::format("{:x}\r\n{}\r\n", chunk.size(), chunk);
    }
    return reply + "0\r\n\r\n";
  }
};

class KubernetesProviderTest : public ::testing::Test {
 protected:
  KubernetesProviderTest() {
    api_.shown = Certificate(&ca_, "IP:10.0.0.2");
    StartServer();
    world_.Start(pod_, [this](env::Env& env) {
      env_ = &env;
      ASSERT_TRUE(env.disk().MakeDir("account").ok());
      Put("ca.crt", ca_.certificate_pem);
      Put("namespace", "shop");
      Put("token", "first\n");
      const std::unique_ptr<Provider> provider =
          MakeKubernetesProvider(env, {.address = "10.0.0.2:443",
                                       .account = "account",
                                       .set = "norn",
                                       .service = "norn-nodes"});
      provider_ = provider.get();
      for (;; env.executor().Park(env.clock().Now() + Duration::Millis(10))) {
        if (!task_) continue;
        task_();
        task_ = nullptr;
      }
    });
  }

  tls::Credential Certificate(const tls::Credential* ca, const std::string& names) {
    return tls::Issue(ca, ++serial_, {0, 4'000'000'000}, entropy_, names);
  }
  void StartServer() {
    world_.Start(server_, [this](env::Env& env) { api_.Run(env); });
    world_.RunFor(Duration::Millis(10));
  }
  void Put(const std::string& name, std::string_view text) {
    ASSERT_TRUE(env_->disk().Replace("account/" + name, text).ok());
  }
  bool Finishes(Duration within) {
    return world_.RunUntil([this] { return !task_; }, world_.now() + within);
  }
  void InPod(std::function<void()> task) {
    task_ = std::move(task);
    CHECK(Finishes(Duration::Seconds(3)));  // so every call keeps its deadline
  }
  Instant Deadline() { return env_->clock().Now() + Duration::Seconds(2); }
  absl::StatusOr<Fleet> Read() {
    absl::StatusOr<Fleet> fleet;
    InPod([&] { fleet = provider_->Read(Deadline()); });
    return fleet;
  }
  std::string ReadError() { return std::string(MessageOf(Read().status())); }
  absl::Status Resize(const Fleet& seen, uint32_t size) {
    absl::Status status;
    InPod([&] { status = provider_->Resize(seen, size, Deadline()); });
    return status;
  }
  void BeginRaising(uint32_t founders, uint32_t members) {
    task_ = [this, founders, members] {
      env::Logger log(*env_, env::LogLevel::kNotice);
      RaiseToFounders(*env_, log, *provider_, founders, members);
    };
  }

  tls::SeededEntropy entropy_{1};
  int64_t serial_ = 0;
  tls::Credential ca_ = Certificate(nullptr, "");
  ScriptedApiServer api_;
  std::function<void()> task_;
  env::Env* env_ = nullptr;
  Provider* provider_ = nullptr;
  sim::World world_{{.seed = 1}};
  sim::Node* pod_ = world_.AddNode({.name = "pod"});
  sim::Node* server_ = world_.AddNode({.name = "api"});
};

TEST_F(KubernetesProviderTest, ReadsAndSetsTheSizeOverOneConnection) {
  const Fleet fleet = Read().value();
  EXPECT_EQ(fleet.size, 3u);
  EXPECT_EQ(fleet.name, "norn");
  EXPECT_THAT(fleet.zones, ElementsAre(Pair(0, "a"), Pair(1, "b"), Pair(2, "c")));
  EXPECT_EQ(Resize(fleet, 2), absl::OkStatus());
  EXPECT_EQ(Read().value().size, 2u);
  EXPECT_THAT(Read().value().zones, ElementsAre(Pair(0, "a"), Pair(1, "b")));
  EXPECT_EQ(api_.connections, 1);
}

TEST_F(KubernetesProviderTest, AChangeByAnotherPartyAbortsTheResize) {
  const Fleet before = Read().value();
  api_.replicas = 7;
  ++api_.version;
  EXPECT_TRUE(absl::IsAborted(Resize(before, 2)));
  EXPECT_EQ(api_.replicas, 7);
  EXPECT_EQ(Resize(Read().value(), 8), absl::OkStatus());
  EXPECT_EQ(api_.replicas, 8);
}

TEST_F(KubernetesProviderTest, AnExpiredTokenIsReplacedByTheNextInItsFile) {
  ASSERT_TRUE(Read().ok());
  api_.token = "second";
  EXPECT_EQ(ReadError(), "the API server at 10.0.0.2:443 replies 401: Unauthorized");
  InPod([&] { Put("token", "second"); });
  EXPECT_TRUE(Read().ok());
}

TEST_F(KubernetesProviderTest, BadFilesOfTheAccountAreNamedAndNothingIsSent) {
  InPod([&] { Put("token", "first\r\nX-Other: header"); });
  EXPECT_EQ(ReadError(), "account/token has no token");
  InPod([&] { ASSERT_TRUE(env_->disk().Remove("account/token").ok()); });
  EXPECT_THAT(ReadError(), HasSubstr("elastic-kubernetes-account"));
  InPod([&] {
    Put("token", "first");
    Put("ca.crt", "no certificate");
  });
  EXPECT_THAT(ReadError(), HasSubstr("account/ca.crt"));
  EXPECT_EQ(api_.connections, 0);
}

TEST_F(KubernetesProviderTest, NoRequestIsSentDuringThePauseAfterA429) {
  api_.script = {ScriptedApiServer::Plain(429, "Too many requests\n", "Retry-After: 5\r\n")};
  EXPECT_THAT(ReadError(), HasSubstr("replies 429: Too many requests"));
  world_.RunFor(Duration::Seconds(4));
  EXPECT_TRUE(absl::IsResourceExhausted(Read().status()));
  EXPECT_EQ(api_.requests.size(), 1u);
  world_.RunFor(Duration::Seconds(1));
  EXPECT_TRUE(Read().ok());

  api_.script = {ScriptedApiServer::Plain(429, "", "Retry-After: 9000000000000000000\r\n")};
  EXPECT_FALSE(Read().ok());
  world_.RunFor(Duration::Seconds(60));
  EXPECT_TRUE(Read().ok());
}

TEST_F(KubernetesProviderTest, AServerThatIsAwayCostsAnErrorInTimeAndNothingLater) {
  for (const bool host_alive : {true, false}) {
    ASSERT_TRUE(Read().ok());
    world_.Crash(server_, {.host_alive = host_alive});
    EXPECT_TRUE(absl::IsUnavailable(Read().status()));
    EXPECT_THAT(ReadError(), HasSubstr("cannot be reached"));
    StartServer();
  }
  EXPECT_TRUE(Read().ok());
}

TEST_F(KubernetesProviderTest, AConnectionThatWasClosedWhileIdleCostsNoError) {
  const Fleet fleet = Read().value();
  api_.script = {std::string(ScriptedApiServer::kHangUp)};
  EXPECT_EQ(Resize(fleet, 4), absl::OkStatus());
  EXPECT_EQ(api_.replicas, 4);
  EXPECT_EQ(api_.connections, 2);
}

TEST_F(KubernetesProviderTest, AfterABrokenReplyTheNextRequestHasANewConnection) {
  const std::vector<std::string> broken = {
      std::string(ScriptedApiServer::kSilence), "HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n{",
      "+PONG\r\n\r\n", ScriptedApiServer::Plain(503, "shutting down")};
  for (const std::string& reply : broken) {
    api_.script = {reply};
    EXPECT_TRUE(absl::IsUnavailable(Read().status())) << reply;
  }
  api_.script = {ScriptedApiServer::Plain(200, "<html>")};
  EXPECT_EQ(ReadError(), "the API server's reply is no Scale");
  EXPECT_EQ(Read().value().size, 3u);
  EXPECT_EQ(api_.connections, 5);
}

TEST_F(KubernetesProviderTest, ARequestIsNotRepeatedAfterItsDeadline) {
  ASSERT_TRUE(Read().ok());
  api_.script = {std::string(ScriptedApiServer::kSilence)};
  EXPECT_EQ(ReadError(), "the API server at 10.0.0.2:443 does not reply in time");
  EXPECT_EQ(api_.connections, 1);
}

TEST_F(KubernetesProviderTest, AReplyOfMoreThanEightMebibytesIsRefused) {
  api_.script = {"HTTP/1.1 200 OK\r\nContent-Length: 8388609\r\n\r\n"};
  EXPECT_THAT(ReadError(), HasSubstr("too long"));
}

TEST_F(KubernetesProviderTest, TheTokenGoesToNoServerOfAnotherNameOrCa) {
  const tls::Credential other_ca = Certificate(nullptr, "");
  for (const tls::Credential& shown :
       {Certificate(&ca_, "IP:10.0.0.9"), Certificate(&other_ca, "IP:10.0.0.2")}) {
    world_.Stop(server_);
    api_.shown = shown;
    StartServer();
    EXPECT_THAT(ReadError(), HasSubstr("certificate verify failed"));
  }
  EXPECT_THAT(api_.requests, IsEmpty());
  InPod([&] { Put("ca.crt", ca_.certificate_pem + other_ca.certificate_pem); });
  EXPECT_TRUE(Read().ok());
}

TEST_F(KubernetesProviderTest, ZonesAreAskedForOftenOnlyWhilePodsCome) {
  const auto after_a_second = [this] {
    world_.RunFor(Duration::Seconds(1));
    api_.requests.clear();
    return Read().value();
  };
  after_a_second();
  after_a_second();
  EXPECT_EQ(api_.requests.size(), 1u);
  api_.replicas = 4;
  EXPECT_EQ(after_a_second().zones.size(), 3u);
  api_.zones.push_back("a");
  EXPECT_THAT(after_a_second().zones, Contains(Pair(3, "a")));
}

TEST_F(KubernetesProviderTest, APodsNewZoneIsKnownWithinTwoSeconds) {
  ASSERT_EQ(Read().value().zones.size(), 3u);
  api_.zones[0] = "elsewhere";
  world_.RunFor(Duration::Seconds(2));
  EXPECT_THAT(Read().value().zones, Contains(Pair(0, "elsewhere")));
}

TEST_F(KubernetesProviderTest, WithoutTheRightToReadZonesItStillScales) {
  api_.grants_zones = false;
  EXPECT_THAT(Read().value().zones, IsEmpty());
  world_.RunFor(Duration::Seconds(30));
  EXPECT_EQ(Resize(Read().value(), 5), absl::OkStatus());
  EXPECT_EQ(api_.requests.size(), 4u);
  api_.grants_zones = true;
  world_.RunFor(Duration::Seconds(30));
  EXPECT_EQ(Read().value().zones.size(), 3u);
}

TEST_F(KubernetesProviderTest, TheFirstPodAsksForTheFoundersUntilItSucceeds) {
  api_.replicas = 1;
  world_.Stop(server_);
  BeginRaising(3, 0);
  EXPECT_FALSE(Finishes(Duration::Seconds(30)));
  StartServer();
  ASSERT_TRUE(Finishes(Duration::Seconds(5)));
  EXPECT_EQ(api_.replicas, 3);
}

TEST_F(KubernetesProviderTest, OnlyASetBelowItsFoundersIsRaisedToItsMembers) {
  for (const auto& sizes : {std::pair(1, 8), std::pair(4, 4), std::pair(0, 0)}) {
    api_.replicas = sizes.first;
    BeginRaising(3, 8);
    ASSERT_TRUE(Finishes(Duration::Seconds(5)));
    EXPECT_EQ(api_.replicas, sizes.second);
  }
}

TEST(KubernetesSetup, ComesFromThePodsName) {
  config::Options options = config::Defaults();
  const auto error = [&] {
    return std::string(MessageOf(KubernetesSetup::From(options).status()));
  };
  EXPECT_THAT(error(), HasSubstr("KUBERNETES_SERVICE_HOST"));
  options.elastic_provider_address = "[]:443";
  EXPECT_THAT(error(), HasSubstr("host:port"));
  options.elastic_provider_address = "[fd00::1]:443";
  options.cluster_announce_hostname = "cache.example";
  EXPECT_THAT(error(), HasSubstr("the pod's name"));
  options.cluster_announce_hostname = "my-norn-12.nodes.shop.svc";
  const KubernetesSetup setup = KubernetesSetup::From(options).value();
  EXPECT_EQ(setup.set, "my-norn");
  EXPECT_EQ(setup.service, "nodes");
}

}  // namespace
}  // namespace norn::net::elastic
