#pragma once
// Two writes with time between them, as one transaction or one script. Whatever is asked of their node meanwhile, both are there
// afterwards or neither is.

#include <array>
#include <string>
#include <vector>

#include "engine/base/prng.h"
#include "engine/base/time.h"
#include "net/wire/reply_parser.h"
#include "scenarios/testbed/checkers/history/history.h"

namespace norn::scenarios {

class LongEvent {
 public:
  // Each a name, a key and one more argument. At first with no time between them.
  explicit LongEvent(std::array<Words, 2> writes);

  // Up to so long, and perhaps as a script.
  void Stretch(Duration at_most, Prng& prng);

  // To be sent within MULTI and EXEC.
  const std::vector<Words>& commands() const { return commands_; }
  // Of the two writes, out of EXEC's; others where it failed.
  std::vector<net::Reply> RepliesOf(std::vector<net::Reply> replies) const;

  // EVAL of the two. Before it scripts must be let call DEBUG, by `Preparation`.
  static Words Script(const std::array<Words, 2>& writes, Duration between);
  static Words Preparation() { return {"DEBUG", "SET-DISABLE-DENY-SCRIPTS", "1"}; }

 private:
  enum class Form : uint8_t { kPlain, kTransaction, kScript };

  const std::array<Words, 2> writes_;
  std::vector<Words> commands_;
  Form form_ = Form::kPlain;
};

}  // namespace norn::scenarios
