#include "scenarios/testbed/workloads/concurrent/list_writes.h"

#include <algorithm>
#include <array>
#include <string>

#include "engine/base/number.h"

namespace norn::scenarios::workloads {
namespace {

// Errors that say that the command did not run.
constexpr auto kNotRun = std::to_array<std::string_view>(
    {"MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "OOM", "READONLY", "LOADING", "NOREPLICAS",
     "MASTERDOWN", "EXECABORT", "MISCONF", "BUSY", "REDIRECT", "NOTRUN"});

}  // namespace

ListWrite DrawListWrite(Stage& stage, size_t tag) {
  const Instant now = stage.site.Now();
  const std::string list = stage.ListOf(tag);
  const size_t first = stage.lists.Begin(tag, now);
  const Words push = {"RPUSH", list, std::to_string(first)};
  const uint64_t form = stage.site.prng().Below(6);
  if (form == 0 && first % 2 == 0) {
    // Its text does not prove that it keeps to its keys, so it runs under the script lock.
    return {{{"EVAL", "return redis.call('RPUSH', ARGV[2], ARGV[1])", "1", list, push[2], list}},
            {first}};
  }
  if (form == 0) return {{{"EVAL", std::string(kAppendScript), "1", list, push[2]}}, {first}};
  if (form != 1) return {{push}, {first}};
  const size_t second = stage.lists.Begin(tag, now, first);
  return {{{"MULTI"}, push, {"RPUSH", list, std::to_string(second)}, {"EXEC"}}, {first, second}};
}

ListRecorder::Fate FateOf(const Answer& answer) {
  using Fate = ListRecorder::Fate;
  if (!answer.sent) return Fate::kRefused;
  if (!answer.answered()) return Fate::kUnknown;
  const Reply& last = answer.replies.back();
  if (!last.IsError()) {
    return std::ranges::any_of(last.elements, &Reply::IsError) ? Fate::kUnknown
                                                               : Fate::kAcknowledged;
  }
  const bool not_run = std::ranges::find(kNotRun, ErrorCode(last.text)) != kNotRun.end();
  return not_run ? Fate::kRefused : Fate::kUnknown;
}

std::vector<size_t> NumbersOf(const Reply& list) {
  std::vector<size_t> numbers;
  numbers.reserve(list.elements.size());
  for (const Reply& element : list.elements) {
    numbers.push_back(ParseUint64(element.text).value_or(SIZE_MAX));
  }
  return numbers;
}

}  // namespace norn::scenarios::workloads
