// Values of every type under random commands: moving their blocks changes none, and one that is held is encoded as it was.

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <fmt/format.h>

#include <cstring>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/knob.h"
#include "engine/command/testing.h"
#include "engine/families/drawn/random_commands.h"
#include "engine/keyspace/defragmenter.h"
#include "engine/persist/paced_commands.h"
#include "engine/persist/rdb_encoder.h"
#include "engine/types/dataset_digest.h"

namespace norn {
namespace {

class EagerAllocator final : public env::Allocator {
 public:
  uint64_t WastedBytes(uint64_t in_pools) override { return in_pools; }
  void BeginMoves() override {}
  void EndMoves() override {}
  bool ShouldMove(const void*) override { return true; }
  bool ShouldMoveCell(bool) override { return true; }
  void Discard(void* begin, size_t bytes) override { std::memset(begin, 0xdb, bytes); }
};

using EncodedKeys = std::map<std::string, std::string>;

class MovingServer : public CommandTest {
 public:
  explicit MovingServer(bool slots = false) : CommandTest(1, slots) {
    Knob::SetAll({{"held-value-bytes", 1}});
  }
  ~MovingServer() override { Knob::SetAll({}); }
  void TestBody() override {}

  using CommandTest::keyspace;
  using CommandTest::Run;
  using CommandTest::RunWords;

  // One value of each form that is neither packed nor copied whole.
  void Fill(int members) {
    Run("JSON.SET json $ '{\"a\":[]}'");
    Run("TS.CREATE series UNCOMPRESSED LABELS room kitchen");
    Run("BF.RESERVE filter 0.01 100000");
    for (int i = 1; i <= members; ++i) {
      Run(fmt::format("ZADD zset {} member:{}", i % 97, i));
      Run(fmt::format("HSET hash field:{} {}", i, i));
      Run(fmt::format("SADD set member:{}", i));
      Run(fmt::format("RPUSH list element:{:040}", i));
      Run(fmt::format("XADD stream {}-1 field {}", i, HashBytes(std::to_string(i), 0)));
      Run(fmt::format("APPEND string part:{}", i));
      Run(fmt::format("JSON.ARRAPPEND json $.a '\"{}\"'",
                      std::string(i % 500 == 0 ? 9000 : 300, 'x')));
      Run(fmt::format("TS.ADD series {} {}", i, i));
    }
  }

  void RunDrawn(RandomCommands& commands) {
    const std::vector<std::string> args = commands.Next();
    RunWords({args.begin(), args.end()});
  }

  static std::string Encoded(const Entry& entry) {
    ByteBuffer out;
    persist::RdbEncoder({}).AddEntry(entry, out);
    return std::string(out.view());
  }
  // In the order in which each value is walked.
  EncodedKeys AllEncoded() {
    EncodedKeys all;
    for (uint32_t db = 0; db < keyspace().database_count(); ++db) {
      keyspace().db(DbIndex{db}).ForEach([&](const Entry& entry) {
        all[fmt::format("{} {}", db, entry.key())] = Encoded(entry);
      });
    }
    return all;
  }

  // Takes a snapshot as a node does, and calls `meanwhile` wherever others would have the shard.
  EncodedKeys Snapshot(absl::FunctionRef<void()> meanwhile) {
    EncodedKeys all;
    std::vector<std::pair<std::string, std::shared_ptr<HeldValue>>> held;
    keyspace().BeginSnapshot([&](DbIndex db, const Entry& entry) {
      const std::string name = fmt::format("{} {}", db.value, entry.key());
      if (!HeldValues::IsLarge(entry)) return static_cast<void>(all[name] = Encoded(entry));
      held.emplace_back(name, keyspace().held().Hold(entry, EncodeInPieces));
    });
    do {
      meanwhile();
    } while (!keyspace().SaveSome(1));
    keyspace().EndSnapshot();
    for (const auto& [name, value] : held) {
      value->Read(meanwhile);
      while (value->piece_count() > 0) all[name] += value->TakePiece().view();
    }
    return all;
  }

  void CheckAll() {
    for (uint32_t db = 0; db < 2; ++db) keyspace().db(DbIndex{db}).CheckInvariants();
  }

 private:
  static void EncodeInPieces(const Entry& entry, ByteBuffer& out, HeldValue::Step cut) {
    persist::RdbEncoder({}).AddEntry(entry, out, WorkPace(100, cut));
  }
};

// Pass after pass.
class EndlessDefrag {
 public:
  explicit EndlessDefrag(Keyspace& keyspace) : keyspace_(keyspace) {}

  // Returns true at the end of a pass.
  bool Step() {
    if (walk_ == nullptr) walk_ = std::make_unique<Defragmenter>(keyspace_, mover_);
    if (walk_->Step()) walk_.reset();
    return walk_ == nullptr;
  }
  uint64_t hits() const { return mover_.hits(); }

