#pragma once
// How far a long piece of work is, on standard error.

#include <cstdint>
#include <string_view>

namespace norn::scenarios {

class Progress {
 public:
  // Where standard error is no terminal: nothing, or a line for each tenth.
  enum class InLogs : uint8_t { kNothing, kTenths };

  explicit Progress(uint64_t total, InLogs in_logs = InLogs::kNothing);
  ~Progress() { Clear(); }
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  // `what` follows "3/10".
  void Show(uint64_t done, std::string_view what);
  // Before other lines are printed.
  void Clear() const;

 private:
  const uint64_t total_;
  const bool terminal_;
  const InLogs in_logs_;
  uint64_t tenths_ = 0;  // told so far
};

}  // namespace norn::scenarios
