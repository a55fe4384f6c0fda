#pragma once
// A fixture that runs command lines against a keyspace of one or more shards, as one client of a node, in virtual time:
//
//   EXPECT_THAT(Run("SET k v EX 10"), IsOk());
//   Advance(Duration::Seconds(11));
//   EXPECT_THAT(Run("GET k"), IsNil());
//
// or, where the replies are the point, as a session whose replies are written as reply_value.h shows them:
//
//   Session({{"SET k v", "+OK"}, {"GET k", "$v"}, {"INCR k", "-ERR value is not an integer or out of range"}});
//
// Only what stands before and in a handler runs here: resolving the name, the arity, the handler. Gates, transactions and
// placement belong to the dispatcher and its tests.
//
// With NORN_COMPARE_PROPAGATED=1 in the environment each test is one of propagation as well: a second server gets only what each command
// propagates, and must hold the same data after it.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdlib>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/words.h"
#include "engine/command/fake_node.h"
#include "engine/command/reply_value.h"
#include "engine/command/table.h"
#include "engine/keyspace/cold_testing.h"
#include "engine/persist/cold_codec.h"
#include "engine/types/whole_text_testing.h"

namespace norn {

class CommandTest : public ::testing::Test {
 protected:
  static constexpr int64_t kStartMs = 1'700'000'000'000;
  static constexpr uint64_t kHashSeed = 42;

  // `slots`: as a node in cluster mode keeps its keys.
  explicit CommandTest(uint32_t shards = 1, bool slots = false)
      : map_{.hash_seed = kHashSeed, .shard_count = shards, .slots = slots} {
    for (uint32_t i = 0; i < shards; ++i) {
      keyspaces_.push_back(MakeKeyspace(i));
      pointers_.push_back(keyspaces_.back().get());
    }
    node_.shards = pointers_;
    session_.LogIn(acl::Find(node_.access().users(), acl::kDefaultUser));
    node_.access_value.session = &session_;
  }

  // The line is cut into words as the inline protocol does it: quotes and escapes work.
  ReplyValue Run(std::string_view line) {
    std::vector<std::string> words;
    CHECK(SplitWords(line, &words));
    return RunWords(std::vector<std::string_view>(words.begin(), words.end()));
  }
  ReplyValue RunWords(const std::vector<std::string_view>& words) {
    return ParseReply(RunBytes(words));
  }
  struct Step {
    std::string_view line;
    std::string_view reply;
  };
  void Session(std::initializer_list<Step> steps) {
    for (const Step& step : steps) {
      EXPECT_EQ(Show(Run(step.line)), step.reply) << "after: " << step.line;
    }
  }
  // The reply as it stands on the wire.
  std::string RunBytes(const std::vector<std::string_view>& words) {
    ByteBuffer out;
    ReplyWriter reply(out, session_.resp);
    const Resolved resolved = ResolveCommand(words);
    if (resolved.spec == nullptr || resolved.unknown_subcommand) {
      reply.Error("ERR unknown command");
    } else if (!FitsArity(*resolved.spec, words.size())) {
      reply.Error(
          fmt::format("ERR wrong number of arguments for '{}' command", resolved.spec->full_name));
    } else {
      CommandContext context = Context(words, *resolved.spec, reply);
      const DbIndex db = session_.db;
      effect_ = Effect(&scratch_, db);
      const uint64_t changes = Changes();
      if (compares_) Follow();
      if (cold_ != nullptr) {
        codec_.Adopt(options());
        cold_->MoveAll(pointers_);
      }
      resolved.spec->handler(context);
      Record(*resolved.spec, db, words, changes);
      if (compares_) ComparePropagated(*resolved.spec, words);
    }
    return std::string(out.view());
  }

  // What the commands since the last call would repeat elsewhere, in order. Whether keys that were found expired are among
  // it is up to Keyspace::set_records_deletions.
  struct Repeated {
    DbIndex db;
    std::vector<std::string> words;
  };
  std::vector<Repeated> TakeRepeated() {
    std::vector<Repeated> repeated = CommandsOf(effects_);
    effects_.Clear();
    return repeated;
  }
  static std::vector<Repeated> CommandsOf(const EffectLog& effects) {
    std::vector<Repeated> repeated;
    effects.ForEach([&](DbIndex db, std::string_view bytes, bool begins, bool ends) {
      if (begins) repeated.push_back({db, {"MULTI"}});
      while (!bytes.empty()) {
        repeated.push_back({db, {}});
        for (const ReplyValue& word : reply_value_detail::Cut(bytes).items) {
          repeated.back().words.push_back(word.text);
        }
      }
      if (ends) repeated.push_back({db, {"EXEC"}});
    });
    return repeated;
  }
  // The same as text: words joined by blanks, commands by "; ".
  std::string TakeEffects() {
    std::string text;
    for (const Repeated& command : TakeRepeated()) {
      if (!text.empty()) text += "; ";
      text += fmt::format("{}", fmt::join(command.words, " "));
    }
    return text;
  }

