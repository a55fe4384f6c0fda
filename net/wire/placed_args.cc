#include "net/wire/placed_args.h"

#include <algorithm>
#include <optional>

#include "engine/base/check.h"

namespace norn::net {
namespace {

// Enough for a short command and the header of the next long one.
constexpr size_t kBytesBehindArgMax = 512;

}  // namespace

PlacedArgs::~PlacedArgs() {
  for (const Arg& arg : args_) {
    if (arg.loan == nullptr) StringBlock::Free(arg.block);
  }
}

void PlacedArgs::Place(RespParser& parser, ByteBuffer& input) {
  const std::optional<RespParser::OpenArg> open = parser.open_arg();
  CHECK(open.has_value());
  CHECK(!full());
  CHECK(!is_filling());
  const std::string_view arrived = input.view().substr(open->at);
  CHECK(arrived.size() < open->bytes);
  StringBlock* const block = StringBlock::New(open->bytes);
  args_.push_back({parser.SkipOpenArg(), block, nullptr});
  size_bytes_ += open->bytes;
  capacity_bytes_ += block->UsedBytes();
  missing_bytes_ = open->bytes - arrived.copy(block->bytes(), arrived.size());
  input.Truncate(open->at);
}

std::span<char> PlacedArgs::Room() {
  CHECK(is_filling());
  StringBlock& block = *args_.back().block;
  const size_t spare = block.capacity_bytes() - block.size_bytes;
  return {block.bytes() + block.size_bytes - missing_bytes_,
          missing_bytes_ + std::min(spare, kBytesBehindArgMax)};
}

void PlacedArgs::Commit(size_t bytes, ByteBuffer& input) {
  const std::span<char> room = Room();
  CHECK(bytes <= room.size());
  const size_t own = std::min(bytes, missing_bytes_);
  missing_bytes_ -= own;
  input.Append({room.data() + own, bytes - own});
}

void PlacedArgs::Append(std::string_view bytes, ByteBuffer& input) {
  const size_t own = is_filling() ? bytes.copy(Room().data(), missing_bytes_) : 0;
  missing_bytes_ -= own;
  input.Append(bytes.substr(own));
}

void PlacedArgs::Complete(CommandBatch& batch) const {
  CHECK(!is_filling());
  ParsedCommand& command = batch.commands.front();
  for (const Arg& arg : args_) {
    CHECK(arg.index < command.word_count);
    batch.words[command.first_word + arg.index] = arg.block->view();
  }
  command.request_bytes += size_bytes_;
}

StringBlock* PlacedArgs::Give(std::string_view arg, StringLender& lender) {
  const auto placed = std::ranges::find_if(args_, [arg](const Arg& one) {
    return one.loan == nullptr && one.block->bytes() == arg.data() &&
           one.block->size_bytes == arg.size();
  });
  if (placed == args_.end()) return nullptr;
  placed->loan = lender.Lend(*placed->block, arg);
  CHECK(placed->loan != nullptr);  // it is the block's first
  return placed->block;
}

void PlacedArgs::Clear() {
  while (!args_.empty()) {
    Arg arg = std::move(args_.back());
    args_.pop_back();
    if (arg.loan == nullptr) {
      StringBlock::Free(arg.block);
      continue;
    }
    Lender* const lender = arg.loan->lender;
    arg.loan.reset();
    lender->Settle();
  }
  size_bytes_ = capacity_bytes_ = missing_bytes_ = 0;
}

}  // namespace norn::net
