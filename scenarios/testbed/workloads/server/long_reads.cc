// Replies of several hundred KB, which give way to other commands, while a writer changes what they read.
//
// A value holds many fillers and a few marks, spread over it. Each write replaces all marks at once by those of the next generation. So a
// reply that was true at one moment has every filler, and marks of one generation; or nothing, if the value was removed.

#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "scenarios/testbed/run/link.h"
#include "scenarios/testbed/run/site.h"

namespace norn::scenarios::workloads {
namespace {

constexpr int64_t kMarks = 8;

// In commands, # stands for the position of an element, and $ for its text.
struct Shape {
  std::string_view add;
  std::string_view replace;  // "": `remove` and `add`
  std::string_view remove;
  std::array<std::string_view, 3> reads;  // "A|B": A, and then B for each position
};
// clang-format off
constexpr Shape kShapes[] = {
    {"HSET big f# $", "HSET big f# $", "", {"HGETALL big", "HVALS big", "HMGET big|f#"}},
    {"RPUSH big $", "LSET big # $", "", {"LRANGE big 0 -1", "LRANGE big 0 99999", "SORT_RO big BY nosort"}},
    {"SADD big $", "", "SREM big $", {"SMEMBERS big", "SUNION big none", "SRANDMEMBER big 99999"}},
    {"ZADD big # $", "", "ZREM big $", {"ZRANGE big 0 -1", "ZREVRANGEBYSCORE big +inf -inf", "ZUNION 2 big none"}},
    {"SET big# $", "SET big# $", "", {"MGET|big#", "MGET none|big#", "MGET big|big#"}},
};
// clang-format on

Words Filled(std::string_view pattern, int64_t position, const std::string& text) {
  Words args = SplitArgs(pattern);
  for (std::string& arg : args) {
    if (arg == "$") {
      arg = text;
    } else if (arg.ends_with('#')) {
      arg = fmt::format("{}{}", std::string_view(arg).substr(0, arg.size() - 1), position);
    }
  }
  return args;
}

class LongValue {
 public:
  explicit LongValue(Site& site)
      : site_(site),
        shape_(kShapes[site.prng().Below(std::size(kShapes))]),
        stride_(site.prng().Between(5, 30)),
        filler_bytes_(static_cast<size_t>(site.prng().Between(300'000, 700'000) / size())),
        writer_(site, 0),
        readers_(LinksToEveryThread(site, 0)) {
    writer_.Call("FLUSHALL");
    Commands commands;
    for (int64_t i = 0; i < size(); ++i) commands.push_back(Filled(shape_.add, i, Element(i)));
    writer_.Pipeline(commands);
    for (Link& reader : readers_) reader.Call("PING");
  }

  // Reads once while the writer writes. `removes`: its last write removes the value.
  void ReadWhileWritten(bool removes) {
    const int64_t oldest = generation_;
    site_.Together(2, [&](size_t i) { i == 0 ? Read(oldest, removes) : Write(removes); });
  }

 private:
  int64_t size() const { return stride_ * (kMarks - 1) + 1; }

  std::string Element(int64_t position) const {
    if (position % stride_ == 0) return fmt::format("mark {:06} {}", generation_, position);
    std::string text = fmt::format("filler {} ", position);
    text.resize(filler_bytes_, '.');
    return text;
  }

  Commands NextGeneration() {
    Commands commands = {{"MULTI"}};
    for (int64_t i = 0; i < size() && shape_.replace.empty(); i += stride_) {
      commands.push_back(Filled(shape_.remove, i, Element(i)));
    }
    ++generation_;
    const std::string_view write = shape_.replace.empty() ? shape_.add : shape_.replace;
    for (int64_t i = 0; i < size(); i += stride_) commands.push_back(Filled(write, i, Element(i)));
    commands.push_back({"EXEC"});
    return commands;
  }

  Words Removal() {
    if (site_.prng().OneIn(2)) {
      return SplitArgs(site_.Pick({"FLUSHDB SYNC", "FLUSHDB ASYNC", "FLUSHALL", "SWAPDB 0 1"}));
    }
    Words removal = {site_.Pick({"DEL", "UNLINK"}), "big"};
    for (int64_t i = 0; i < size(); ++i) removal.push_back(fmt::format("big{}", i));
    return removal;
  }

  void Write(bool removes) {
    const auto pause = [this] { site_.Sleep(Duration::Micros(site_.prng().Between(0, 40))); };
    size_t replies = 0;
    for (int64_t writes = removes ? 0 : site_.prng().Between(1, 5); writes > 0; --writes) {
      pause();
      const Commands commands = NextGeneration();
      writer_.Send(commands);
      replies += commands.size();
    }
    for (; replies > 0; --replies) writer_.Read({"EXEC"});
    if (!removes) return;
    pause();
    writer_.Call(Removal());
  }

  Words DrawRead() {
    const std::string_view pattern = shape_.reads[site_.prng().Below(shape_.reads.size())];
    const size_t bar = pattern.find('|');
    Words read = SplitArgs(pattern.substr(0, bar));
    for (int64_t i = 0; bar != pattern.npos && i < size(); ++i) {
      read.push_back(Filled(pattern.substr(bar + 1), i, "")[0]);
    }
    return read;
  }

  // Short commands stand around the long one, so that it is in the middle of a wave.
  void Read(int64_t oldest, bool removes) {
    Link& reader = readers_[site_.prng().Below(readers_.size())];
    const Words read = DrawRead();
    const bool in_transaction = site_.prng().OneIn(8);
    const Words before = SplitArgs(in_transaction ? "MULTI" : "STRLEN none");
    const Words after = SplitArgs(in_transaction ? "EXEC" : "STRLEN none");
    const std::vector<Reply> replies = reader.Pipeline({before, read, after});
    const bool nested = in_transaction && replies[2].elements.size() == 1;
    const std::string wrong = Untrue(nested ? replies[2].elements[0] : replies[1], oldest, removes);
    site_.Judge(CheckId::kRepliesTrue, wrong.empty() ? "" : Shown(read) + " replied " + wrong);
  }

  std::string Untrue(const Reply& reply, int64_t oldest, bool removes) const {
    int64_t fillers = 0;
    std::vector<int64_t> generations;
    for (const Reply& element : reply.elements) {
      if (element.text.starts_with("filler ") && element.text.size() == filler_bytes_) ++fillers;
      if (element.text.starts_with("mark "))
        generations.push_back(std::stoll(element.text.substr(5)));
    }
    if (removes && fillers == 0 && generations.empty()) return "";
    const bool whole = fillers == size() - kMarks && std::ssize(generations) == kMarks &&
                       std::ranges::count(generations, generations[0]) == kMarks;
    if (whole && generations[0] >= oldest) return "";
    return fmt::format("{} of {} fillers, and marks of the generations [{}]; {} was acknowledged",
                       fillers, size() - kMarks, fmt::join(generations, ", "), oldest);
  }

  Site& site_;
  const Shape& shape_;
  const int64_t stride_;  // between two marks
  const size_t filler_bytes_;
  int64_t generation_ = 0;
  Link writer_;
  std::vector<Link> readers_;
};

}  // namespace

void LongReads(Site& site) {
  constexpr int kReads = 5;
  for (int64_t round = 0; round < site.settings().rounds; ++round) {
    LongValue value(site);
    for (int read = 1; read <= kReads; ++read) value.ReadWhileWritten(read == kReads);
  }
}

}  // namespace norn::scenarios::workloads