  // As NORN_COMPARE_PROPAGATED=1, for this test always. Before its first command.
  void CompareWhatIsPropagated() { compares_ = true; }

  void Advance(Duration by) { now_us_ += by.micros(); }
  int64_t now_ms() const { return now_us_ / 1000; }
  config::Options& options() { return node_.config_value.options; }
  norn::Session& session() { return session_; }
  FakeNode& node() { return node_; }
  Keyspace& keyspace(uint32_t shard = 0) { return *keyspaces_[shard]; }
  KeyspaceView keys() { return {pointers_.data(), map_}; }

 private:
  std::unique_ptr<Keyspace> MakeKeyspace(uint32_t shard) const {
    auto keyspace =
        std::make_unique<Keyspace>(KeyspaceOptions{.hash_seed = kHashSeed,
                                                   .prng_seed = shard + 1,
                                                   .databases = 16,
                                                   .slots = map_.slots,
                                                   .shard_index = shard,
                                                   .shard_count = map_.shard_count,
                                                   .cold_store = cold_ ? &cold_->store : nullptr});
    // Shared by all tests, so that they get dictionaries.
    static compression::ValueCompressor compressor(nullptr);
    if (std::getenv("NORN_COMPRESS_ALL") != nullptr)
      keyspace->set_compression({.bytes_min = 1, .compressor = &compressor, .forced = true});
    return keyspace;
  }

  // As Runner::Record: what was found expired first, then what the handler says, else its words.
  void Record(const CommandSpec& spec, DbIndex db, const std::vector<std::string_view>& words,
              uint64_t changes_before) {
    EffectLog now;
    for (Keyspace* keyspace : pointers_) now.TakeFrom(keyspace->deletions());
    if (!scratch_.empty()) {
      now.BeginGroup();
      now.TakeFrom(scratch_);
      now.EndGroup();
    } else if (effect_.own_words() && spec.Has(kWrite) &&
               (effect_.always() || Changes() != changes_before)) {
      now.Add(db, words);
    }
    if (follower_ != nullptr) follower_->Apply(now);
    effects_.TakeFrom(now);
  }

  // ---- the second server ----

  // What a test may hold before comparing after each command takes too long.
  static constexpr uint64_t kComparedBytesMax = 64 * 1024;

  void Follow();
  void Apply(const EffectLog& effects) {
    for (const Repeated& command : CommandsOf(effects)) {
      if (command.words[0] == "MULTI" || command.words[0] == "EXEC") continue;
      session_.db = command.db;
      const ReplyValue reply = RunWords({command.words.begin(), command.words.end()});
      EXPECT_NE(reply.kind, '-') << fmt::format("{}", fmt::join(command.words, " ")) << ": "
                                 << reply.text;
    }
  }
  void StopComparing() {
    compares_ = false;
    follower_ = nullptr;
  }
  void ComparePropagated(const CommandSpec& spec, const std::vector<std::string_view>& words) {
    if (follower_ == nullptr) return;
    if (spec.Has(kForDevelopers)) return StopComparing();  // DEBUG changes what it likes
    const std::vector<std::string> mine = WholeTexts(keys().shards());
    const std::vector<std::string> propagated = WholeTexts(follower_->keys().shards());
    if (mine == propagated) return;
    ADD_FAILURE() << "PROPAGATED otherwise: " << fmt::format("{}", fmt::join(words, " "))
                  << "\n  here:  " << fmt::format("{}", fmt::join(mine, "\n         "))
                  << "\n  there: " << fmt::format("{}", fmt::join(propagated, "\n         "));
    StopComparing();  // what follows differs, too
  }

  uint64_t Changes() const {
    uint64_t changes = 0;
    for (const Keyspace* keyspace : pointers_) changes += keyspace->stats().changes;
    return changes;
  }

