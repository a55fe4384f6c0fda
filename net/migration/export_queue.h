#pragma once
// What the source of a slot migration has yet to send: copies of keys and later writes, in the order in which the target must run
// them. No I/O.

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/ids.h"
#include "engine/keyspace/held_values.h"

namespace norn::net {

class ExportQueue {
 public:
  // Whole commands of one database.
  struct Piece {
    DbIndex db;
    std::string bytes;
    // Instead of the bytes: a large value, whose commands are made when its turn comes. Accessed under the token of `shard`.
    std::shared_ptr<HeldValue> value = nullptr;
    uint32_t shard = 0;
    uint64_t value_bytes = 0;  // its share of bytes()
  };

  // Adds a command in RESP, to the last piece if that has room.
  void Append(DbIndex db, std::string_view command);
  void Push(Piece piece);
  // Marks the present end of the queue as the place of pieces that FillGap adds later. No message may be taken in between.
  void OpenGap();
  void FillGap(std::vector<Piece> pieces);

  // Removes whole pieces until it has `wanted_bytes` or meets a large value. The message selects its databases itself.
  std::string TakeMessage(size_t wanted_bytes);
  // Returns the first piece if it is a large value, or null.
  const Piece* NextValue() const;
  // Requires: NextValue().
  void PopValue();
  // The caller must abandon the large values among them.
  std::deque<Piece> TakeAll();

  bool empty() const { return pieces_.empty(); }
  uint64_t bytes() const { return bytes_; }
  // Without large values, which take no memory of their own while they wait.
  uint64_t CommandBytes() const;

 private:
  std::deque<Piece> pieces_;
  uint64_t bytes_ = 0;
  std::optional<size_t> gap_;  // the number of pieces before it
};

}  // namespace norn::net
