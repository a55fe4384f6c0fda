#include "scenarios/tools/processes/progress.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <string>
#include <utility>

namespace norn::scenarios {

Progress::Progress(uint64_t total, InLogs in_logs)
    : total_(std::max<uint64_t>(total, 1)),
      terminal_(::isatty(STDERR_FILENO) != 0),
      in_logs_(in_logs) {}

void Progress::Show(uint64_t done, std::string_view what) {
  constexpr uint64_t kWidth = 40;
  if (terminal_) {
    fmt::print(stderr, "\r[{:<{}}] {}/{} {}\x1b[K", std::string(kWidth * done / total_, '='),
               kWidth, done, total_, what);
  } else if (in_logs_ == InLogs::kTenths && 10 * done / total_ > tenths_) {
    tenths_ = 10 * done / total_;
    fmt::print(stderr, "{}/{} {}\n", done, total_, what);
  }
  std::fflush(stderr);
}

void Progress::Clear() const {
  if (terminal_) fmt::print(stderr, "\r\x1b[K");
}

}  // namespace norn::scenarios
