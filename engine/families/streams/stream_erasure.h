#pragma once
// Entries that leave a stream together with what groups know of them: KEEPREF, DELREF and ACKED. What is propagated is XDEL, XTRIM and
// XACK, which every server has.

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/command/command.h"
#include "engine/families/streams/stream_value.h"

namespace norn {

enum class References : uint8_t {
  kKeep,   // the entry stays pending where it is
  kErase,  // it is pending nowhere afterwards
  kAcked,  // it leaves only if every group has read and acknowledged it
};

// nullopt: the arg is none of the three.
std::optional<References> ParseReferences(std::string_view arg);

// The changes of one command to one stream, whose key is its first arg.
class StreamErasure {
 public:
  StreamErasure(CommandContext& c, Stream& stream) : c_(c), stream_(stream) {}

  // Returns whether the entry was pending there.
  bool Acknowledge(std::string_view group_name, StreamGroup& group, StreamId id);

  enum class Result : int8_t { kMissing = -1, kErased = 1, kAwaited = 2 };
  Result Erase(StreamId id, References references);

  // Returns how many entries left. It does not look at nodes: with `~` as many leave as may, up to the limit. Requires other
  // references than kKeep.
  uint64_t Trim(const StreamTrim& trim, References references);

  size_t erased() const { return erased_; }
  size_t acknowledged() const { return acknowledged_; }

 private:
  // The entries that a trim takes: the first `front` ones, and others behind one that stays.
  struct Trimmed {
    uint64_t front = 0;
    StreamId front_last;
    std::vector<StreamId> inner;
  };
  Trimmed FindTrimmed(const StreamTrim& trim, References references) const;
  void AcknowledgeUpTo(StreamId last);
  bool EraseEntry(StreamId id);

  CommandContext& c_;
  Stream& stream_;
  size_t erased_ = 0;
  size_t acknowledged_ = 0;
};

}  // namespace norn
