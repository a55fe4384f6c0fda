// Reads with long replies give their keys back in between, and reply all the same what these held at one moment: here writers change
// two fields, or two strings, at once, and take whole values away, while others read everything.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fmt/format.h>

#include <functional>
#include <string>
#include <vector>

#include "scenarios/testbed/clients/wire.h"
#include "scenarios/testbed/tests/server_testing.h"

namespace norn::scenarios {
namespace {

// Twice as many as there are pairs: `i` and `i + kPairs` always hold the same.
constexpr int kPairs = 7000;
constexpr int kReads = 12;

std::string Value(uint64_t version) { return fmt::format("{:060}", version); }
std::string Text(int i) { return fmt::format("text:{}", i); }

class LongRead : public OneServerTest {
 protected:
  LongRead() : OneServerTest(3) {}

  using Ask = std::function<net::Reply(const Words& words)>;

  void StartClient(const std::string& name, std::function<void(const Ask& ask, Prng& prng)> body) {
    OneServerTest::StartClient(name,
                               [body = std::move(body)](env::Env& env, Wire& wire, Prng& prng) {
                                 body(
                                     [&](const Words& words) {
                                       auto replies = wire.Call(env, {words}, kTimeout);
                                       CHECK(replies);
                                       CHECK(!(*replies)[0].IsError());
                                       return std::move((*replies)[0]);
                                     },
                                     prng);
                               });
  }

  // A command with `head` and for each pair what `words` adds.
  static Words Line(Words head, const std::function<void(Words* line, int i)>& words) {
    for (int i = 0; i < 2 * kPairs; ++i) words(&head, i);
    return head;
  }

  void Fill() {
    bool filled = false;
    StartClient("filler", [&](const Ask& ask, Prng&) {
      const auto field = [](Words* line, int i) {
        line->push_back(std::to_string(i));
        line->push_back(Value(0));
      };
      ask(Line({"HSET", "hash"}, field));
      ask(Line({"HSET", "spare"}, field));
      ask(Line({"MSET"}, [](Words* line, int i) {
        line->push_back(Text(i));
        line->push_back(Value(0));
      }));
      ask(Line({"RPUSH", "list"}, [](Words* line, int) { line->push_back(Value(0)); }));
      filled = true;
    });
    CHECK(Await([&] { return filled; }));
  }

  // Until all have read.
  void Write(int me) {
    StartClient(fmt::format("writer{}", me), [this, me](const Ask& ask, Prng& prng) {
      while (readers_done_ < 3) {
        const int i = static_cast<int>(prng.Below(kPairs));
        const std::string value = Value(++version_);
        switch (prng.Below(8)) {
          case 0:  // the hash that is read goes, and comes again
            if (me > 0) break;
            ask({"RENAME", "hash", "other"});
            ask({"COPY", "other", "hash", "REPLACE"});
            break;
          case 1:
            ask({"RPOPLPUSH", "list", "list"});
            break;
          case 2:
          case 3:
            ask({"HSET", "hash", std::to_string(i), value, std::to_string(i + kPairs), value});
            break;
          default:
            ask({"MSET", Text(i), value, Text(i + kPairs), value});
        }
        ++writes_;
      }
    });
  }

  void Read(const std::string& name, const Words& line, size_t step,
            std::function<size_t(const net::Reply& reply, int i)> place) {
    StartClient(name, [this, name, line, step, place](const Ask& ask, Prng&) {
      for (int n = 0; n < kReads; ++n) {
        const net::Reply reply = ask(line);
        if (reply.elements.empty()) continue;  // between RENAME and COPY
        if (reply.elements.size() != 2 * kPairs * step) {
          complaints_.push_back(fmt::format("{}: {} elements", name, reply.elements.size()));
          continue;
        }
        ++whole_reads_;
        Compare(name, reply, place);
      }
      ++readers_done_;
    });
  }

  void Compare(const std::string& name, const net::Reply& reply,
               const std::function<size_t(const net::Reply& reply, int i)>& place) {
    for (int i = 0; i < kPairs; ++i) {
      const std::string& one = reply.elements[place(reply, i)].text;
      const std::string& other = reply.elements[place(reply, i + kPairs)].text;
      if (one != other) complaints_.push_back(fmt::format("{}: {} {} {}", name, i, one, other));
    }
  }

  uint64_t version_ = 0;
  uint64_t writes_ = 0;
  int readers_done_ = 0;
  int whole_reads_ = 0;
  std::vector<std::string> complaints_;
};

TEST_P(LongRead, RepliesWhatItsKeysHeldAtOneMoment) {
  Fill();
  const Words fields =
      Line({"HMGET", "hash"}, [](Words* line, int i) { line->push_back(std::to_string(i)); });
  const Words texts = Line({"MGET"}, [](Words* line, int i) { line->push_back(Text(i)); });
  const auto in_order = [](const net::Reply&, int i) { return static_cast<size_t>(i); };
  for (int i = 0; i < 2; ++i) Write(i);
  Read("hash", fields, 1, in_order);
  Read("texts", texts, 1, in_order);
  Read("list", {"LRANGE", "list", "0", "-1"}, 1, in_order);
  EXPECT_TRUE(Await([this] { return readers_done_ == 3; }));
  EXPECT_THAT(complaints_, ::testing::IsEmpty());
  EXPECT_GT(whole_reads_, 2 * kReads);
  EXPECT_GT(writes_, static_cast<uint64_t>(kReads));
}

INSTANTIATE_TEST_SUITE_P(Seeds, LongRead, ::testing::Range<uint64_t>(1, 13));

}  // namespace
}  // namespace norn::scenarios
