// Clients of several users write to a simulated node with any number of threads, while an administrator takes their rights away,
// gives them back, deletes the users and makes them again. Whatever the order of things, no command passes that its user's rights
// of that moment forbid, none is refused that they allow, and what was revoked has no effect after the revocation was answered.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fmt/format.h>

#include <string>
#include <vector>

#include "scenarios/testbed/clients/wire.h"
#include "scenarios/testbed/tests/server_testing.h"

namespace norn::scenarios {
namespace {

constexpr int kUsers = 3;
constexpr int kWritersOfEach = 2;
constexpr int kKeys = 6;  // of each user, in several shards
constexpr int kRounds = 60;

std::string KeyOf(int user, uint64_t i) { return fmt::format("u{}:{}", user, i % kKeys); }

class RightsUnderLoad : public OneServerTest {
 protected:
  // Since when a user's rights are as they are, as the administrator knows it: from the answer to one change until the next is asked
  // for. In between nobody can say.
  struct Phase {
    Instant from;
    Instant until = Instant::Never();
    bool may_write = false;
  };
  struct Outcome {
    int user;
    Instant asked;
    Instant answered;
    bool written = false;
    bool refused = false;
  };

  // ---- the administrator ----

  net::Reply Ask(env::Env& env, Wire& wire, Words words) {
    const auto replies = wire.Call(env, {std::move(words)}, kTimeout);
    CHECK(replies && !(*replies)[0].IsError());
    return (*replies)[0];
  }

  void Change(env::Env& env, Wire& wire, int user, bool may_write, Words words) {
    phases_[user].back().until = world_.now();
    Ask(env, wire, std::move(words));
    phases_[user].push_back({.from = world_.now(), .may_write = may_write});
  }

  void Allow(env::Env& env, Wire& wire, int user) {
    Change(env, wire, user, true,
           {"ACL", "SETUSER", fmt::format("u{}", user), "on", ">pw", "+@all", "allkeys"});
  }

  // Only this user writes these keys: once the revocation is answered they stay as they are.
  void ExpectNoEffect(env::Env& env, Wire& wire, int user, Prng& prng) {
    Words read = {"MGET"};
    for (int i = 0; i < kKeys; ++i) read.push_back(KeyOf(user, static_cast<uint64_t>(i)));
    const net::Reply before = Ask(env, wire, read);
    env.executor().Park(env.clock().Now() + Duration::Micros(prng.Between(0, 3000)));
    if (!(Ask(env, wire, read) == before)) complaints_.push_back(fmt::format("u{} wrote", user));
  }

  void Administer() {
    StartClient("administrator", [this](env::Env& env, Wire& wire, Prng& prng) {
      for (int user = 0; user < kUsers; ++user) Allow(env, wire, user);
      for (int round = 0; round < kRounds; ++round) {
        const int user = static_cast<int>(prng.Below(kUsers));
        const std::string name = fmt::format("u{}", user);
        const Words revocations[] = {{"ACL", "SETUSER", name, "resetkeys", "%R~*"},
                                     {"ACL", "SETUSER", name, "-@write"},
                                     {"ACL", "SETUSER", name, "reset", "on", ">pw"},
                                     {"ACL", "DELUSER", name}};
        Change(env, wire, user, false, revocations[prng.Below(4)]);
        ExpectNoEffect(env, wire, user, prng);
        Allow(env, wire, user);
        env.executor().Park(env.clock().Now() + Duration::Micros(prng.Between(0, 5000)));
      }
      done_ = true;
    });
  }

  // ---- the others ----

  static std::vector<Words> Draw(int user, Prng& prng) {
    const std::string key = KeyOf(user, prng.Below(kKeys));
    const std::string other = KeyOf(user, prng.Below(kKeys));
    switch (prng.Below(5)) {
      case 0:
        return {{"MULTI"}, {"INCR", key}, {"INCR", other}, {"EXEC"}};
      case 1:
        return {{"MSET", key, "1", other, "2"}};
      case 2:
        return {{"INCR", key}, {"INCR", other}, {"INCR", key}, {"GET", key}, {"INCR", other}};
      case 3:
        return {{"SORT", "nosuch", "STORE", key}, {"SETRANGE", other, "0", "7"}};
      default:
        return {{"INCR", key}};
    }
  }

  static void Judge(const net::Reply& reply, const Words& words, Outcome* outcome) {
    if (reply.IsError() && reply.text.starts_with("NOPERM")) outcome->refused = true;
    for (const net::Reply& one : reply.elements) Judge(one, {"INCR"}, outcome);
    const bool writes = words[0] != "GET" && words[0] != "MULTI" && words[0] != "EXEC";
    if (writes && !reply.IsError() && reply.text != "QUEUED") outcome->written = true;
  }

  void Write(int user, int me) {
    StartClient(fmt::format("writer{}.{}", user, me),
                [this, user](env::Env& env, Wire& wire, Prng& prng) {
                  const Words login = {"AUTH", fmt::format("u{}", user), "pw"};
                  wire.Close();  // each connection begins with the login
                  for (;;) {
                    if (!wire.connected()) {
                      CHECK(wire.Connect(env, kTimeout));
                      const auto entered = wire.Call(env, {login}, kTimeout);
                      if (!entered || (*entered)[0].IsError()) {  // the user is gone just now
                        wire.Close();
                        env.executor().Park(env.clock().Now() + Duration::Micros(500));
                        continue;
                      }
                    }
                    const std::vector<Words> lines = Draw(user, prng);
                    Outcome outcome{.user = user, .asked = world_.now(), .answered = {}};
                    const auto replies = wire.Call(env, lines, kTimeout);
                    if (!replies) {
                      wire.Close();
                      continue;
                    }
                    outcome.answered = world_.now();
                    for (size_t i = 0; i < lines.size(); ++i)
                      Judge((*replies)[i], lines[i], &outcome);
                    outcomes_.push_back(outcome);
                  }
                });
  }

  // What can be said for sure, of as many as it can be said of.
  void JudgeAll() {
    for (const Outcome& outcome : outcomes_) {
      for (const Phase& phase : phases_[outcome.user]) {
        if (outcome.asked < phase.from || outcome.answered > phase.until) continue;
        ++(phase.may_write ? judged_allowed_ : judged_forbidden_);
        if (phase.may_write ? outcome.refused : outcome.written) {
          complaints_.push_back(fmt::format("u{} at {} ns: {}", outcome.user, outcome.asked.ns,
                                            outcome.refused ? "refused" : "passed"));
        }
      }
    }
  }

  std::vector<Phase> phases_[kUsers] = {{Phase()}, {Phase()}, {Phase()}};
  std::vector<Outcome> outcomes_;
  std::vector<std::string> complaints_;
  int judged_allowed_ = 0;
  int judged_forbidden_ = 0;
  bool done_ = false;
};

TEST_P(RightsUnderLoad, HoldAtEveryMoment) {
  Administer();
  for (int user = 0; user < kUsers; ++user) {
    for (int me = 0; me < kWritersOfEach; ++me) Write(user, me);
  }
  EXPECT_TRUE(Await([this] { return done_; }));
  JudgeAll();
  EXPECT_THAT(complaints_, ::testing::IsEmpty());
  EXPECT_GT(judged_allowed_, 100);
  EXPECT_GT(judged_forbidden_, 10);
}

INSTANTIATE_TEST_SUITE_P(Seeds, RightsUnderLoad, ::testing::Range(uint64_t{1}, uint64_t{61}));

}  // namespace
}  // namespace norn::scenarios
