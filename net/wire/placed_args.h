#pragma once
// The long args of a client's next command. Each is read into a block of the kind that a key keeps a string in, so that SET stores
// the block and copies nothing. The input buffer has the rest of the command, in which the parser takes such an arg as empty:
//
//   input    *3 $3 SET $3 key $65536 \r\n | \r\n
//                                         ^
//   block                            65536 bytes
//
//   A1  The blocks belong to the first command in the input, and stay as they are until that has run. A key that takes one lends it
//       back for that time, so the log and MONITOR read the arg even if the same command overwrites the key.
//
// Belongs to one connection. Never parks.

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include "engine/base/byte_buffer.h"
#include "engine/keyspace/string_lender.h"
#include "net/wire/resp_parser.h"

namespace norn::net {

class PlacedArgs {
 public:
  // Further long args of one command stay in the input.
  static constexpr size_t kArgsMax = 64;

  PlacedArgs() = default;
  PlacedArgs(const PlacedArgs&) = delete;
  PlacedArgs& operator=(const PlacedArgs&) = delete;
  ~PlacedArgs();

  bool empty() const { return args_.empty(); }
  bool full() const { return args_.size() == kArgsMax; }
  // Tells whether the last arg still lacks bytes.
  bool is_filling() const { return missing_bytes_ > 0; }
  size_t arrived_bytes() const { return size_bytes_ - missing_bytes_; }
  size_t size_bytes() const { return size_bytes_; }
  size_t capacity_bytes() const { return capacity_bytes_; }

  // Moves the parser's open arg, as far as it has arrived, from `input` into a block. Requires: !full(), and the arg lacks bytes.
  void Place(RespParser& parser, ByteBuffer& input);

  // Returns where to read to: the missing bytes, and a few more if the block has room, which saves the next header a read.
  // Requires is_filling().
  std::span<char> Room();
  // Takes so many bytes of Room(). Those behind the arg go to `input`.
  void Commit(size_t bytes, ByteBuffer& input);
  // Takes bytes that were read to another place: the arg's, if it lacks any, and the rest to `input`.
  void Append(std::string_view bytes, ByteBuffer& input);

  // Puts the args into the first command of `batch`. Requires: !is_filling().
  void Complete(CommandBatch& batch) const;
  // As ClientHandle::GiveBlock.
  StringBlock* Give(std::string_view arg, StringLender& lender);
  // Frees the blocks or ends their loans, when the command has run.
  void Clear();

 private:
  struct Arg {
    size_t index;  // in its command
    StringBlock* block;
    LoanPtr loan;  // null: the block is ours
  };

  std::vector<Arg> args_;
  size_t size_bytes_ = 0;
  size_t capacity_bytes_ = 0;
  size_t missing_bytes_ = 0;
};

}  // namespace norn::net
