// Client-side caching on a whole simulated node: many clients cache what they read, others write, keys expire, are evicted and
// flushed. What a client still holds in its cache in the end is what the server has: no invalidation was lost, and none came before
// the value that it is about.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/prng.h"
#include "engine/base/words.h"
#include "engine/fiber/spawn.h"
#include "net/wire/reply_parser.h"
#include "scenarios/testbed/tests/server_testing.h"

namespace norn {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// A client that keeps what GET told it until it hears that the key changed.
class CachingClient {
 public:
  explicit CachingClient(env::Env& env) : env_(env) {
    auto stream = env.network().Connect("10.0.0.1:6379", env.clock().Now() + Duration::Seconds(5));
    EXPECT_TRUE(stream.ok()) << stream.status();
    stream_ = *std::move(stream);
  }

  net::Reply Call(const std::string& line) {
    std::vector<std::string> words;
    EXPECT_TRUE(SplitWords(line, &words));
    std::string bytes = "*" + std::to_string(words.size()) + "\r\n";
    for (const std::string& word : words) {
      bytes += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
    }
    for (std::string_view rest = bytes; !rest.empty();) {
      const env::IoResult result = stream_->Write({rest.data(), rest.size()}, Instant::Never());
      if (!result.ok()) return {};
      rest.remove_prefix(result.bytes);
    }
    net::Reply reply;
    EXPECT_TRUE(Next(Duration::Seconds(60), &reply)) << line;
    return reply;
  }

  void Get(const std::string& key) {
    const net::Reply reply = Call("GET " + key);
    cache_[key] = reply.IsNull() ? "(none)" : reply.text;
  }

  // Takes what is pushed until nothing comes for a while.
  void Listen() {
    net::Reply reply;
    EXPECT_FALSE(Next(Duration::Seconds(2), &reply));
  }

  const std::map<std::string, std::string>& cache() const { return cache_; }
  const std::vector<std::string>& heard() const { return heard_; }

 private:
  // The next reply; pushes before it are carried out. False: none came.
  bool Next(Duration wait, net::Reply* out) {
    const Instant until = env_.clock().Now() + wait;
    for (;;) {
      while (parser_.Next() == net::ReplyParser::Result::kReply) {
        *out = *net::ParseReply(parser_.bytes());
        if (out->type != net::ReplyType::kPush) return true;
        Forget(*out);
      }
      const env::IoResult read = stream_->Read({parser_.Reserve(4096), 4096}, until);
      if (!read.ok()) return false;
      parser_.Commit(read.bytes);
    }
  }

  void Forget(const net::Reply& push) {
    EXPECT_EQ(push.elements[0].text, "invalidate");
    if (push.elements[1].IsNull()) {
      heard_.push_back("*");
      return cache_.clear();
    }
    for (const net::Reply& key : push.elements[1].elements) {
      heard_.push_back(key.text);
      cache_.erase(key.text);
    }
  }

