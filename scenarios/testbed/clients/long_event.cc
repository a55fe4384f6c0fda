#include "scenarios/testbed/clients/long_event.h"

#include <fmt/format.h>

#include <utility>

namespace norn::scenarios {
namespace {

// It begins with a command that needs every shard, so that it holds all of them before it writes.
constexpr std::string_view kScript =
    "redis.call('DEBUG', 'SLEEP', '0') "
    "local first = redis.call(ARGV[1], KEYS[1], ARGV[2]) "
    "redis.call('DEBUG', 'SLEEP', ARGV[5]) "
    "return {first, redis.call(ARGV[3], KEYS[2], ARGV[4])}";

std::string SecondsOf(Duration span) {
  return fmt::format("{:.3f}", static_cast<double>(span.millis()) / 1000);
}

}  // namespace

LongEvent::LongEvent(std::array<Words, 2> writes)
    : writes_(std::move(writes)), commands_(writes_.begin(), writes_.end()) {}

void LongEvent::Stretch(Duration at_most, Prng& prng) {
  const Duration between = Duration::Millis(prng.Between(1, at_most.millis()));
  form_ = prng.OneIn(2) ? Form::kScript : Form::kTransaction;
  if (form_ == Form::kScript) {
    commands_ = {Preparation(), Script(writes_, between)};
  } else {
    commands_ = {writes_[0], {"DEBUG", "SLEEP", SecondsOf(between)}, writes_[1]};
  }
}

std::vector<net::Reply> LongEvent::RepliesOf(std::vector<net::Reply> replies) const {
  if (form_ == Form::kScript && replies.size() == 2) return std::move(replies[1].elements);
  if (form_ == Form::kTransaction && replies.size() == 3) replies.erase(replies.begin() + 1);
  return replies;
}

Words LongEvent::Script(const std::array<Words, 2>& writes, Duration between) {
  return {"EVAL",       std::string(kScript), "2",          writes[0][1], writes[1][1],
          writes[0][0], writes[0][2],         writes[1][0], writes[1][2], SecondsOf(between)};
}

}  // namespace norn::scenarios
