#include "net/wire/placed_args.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "engine/base/prng.h"
#include "engine/keyspace/effect_log.h"

namespace norn::net {
namespace {

using Commands = std::vector<std::vector<std::string>>;

Commands DrawCommands(Prng& prng) {
  Commands commands(1 + prng.Below(6));
  for (std::vector<std::string>& args : commands) {
    args.resize(1 + prng.Below(5));
    for (std::string& arg : args) {
      arg.resize(prng.OneIn(2) ? prng.Below(8) : prng.Below(3000));
      for (char& c : arg) c = "\r\n$*1a"[prng.Below(6)];
    }
  }
  return commands;
}

// Reads a stream in random pieces as a connection does, and places args at random.
class PlacingReader {
 public:
  explicit PlacingReader(Prng& prng) : prng_(prng) {}

  void Read(std::string_view stream) {
    while (!stream.empty()) {
      const auto open = parser_.open_arg();
      if (open && input_.size() - open->at < open->bytes && !prng_.OneIn(3)) {
        placed_.Place(parser_, input_);
        ++placed_count;
      }
      std::string_view piece = stream.substr(0, 1 + prng_.Below(prng_.OneIn(2) ? 8 : 2000));
      if (placed_.is_filling() && prng_.OneIn(2)) {
        const std::span<char> room = placed_.Room();
        piece = piece.substr(0, piece.copy(room.data(), room.size()));
        placed_.Commit(piece.size(), input_);
      } else {
        placed_.Append(piece, input_);
      }
      stream.remove_prefix(piece.size());
      Parse();
    }
  }

  Commands commands;
  size_t request_bytes = 0;
  int placed_count = 0;

 private:
  void Parse() {
    CommandBatch batch;
    size_t consumed = 0;
    ASSERT_EQ(parser_.Parse(input_.view(), {}, SIZE_MAX, batch, &consumed),
              RespParser::Outcome::kNeedMore);
    if (batch.commands.empty()) return;
    placed_.Complete(batch);
    for (const ParsedCommand& command : batch.commands) {
      const auto first = batch.words.begin() + command.first_word;
      commands.emplace_back(first, first + command.word_count);
      request_bytes += command.request_bytes;
    }
    placed_.Clear();
    input_.Consume(consumed);
  }

  Prng& prng_;
  RespParser parser_;
  PlacedArgs placed_;
  ByteBuffer input_;
};

TEST(PlacedArgs, CommandsArriveWholeWhereverTheStreamIsCut) {
  int placed = 0;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    Prng prng(seed);
    const Commands commands = DrawCommands(prng);
    ByteBuffer stream;
    for (const std::vector<std::string>& args : commands) {
      AppendCommand(&stream, std::vector<std::string_view>(args.begin(), args.end()));
    }
    PlacingReader reader(prng);
    reader.Read(stream.view());
    ASSERT_EQ(reader.commands, commands) << "seed " << seed;
    ASSERT_EQ(reader.request_bytes, stream.size()) << "seed " << seed;
    placed += reader.placed_count;
  }
  EXPECT_GT(placed, 300);
}

// Lends one block, and takes it back at once.
class OneBlockLender final : public StringLender, private Lender {
 public:
  LoanPtr Lend(StringBlock& block, std::string_view bytes) override {
    block_ = &block;
    ++block.loans;
    loan_ = {.bytes = bytes, .lender = this};
    return LoanPtr(&loan_);
  }

 private:
  void TakeBack(Loan*) override { StringBlock::TakeBack(block_); }
  void Settle() override {}

  StringBlock* block_ = nullptr;
  Loan loan_{};
};

TEST(PlacedArgs, ABlockIsGivenOnceAndOutlivesItsKeyUntilTheCommandHasRun) {
  const std::string value(1000, 'v');
  RespParser parser;
  ByteBuffer input;
  CommandBatch batch;
  size_t consumed = 0;
  input.Append("*2\r\n$1\r\nk\r\n$1000\r\n");
  parser.Parse(input.view(), {}, 1, batch, &consumed);
  OneBlockLender lender;
  PlacedArgs placed;
  placed.Place(parser, input);
  placed.Append(value + "\r\n", input);
  parser.Parse(input.view(), {}, 1, batch, &consumed);
  placed.Complete(batch);
  const std::string_view arg = batch.words[1];

  EXPECT_EQ(placed.Give(value, lender), nullptr) << "equal bytes in another place";
  EXPECT_EQ(placed.Give(arg.substr(0, 999), lender), nullptr);
  StringBlock* const block = placed.Give(arg, lender);
  ASSERT_NE(block, nullptr);
  EXPECT_EQ(placed.Give(arg, lender), nullptr);
  StringBlock::Free(block);
  EXPECT_EQ(arg, value);
  placed.Clear();
  EXPECT_EQ(placed.capacity_bytes(), 0u);
}

}  // namespace
}  // namespace norn::net
