#include "engine/command/repeated_draw.h"

#include <algorithm>

#include "engine/command/command_budget.h"

namespace norn {
namespace {

// Of one step, whatever comes first.
constexpr size_t kDrawnAtOnce = 1000;
constexpr size_t kBytesAtOnce = 256 * 1024;

constexpr size_t kPartBytesMin = 4;  // ",1\r\n"

}  // namespace

void ReplyRepeatedDraw(CommandContext& c, int64_t count, size_t parts,
                       absl::FunctionRef<bool()> reply_one) {
  const size_t wanted = static_cast<size_t>(-count);
  NextStep all_at_once;
  NextStep& drawn = c.next != nullptr ? *c.next : all_at_once;
  const size_t step_begin = c.reply.out().size();
  if (!drawn.begun) {
    drawn.begun = true;
    drawn.position = step_begin;
    c.reply.Array(wanted * parts);
  }
  const size_t bytes_before = c.reply.out().size();
  const size_t end = c.next != nullptr ? std::min(wanted, drawn.done + kDrawnAtOnce) : wanted;
  CommandBudget budget(c);
  while (drawn.done < end) {
    // Each step answers for the whole reply so far.
    if (drawn.done > 0 && !budget.Reach(c.reply.out().size() - drawn.position)) {
      c.reply.out().Truncate(step_begin);  // the dispatcher takes back what earlier steps replied
      return c.reply.Error(budget.error());
    }
    if (!reply_one()) {
      return c.reply.ShortenArray({drawn.position}, wanted * parts, drawn.done * parts);
    }
    if (++drawn.done == 1) {
      c.reply.out().Expect(std::min(wanted, SIZE_MAX / 64) * parts * kPartBytesMin);
    }
    if (c.next != nullptr && c.reply.out().size() - bytes_before >= kBytesAtOnce) break;
  }
  drawn.asked = drawn.done < wanted;
}

}  // namespace norn