  env::Env& env_;
  std::unique_ptr<env::Stream> stream_;
  net::ReplyParser parser_;
  std::map<std::string, std::string> cache_;
  std::vector<std::string> heard_;  // keys
};

constexpr int kReaders = 4;
constexpr int kSteps = 300;

std::string Key(Prng& prng) { return "key" + std::to_string(prng.Below(20)); }

void Change(CachingClient& client, Prng& prng) {
  const std::string key = Key(prng);
  const std::string value = std::to_string(prng.Below(1000000));
  switch (prng.Below(12)) {
    case 0:
      client.Call("DEL " + key);
      break;
    case 1:
      client.Call("PEXPIRE " + key + " 30");
      break;
    case 2:
      client.Call("MSET " + key + " " + value + " " + Key(prng) + " " + value);
      break;
    case 3:
      client.Call(prng.Below(10) == 0 ? "FLUSHALL" : "RENAME " + key + " " + Key(prng));
      break;
    default:
      client.Call("SET " + key + " " + value);
  }
}

void CheckCachesOfSeed(uint64_t seed, size_t threads) {
  int reading = kReaders;
  std::vector<std::function<void(env::Env&)>> clients;
  for (int i = 0; i < kReaders; ++i) {
    clients.emplace_back([&, i](env::Env& env) {
      Prng prng(seed * 100 + static_cast<uint64_t>(i));
      CachingClient client(env);
      client.Call("HELLO 3");
      // The last one writes as well, and hears of that, too.
      const bool listens = i == 1;
      EXPECT_EQ(
          client.Call(listens ? "CLIENT TRACKING on BCAST PREFIX key" : "CLIENT TRACKING on").text,
          "OK");
      for (int step = 0; step < kSteps; ++step) {
        if (i == kReaders - 1 && prng.Below(3) == 0) Change(client, prng);
        client.Get(Key(prng));
      }
      --reading;
      while (reading > 0) client.Get(Key(prng));
      client.Listen();
      CachingClient truth(env);
      for (const auto& [key, value] : client.cache()) {
        const net::Reply now = truth.Call("GET " + key);
        EXPECT_EQ(value, now.IsNull() ? "(none)" : now.text) << key << " of client " << i;
      }
    });
  }
  clients.emplace_back([&](env::Env& env) {
    Prng prng(seed);
    CachingClient client(env);
    while (reading > 0) Change(client, prng);
  });
  scenarios::RunClients({.seed = seed, .threads = threads}, clients);
}

TEST(ClientTracking, NoCacheIsStaleOnceAllIsTold) {
  for (uint64_t seed = 1; seed <= 15; ++seed) {
    SCOPED_TRACE(seed);
    CheckCachesOfSeed(seed, seed % 4 + 1);
    if (::testing::Test::HasFailure()) return;
  }
}

TEST(ClientTracking, ModesDecideWhatIsHeard) {
  scenarios::RunClients({.threads = 2}, {[](env::Env& env) {
                          CachingClient opt_in(env);
                          CachingClient no_loop(env);
                          CachingClient writer(env);
                          opt_in.Call("HELLO 3");
                          no_loop.Call("HELLO 3");
                          EXPECT_EQ(opt_in.Call("CLIENT TRACKING on OPTIN").text, "OK");
                          EXPECT_EQ(no_loop.Call("CLIENT TRACKING on NOLOOP").text, "OK");
                          opt_in.Get("a");
                          opt_in.Call("CLIENT CACHING yes");
                          opt_in.Get("b");
                          opt_in.Get("c");
                          no_loop.Get("a");
                          no_loop.Get("b");
                          no_loop.Call("SET a 1");
                          writer.Call("MSET a 2 b 2 c 2");
                          opt_in.Listen();
                          no_loop.Listen();
                          EXPECT_THAT(opt_in.heard(), ElementsAre("b"));
                          EXPECT_THAT(no_loop.heard(), ElementsAre("b"));
                          no_loop.Get("b");
                          EXPECT_EQ(no_loop.Call("CLIENT TRACKING off").text, "OK");
                          writer.Call("SET b 3");
                          no_loop.Listen();
                          EXPECT_THAT(no_loop.heard(), ElementsAre("b"));
                        }});
}

// A script gets its replies in RESP2. A push in that protocol would be taken for the reply to the next command.
TEST(ClientTracking, AScriptDoesNotChangeTheProtocolOfPushes) {
  const auto client = [](env::Env& env) {
    scenarios::Wire wire("10.0.0.1:6379");
    const Duration timeout = Duration::Seconds(5);
    ASSERT_TRUE(wire.Connect(env, timeout));
    ASSERT_TRUE(wire.Call(env,
                          {{"CONFIG", "SET", "notify-keyspace-events", "KEA"},
                           {"HELLO", "3"},
                           {"SUBSCRIBE", "__keyevent@0__:set"}},
                          timeout));
    ASSERT_TRUE(
        wire.Call(env, {{"EVAL", "return redis.call('SET', KEYS[1], 'x')", "1", "k"}}, timeout));
    // The notification follows the script's reply, so Call reads it in place of PONG.
    const auto next = wire.Call(env, {{"PING"}}, timeout);
    ASSERT_TRUE(next);
    EXPECT_EQ(next->front().type, net::ReplyType::kPush);
  };
  scenarios::RunClients({.threads = 1}, {client});
}

TEST(ClientTracking, AnotherClientMayHearInItsPlace) {
  scenarios::RunClients({.threads = 3}, {[](env::Env& env) {
                          CachingClient reader(env);
                          CachingClient listener(env);
                          CachingClient writer(env);
                          listener.Call("HELLO 3");
                          const std::string id = listener.Call("CLIENT ID").text;
                          EXPECT_EQ(reader.Call("CLIENT TRACKING on REDIRECT 99999").text,
                                    "ERR The client ID you want redirect to does not exist");
                          EXPECT_EQ(reader.Call("CLIENT TRACKING on REDIRECT " + id).text, "OK");
                          EXPECT_EQ(reader.Call("CLIENT GETREDIR").text, id);
                          reader.Get("a");
                          writer.Call("SET a 1");
                          listener.Listen();
                          EXPECT_THAT(listener.heard(), ElementsAre("a"));
                          EXPECT_THAT(reader.heard(), IsEmpty());
                        }});
}

}  // namespace
}  // namespace norn