  static bool FitsArity(const CommandSpec& spec, size_t words) {
    const int count = static_cast<int>(words);
    return spec.arity >= 0 ? count == spec.arity : count >= -spec.arity;
  }

  CommandContext Context(std::span<const std::string_view> words, const CommandSpec& spec,
                         ReplyWriter& reply) {
    return {.words = words,
            .spec = &spec,
            .reply = reply,
            .session = session_,
            .keys = keys(),
            .moment = {.now_ms = now_ms(),
                       .touch = !session_.no_touch,
                       .expires = !session_.from_primary},
            .now = WallTime{now_us_},
            .instant = Instant{now_us_ * 1000},
            .options = node_.config_value.options,
            .node = node_,
            .effect = effect_,
            .memory = memory_};
  }

  FakeNode node_;
  EffectLog effects_;
  EffectLog scratch_;
  Effect effect_;
  RequestBudget memory_;
  const KeyMap map_;
  persist::DumpCodec codec_{nullptr};
  const std::unique_ptr<TestColdStore> cold_ =
      std::getenv("NORN_COLD_ALL") == nullptr ? nullptr
                                              : std::make_unique<TestColdStore>(codec_, kHashSeed);
  std::vector<std::unique_ptr<Keyspace>> keyspaces_;
  std::vector<Keyspace*> pointers_;
  norn::Session session_;
  int64_t now_us_ = kStartMs * 1000;
  bool compares_ = std::getenv("NORN_COMPARE_PROPAGATED") != nullptr;
  std::unique_ptr<CommandTest> follower_;
};

class CommandFollower : public CommandTest {
 public:
  explicit CommandFollower(uint32_t shards, bool slots) : CommandTest(shards, slots) {}
  void TestBody() override {}
};

// Makes the second server once there may be data. It has the same options and clock.
inline void CommandTest::Follow() {
  size_t keys = 0;
  uint64_t bytes = 0;
  for (const Keyspace* keyspace : pointers_) {
    keys += keyspace->KeyCount();
    bytes += keyspace->UsedBytes();
  }
  const bool for_redis6 = node_.config_value.options.rdb_write_version < 10;  // which knows less
  if (session_.from_primary || bytes > kComparedBytesMax || for_redis6) return StopComparing();
  if (follower_ == nullptr) {
    if (keys > 0) return StopComparing();  // the test has filled the keyspace itself
    for (Keyspace* keyspace : pointers_) keyspace->set_records_deletions(true);
    follower_ = std::make_unique<CommandFollower>(map_.shard_count, map_.slots);
    follower_->compares_ = false;
    follower_->session_.from_primary = true;
  }
  follower_->node_.config_value = node_.config_value;
  follower_->now_us_ = now_us_;
}

// ---- matchers ----

MATCHER(IsOk, "is +OK") { return arg.kind == '+' && arg.text == "OK"; }
MATCHER(IsNil, "is null") { return arg.null; }
MATCHER_P(IsInt, value, "is the integer " + ::testing::PrintToString(value)) {
  return arg.kind == ':' && arg.integer == value;
}
MATCHER_P(IsBulk, text, "is the bulk string " + ::testing::PrintToString(text)) {
  return arg.kind == '$' && !arg.null && arg.text == std::string_view(text);
}
MATCHER_P(IsSimple, text, "is the simple string " + ::testing::PrintToString(text)) {
  return arg.kind == '+' && arg.text == std::string_view(text);
}
MATCHER_P(IsError, text, "is the error " + ::testing::PrintToString(text)) {
  return arg.kind == '-' && arg.text == std::string_view(text);
}
// An array whose elements match in this order.
template <typename... Matchers>
auto IsArray(Matchers... matchers) {
  return ::testing::AllOf(
      ::testing::Field(&ReplyValue::kind, '*'),
      ::testing::Field(&ReplyValue::items, ::testing::ElementsAre(matchers...)));
}
// A map whose keys and values, in turn, match in this order: RESP3's map, RESP2's array.
template <typename... Matchers>
auto IsMap(Matchers... matchers) {
  return ::testing::AllOf(
      ::testing::Field(&ReplyValue::kind, ::testing::AnyOf('*', '%')),
      ::testing::Field(&ReplyValue::items, ::testing::ElementsAre(matchers...)));
}

}  // namespace norn