 private:
  Keyspace& keyspace_;
  EagerAllocator allocator_;
  BlockMover mover_{allocator_};
  std::unique_ptr<Defragmenter> walk_;
};

RC_GTEST_PROP(MovedValuesProperty, ValuesAreThoseOfAServerThatMovesNothing, (uint64_t seed)) {
  MovingServer moving(seed % 2 == 0), still(seed % 2 == 0);
  RandomCommands commands({.modules = true}, Prng(seed));
  EndlessDefrag defrag(moving.keyspace());
  for (int i = 0; i < 300; ++i) {
    const std::vector<std::string> args = commands.Next();
    moving.RunWords({args.begin(), args.end()});
    still.RunWords({args.begin(), args.end()});
    for (int step = 0; step < 8; ++step) defrag.Step();
  }
  RC_ASSERT(moving.AllEncoded() == still.AllEncoded());
  RC_ASSERT(moving.keyspace().stats().changes == still.keyspace().stats().changes);
  moving.CheckAll();
}

RC_GTEST_PROP(MovedValuesProperty, ASnapshotUnderWritesShowsItsMoment, (uint64_t seed)) {
  MovingServer server(seed % 2 == 0);
  RandomCommands commands({.only_writes = true, .modules = true}, Prng(seed));
  EndlessDefrag defrag(server.keyspace());
  for (int i = 0; i < 300; ++i) server.RunDrawn(commands);
  const EncodedKeys moment = server.AllEncoded();
  int left = 300;
  const EncodedKeys saved = server.Snapshot([&] {
    if (--left < 0) return;
    server.RunDrawn(commands);
    defrag.Step();
    server.keyspace().ReclaimSome(10);
  });
  RC_ASSERT(saved == moment);
  RC_ASSERT(server.keyspace().held().empty());
  server.CheckAll();
}

TEST(MovedValues, EachMemberOfALargeValueMovesAndStaysWhatItWas) {
  constexpr int kMembers = 5000;
  MovingServer server;
  server.Fill(kMembers);
  const EncodedKeys before = server.AllEncoded();
  EndlessDefrag defrag(server.keyspace());
  while (!defrag.Step()) {
  }
  EXPECT_GT(defrag.hits(), 3u * kMembers);
  EXPECT_TRUE(server.AllEncoded() == before);
  EXPECT_EQ(Show(server.Run("ZSCORE zset member:98")), "$1");
  EXPECT_EQ(server.Run("TS.QUERYINDEX room=kitchen").items.size(), 1u);
  server.CheckAll();
}

TEST(MovedValues, ALargeValueIsSavedAsItWasWhateverHappensToItsKey) {
  const std::vector<std::vector<std::string_view>> events = {
      {"ZADD zset 1 new", "HDEL hash field:1", "SPOP set", "LPOP list", "XDEL stream 5-1",
       "SETRANGE string 0 new", "JSON.ARRPOP json $.a", "TS.DEL series 1 5", "BF.ADD filter new"},
      {"DEL zset hash set list stream string json series filter"},
      {"RENAME zset other", "SET hash text", "MOVE list 1", "EXPIRE set 100", "RENAME string to"},
      {"FLUSHALL SYNC"},
  };
  for (const auto& lines : events) {
    for (const int at_pause : {1, 40}) {
      MovingServer server;
      server.Fill(600);
      const EncodedKeys moment = server.AllEncoded();
      int pauses = 0;
      const EncodedKeys saved = server.Snapshot([&] {
        if (++pauses != at_pause) return;
        for (const std::string_view line : lines) EXPECT_NE(Show(server.Run(line))[0], '-') << line;
        while (!server.keyspace().ReclaimSome(1000)) {
        }
      });
      EXPECT_GE(pauses, at_pause);
      EXPECT_TRUE(saved == moment) << lines[0] << " at pause " << at_pause;
    }
  }
}

TEST(MovedValues, ALargeValueGoesToAnotherNodeAsShortCommands) {
  constexpr size_t kPieceBytes = 1000;
  MovingServer source, target;
  source.Fill(600);
  source.Run("BF.RESERVE bloom 0.01 100000");
  source.Run("BF.ADD bloom item");
  source.Run("RPUSH list " + std::string(100 * kPieceBytes, 'x'));
  for (const std::string_view key :
       {"zset", "hash", "set", "list", "stream", "string", "json", "series", "bloom"}) {
    const auto digest = [key](MovingServer& server) {
      DatasetDigest sum;
      sum.MixValue(*server.keyspace().db(DbIndex{0}).FindAny(server.keyspace().MakeKey(key)));
      return sum.Hex();
    };
    ByteBuffer out;
    int pieces = 0;
    const auto run = [&] {
      ++pieces;
      for (std::string_view bytes = out.view(); !bytes.empty();) {
        const ReplyValue command = reply_value_detail::Cut(bytes);
        std::vector<std::string_view> args;
        for (const ReplyValue& arg : command.items) args.push_back(arg.text);
        target.RunWords(args);
      }
      out.Clear();
    };
    persist::AppendPacedCommands(
        *source.keyspace().db(DbIndex{0}).FindAny(source.keyspace().MakeKey(key)), kPieceBytes, out,
        run);
    run();
    EXPECT_GT(pieces, 4) << key;
    EXPECT_EQ(digest(target), digest(source)) << key;
  }
}

}  // namespace
}  // namespace norn
