#pragma once
// The writes to the tags' lists: their commands, and what a reply says of their fate.

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

inline constexpr std::string_view kAppendScript = "return redis.call('RPUSH', KEYS[1], ARGV[1])";

struct ListWrite {
  Commands commands;
  std::vector<size_t> numbers;  // from ListRecorder::Begin
  int64_t database = 0;
};

// A command, a script or a transaction that appends to the tag's list.
ListWrite DrawListWrite(Stage& stage, size_t tag);
ListRecorder::Fate FateOf(const Answer& answer);
std::vector<size_t> NumbersOf(const Reply& list);

}  // namespace norn::scenarios::workloads
