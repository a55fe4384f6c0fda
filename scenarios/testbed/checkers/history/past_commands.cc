#include "scenarios/testbed/checkers/history/past_commands.h"

#include <string_view>

namespace norn::scenarios {
namespace {

using std::literals::string_literals::operator""s;

// DUMP of the string "restored", as redis-server 7.0 answers it.
const std::string& Payload() {
  static const std::string payload = "\x00\x08restored\x0a\x00\xb5\x65\xb8\xd8\xd2\x6f\x0a\xf4"s;
  return payload;
}

// Seconds or milliseconds after 1970.
std::string LongAgo(Prng& prng) { return std::to_string(prng.Between(1, 1'000'000)); }

}  // namespace

Words PastCommand(const std::string& key, const std::string& value, Prng& prng) {
  const std::string time = LongAgo(prng);
  switch (prng.Below(7)) {
    case 0:
      return {"EXPIREAT", key, time};
    case 1:
      return {"PEXPIREAT", key, time};
    case 2:
      return {"SET", key, value, "EXAT", time};
    case 3:
      return {"SET", key, value, "PXAT", time};
    case 4:
      return {"GETEX", key, "EXAT", time};
    case 5:
      return {"GETEX", key, "PXAT", time};
    default:
      return {"RESTORE", key, time, Payload(), "REPLACE", "ABSTTL"};
  }
}

Words PastFieldCommand(const std::string& key, Prng& prng) {
  const std::string time = LongAgo(prng);
  const std::string field = "f" + std::to_string(prng.Below(4));
  switch (prng.Below(4)) {
    case 0:
      return {"HPEXPIREAT", key, time, "FIELDS", "1", field};
    case 1:
      return {"HPEXPIRE", key, "0", "FIELDS", "1", field};
    default:
      return {"HSET", key, field, "v", "kept", "v"};
  }
}

}  // namespace norn::scenarios
