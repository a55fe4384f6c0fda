#include "scenarios/tools/explain/check/saved_run.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/number.h"

namespace norn::scenarios {
namespace {

// Writes or reads values. A number ends with a space; a text is its size, its bytes and a line end.
struct RunCodec {
  bool reads = false;
  std::string_view in = {};
  std::string out = {};
  bool ok = true;

  template <typename Number>
  void operator()(Number& number) {
    if (!reads) {
      out += fmt::format("{} ", static_cast<int64_t>(number));
      return;
    }
    const size_t end = std::min(in.find(' '), in.size());
    const std::optional<int64_t> read = ParseInt64(in.substr(0, end));
    ok &= read.has_value() && end < in.size();
    number = static_cast<Number>(read.value_or(0));
    in.remove_prefix(std::min(end + 1, in.size()));
  }
  void operator()(std::string& text) {
    Count(text);
    if (!reads) {
      out += text + "\n";
      return;
    }
    text = in.substr(0, text.size());
    in.remove_prefix(std::min(text.size() + 1, in.size()));
  }
  template <typename Items>
  Items& Count(Items& items) {
    size_t count = items.size();
    (*this)(count);
    ok &= !reads || count < in.size() || count == 0;
    items.resize(ok ? count : 0);
    return items;
  }
  template <typename... Values>
  void All(Values&... values) {
    ((*this)(values), ...);
  }

  void Code(TrueRun& run, RunPart part) {
    if (part == RunPart::kRecordings) {
      for (TrueRun::Node& node : run.nodes) {
        for (RecordedFile& file : Count(node.recordings)) All(file.path, file.bytes);
      }
      return;
    }
    All(run.seed, run.end_ns, run.wrong_clocks, run.failed_check, run.message);
    for (TrueRun::Node& node : Count(run.nodes)) {
      All(node.name, node.ip);
      for (TrueRun::Line& line : Count(node.log)) All(line.at_ns, line.text);
      for (Timeline::Span& span : Count(node.spans)) {
        All(span.track, span.from_ns, span.to_ns, span.state.shard, span.state.epoch,
            span.state.value, span.state.words);
      }
    }
    if (!reads || !in.empty()) All(run.writes_lost);  // since 0.6.0
  }
};

}  // namespace

std::string SaveRun(TrueRun run, RunPart part) {
  RunCodec codec;
  codec.Code(run, part);
  return std::move(codec.out);
}

bool LoadRun(std::string_view bytes, RunPart part, TrueRun& run) {
  RunCodec codec{.reads = true, .in = bytes};
  codec.Code(run, part);
  return codec.ok && codec.in.empty();
}

}  // namespace norn::scenarios
