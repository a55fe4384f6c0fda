#pragma once
// Cut the bytes of one direction of a connection into messages, with the offsets where each begins and ends. They keep what is
// unfinished, and say what it will be as soon as its first bytes tell.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/cluster/bus/bus_message.h"

namespace norn::scenarios {

// Of the stream from its first byte on; `row`: of kInterruptionRows.
struct CutMessage {
  size_t row = 0;
  uint64_t begin = 0;
  uint64_t end = 0;
};

class Cutter {
 public:
  virtual ~Cutter() = default;
  // The next bytes; appends the messages that end in them, as far as their kinds are counted.
  virtual void Feed(std::string_view bytes, std::vector<CutMessage>* out) = 0;
  // The kind of what has begun and not ended; kInterruptionKinds: nothing has, or nothing that counts.
  virtual size_t Unfinished() const = 0;
};

// The cluster bus.
class BusCutter final : public Cutter {
 public:
  void Feed(std::string_view bytes, std::vector<CutMessage>* out) override;
  size_t Unfinished() const override;

 private:
  size_t RowOf(std::string_view message);

  std::string unread_;
  uint64_t begin_ = 0;  // of unread_, in the stream
  bool broken_ = false;
  cluster::BusMessage scratch_;
};

// What a client, a replica or a node that moves keys says to a server's port.
class CommandCutter final : public Cutter {
 public:
  void Feed(std::string_view bytes, std::vector<CutMessage>* out) override;
  size_t Unfinished() const override;

 private:
  std::string unread_;
  uint64_t begin_ = 0;
};

// What a server answers another one there: lines, a copy, and the stream of a primary.
class AnswerCutter final : public Cutter {
 public:
  // `asked`: the kind of the last command of the other direction, which tells what lines are about.
  explicit AnswerCutter(const size_t& asked) : asked_(asked) {}
  void Feed(std::string_view bytes, std::vector<CutMessage>* out) override;
  size_t Unfinished() const override;

 private:
  enum class Part : uint8_t { kLines, kCopyHead, kCopy, kStream };
  bool Step(std::vector<CutMessage>* out);
  bool TakeLine(std::vector<CutMessage>* out);
  bool TakeCopyHead();
  bool TakeCopy(std::vector<CutMessage>* out);
  bool TakeCommand(std::vector<CutMessage>* out);
  void Consume(size_t bytes);

  const size_t& asked_;
  Part part_ = Part::kLines;
  Part after_copy_ = Part::kStream;
  std::string unread_;
  uint64_t begin_ = 0;
  uint64_t copy_begin_ = 0;
  std::string copy_mark_;   // what ends it; "": its length does
  uint64_t copy_left_ = 0;  // bytes
  uint64_t transaction_begin_ = 0;
  bool in_transaction_ = false;
};

// The beginning of a command as a client sends it: its first words in lower case, and how many bytes it has; 0: not all are here.
struct CommandHead {
  std::vector<std::string> words;
  size_t bytes = 0;
};
CommandHead HeadOf(std::string_view text);

}  // namespace norn::scenarios
