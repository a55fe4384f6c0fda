#include "scenarios/testbed/clients/drawn_key.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <map>
#include <string_view>

#include "absl/strings/str_split.h"
#include "engine/base/check.h"
#include "engine/base/number.h"

namespace norn::scenarios {
namespace {

struct DrawnTypeRow {
  std::string_view name;  // as TYPE replies
  std::string_view add;
  std::string_view read;  // the key follows the first argument
  bool keeps_order;
};

// In the order of DrawnKey::Type.
constexpr auto kDrawnTypes = std::to_array<DrawnTypeRow>({
    {"string", "APPEND", "GET", true},
    {"list", "RPUSH", "LRANGE 0 -1", true},
    {"set", "SADD", "SMEMBERS", false},
    {"set", "SADD", "SMEMBERS", false},
    {"hash", "HSET", "HGETALL", false},
    {"zset", "ZADD", "ZRANGE 0 -1 WITHSCORES", false},
    {"stream", "XADD", "XRANGE - +", true},
    {"ReJSON-RL", "JSON.MERGE", "JSON.GET", false},
});

// ARGV: the expiry or 0, then the command without its key.
constexpr std::string_view kDrawnWriteScript =
    "redis.call(ARGV[2], KEYS[1], unpack(ARGV, 3)) "
    "if ARGV[1] ~= '0' then redis.call('PEXPIREAT', KEYS[1], ARGV[1]) end return 1";

// Neither has a separator of a string's elements, a quote of JSON, or the beginning of a hash tag.
constexpr std::string_view kTextAlphabet = "abcdefgh";
constexpr std::string_view kBinaryAlphabet("\0\r\n\xff\x80 $*", 8);

constexpr int64_t kDrawnExpiryMinMs = int64_t{1000} * 86'400'000;
constexpr uint64_t kElementsOfWriteMax = 1000;

std::string DrawBytes(std::string_view alphabet, size_t count, Prng& prng) {
  std::string bytes(count, '\0');
  for (char& byte : bytes) byte = alphabet[prng.Below(alphabet.size())];
  return bytes;
}

void AppendScalars(const net::Reply& reply, Words* scalars) {
  const bool is_scalar = reply.type == net::ReplyType::kBulk ||
                         reply.type == net::ReplyType::kDouble ||
                         reply.type == net::ReplyType::kSimple;
  if (is_scalar) scalars->push_back(reply.text);
  for (const net::Reply& element : reply.elements) AppendScalars(element, scalars);
}

}  // namespace

DrawnKey::DrawnKey(std::string prefix, const KeyChoices& choices, Prng& prng)
    : name_(std::move(prefix)) {
  if (prng.OneIn(4)) name_ += DrawBytes(kTextAlphabet, 20 + prng.Below(300), prng);
  if (prng.OneIn(4)) name_ += DrawBytes(kBinaryAlphabet, 1 + prng.Below(8), prng);
  // Hashes have the most variants, so they are drawn twice as often.
  const uint64_t type = prng.Below(kDrawnTypes.size() + 1);
  type_ = type < kDrawnTypes.size() ? static_cast<Type>(type) : Type::kHash;
  if (type_ == Type::kJson && !choices.recent_types) type_ = Type::kString;
  size_ = DrawSize(choices.large_values, prng);
  is_binary_ = type_ != Type::kJson && prng.OneIn(3);
  const auto draw_expiry = [&] {
    return choices.now_unix_ms + prng.Between(kDrawnExpiryMinMs, 2 * kDrawnExpiryMinMs);
  };
  if (choices.ttl && prng.OneIn(2)) expiry_ms_ = draw_expiry();
  if (type_ == Type::kHash && choices.recent_types && prng.OneIn(2))
    field_expiry_ms_ = draw_expiry();
}

DrawnKey::Size DrawnKey::DrawSize(bool may_be_large, Prng& prng) const {
  const uint64_t kind = prng.Below(may_be_large ? 100 : 88);
  if (kind < 60) return {1 + prng.Below(3), prng.Below(20)};
  // Past the default limits of a listpack or an intset, by the length or the count of elements.
  if (kind < 78) return {1, 65 + prng.Below(200)};
  if (kind < 88) return {type_ == Type::kIntegers ? size_t{520} : size_t{130}, prng.Below(4)};
  // Past the limit of a list's node; then past the thresholds for long payloads, and for values that a slot move sends in pieces.
  if (kind < 93) return {2, 9000 + prng.Below(9000)};
  if (kind < 96) return {1, 33'000 + prng.Below(40'000)};
  if (kind < 99) return {600, 60};
  return {4, 70'000};
}

std::string DrawnKey::Describe() const {
  constexpr size_t kShownBytes = 40;
  return fmt::format("the {} {:?}{}{}", kDrawnTypes[static_cast<size_t>(type_)].name,
                     name_.substr(0, kShownBytes), expiry_ms_ != 0 ? " with a TTL" : "",
                     field_expiry_ms_ != 0 ? " with field TTLs" : "");
}

// ---- writing ----

std::vector<DrawnKey::Element> DrawnKey::ElementsOf(const Written& write) const {
  CHECK(write.size.elements <= kElementsOfWriteMax);
  Prng prng(write.id);
  std::vector<Element> elements;
  for (size_t i = 0; i < write.size.elements; ++i) {
    const std::string number = std::to_string(write.id * kElementsOfWriteMax + i);
    const size_t bytes = type_ == Type::kIntegers ? 0 : write.size.element_bytes;
    const std::string filler = DrawBytes(is_binary_ ? kBinaryAlphabet : kTextAlphabet, bytes, prng);
    if (type_ == Type::kHash || type_ == Type::kStream || type_ == Type::kJson) {
      elements.emplace_back(number, filler);
    } else {
      elements.emplace_back(number + filler,
                            type_ == Type::kSortedSet ? fmt::format("{}.5", write.id) : "");
    }
  }
  return elements;
}

Words DrawnKey::CommandOf(const Written& write) const {
  Words command = {std::string(kDrawnTypes[static_cast<size_t>(type_)].add), name_};
  if (write.sets_field_ttl) {
    command = Words{"HSETEX", name_,
                    "PXAT",   std::to_string(field_expiry_ms_),
                    "FIELDS", std::to_string(write.size.elements)};
  }
  if (type_ == Type::kStream) command.emplace_back("*");
  std::string text;
  for (const auto& [first, second] : ElementsOf(write)) {
    if (type_ == Type::kString) {
      text += first + ";";
    } else if (type_ == Type::kJson) {
      text += fmt::format(R"({}"{}":"{}")", text.empty() ? "{" : ",", first, second);
    } else if (type_ == Type::kSortedSet) {
      command.insert(command.end(), {second, first});
    } else {
      command.push_back(first);
      if (type_ == Type::kHash || type_ == Type::kStream) command.push_back(second);
    }
  }
  if (type_ == Type::kString) command.push_back(text);
  if (type_ == Type::kJson) command.insert(command.end(), {"$", text + "}"});
  return command;
}

std::vector<Words> DrawnKey::Write(WriteId id, Form form, bool fills) {
  const Written write{.id = id,
                      .size = fills ? size_ : Size{1, id % 8},
                      .sets_ttl = expiry_ms_ != 0 && form != Form::kCommand,
                      .sets_field_ttl = field_expiry_ms_ != 0 && writes_.size() % 2 == 0};
  writes_.push_back(write);
  const Words command = CommandOf(write);
  const std::string expiry = std::to_string(expiry_ms_);
  if (form == Form::kCommand) return {command};
  if (form == Form::kTransaction) {
    std::vector<Words> commands = {{"MULTI"}, command};
    if (write.sets_ttl) commands.push_back({"PEXPIREAT", name_, expiry});
    commands.push_back({"EXEC"});
    return commands;
  }
  Words script = {"EVAL", std::string(kDrawnWriteScript), "1", name_, expiry, command[0]};
  script.insert(script.end(), command.begin() + 2, command.end());
  return {script};
}

// ---- reading ----

std::vector<Words> DrawnKey::Reads() const {
  Words read = absl::StrSplit(std::string(kDrawnTypes[static_cast<size_t>(type_)].read), ' ');
  read.insert(read.begin() + 1, name_);
  std::vector<Words> reads = {{"TYPE", name_}, read, {"PEXPIRETIME", name_}};
  if (field_expiry_ms_ == 0 || writes_.empty()) return reads;
  // The last field of each write stands for all its fields.
  Words fields = {"HPEXPIRETIME", name_, "FIELDS", std::to_string(writes_.size())};
  for (const Written& write : writes_)
    fields.push_back(std::to_string(write.id * kElementsOfWriteMax + write.size.elements - 1));
  reads.push_back(std::move(fields));
  return reads;
}

std::vector<DrawnKey::Element> DrawnKey::ElementsIn(const net::Reply& value) const {
  Words scalars;
  if (type_ == Type::kString) {
    scalars = absl::StrSplit(value.text, ';', absl::SkipEmpty());
  } else if (type_ == Type::kJson) {
    const Words pieces = absl::StrSplit(value.text, '"');
    for (size_t i = 1; i < pieces.size(); i += 2) scalars.push_back(pieces[i]);
  } else if (type_ == Type::kStream) {
    for (const net::Reply& entry : value.elements) {
      if (!entry.elements.empty()) AppendScalars(entry.elements.back(), &scalars);
    }
  } else {
    AppendScalars(value, &scalars);
  }
  const bool has_pairs = type_ >= Type::kHash;
  std::vector<Element> elements;
  for (size_t i = 0; i < scalars.size(); i += has_pairs ? 2 : 1)
    elements.emplace_back(scalars[i], has_pairs && i + 1 < scalars.size() ? scalars[i + 1] : "");
  return elements;
}

DrawnKey::Content DrawnKey::VerifyValue(const net::Reply& value) const {
  std::map<Element, size_t> places;
  for (Element& element : ElementsIn(value)) {
    const size_t place = places.size();
    if (!places.emplace(std::move(element), place).second) return {"has an element twice"};
  }
  const bool keeps_order = kDrawnTypes[static_cast<size_t>(type_)].keeps_order;
  Content content;
  for (const Written& write : writes_) {
    std::vector<size_t> found;
    for (const Element& element : ElementsOf(write)) {
      if (const auto entry = places.extract(element)) found.push_back(entry.mapped());
    }
    if (found.empty()) continue;
    if (found.size() != write.size.elements) {
      return {fmt::format("has {} of the {} elements of write {}", found.size(),
                          write.size.elements, write.id)};
    }
    if (keeps_order && !std::ranges::is_sorted(found))
      return {fmt::format("has the elements of write {} in another order", write.id)};
    content.writes.insert(write.id);
  }
  if (places.empty()) return content;
  const auto& [first, second] = places.begin()->first;
  return {fmt::format("has the element {:?} {:?}, which no write has added", first.substr(0, 40),
                      second.substr(0, 40))};
}

std::string DrawnKey::VerifyTtls(std::span<const net::Reply> replies,
                                 const std::set<WriteId>& present, int64_t slack_ms) const {
  bool needs_ttl = false;
  for (size_t i = 0; i < writes_.size(); ++i) {
    if (!present.contains(writes_[i].id)) continue;
    needs_ttl |= writes_[i].sets_ttl;
    if (field_expiry_ms_ == 0) continue;
    const std::vector<net::Reply>& expiries = replies[3].elements;
    const std::string shown = i < expiries.size() ? expiries[i].text : "";
    const int64_t expected_ms = writes_[i].sets_field_ttl ? field_expiry_ms_ : -1;
    if (ParseInt64(shown) == expected_ms) continue;
    return fmt::format("has the expiry {} for a field of write {}, instead of {}", shown,
                       writes_[i].id, expected_ms);
  }
  const int64_t shown_ms = ParseInt64(replies[2].text).value_or(0);
  // A transaction whose first command fails still sets the TTL.
  const bool is_right =
      shown_ms == -1 ? !needs_ttl : expiry_ms_ != 0 && std::abs(shown_ms - expiry_ms_) <= slack_ms;
  if (is_right) return "";
  return fmt::format("has the expiry {}, instead of {}", shown_ms,
                     expiry_ms_ != 0 ? expiry_ms_ : -1);
}

DrawnKey::Content DrawnKey::Verify(std::span<const net::Reply> replies, int64_t slack_ms) const {
  CHECK(replies.size() == (field_expiry_ms_ != 0 && !writes_.empty() ? 4U : 3U));
  if (replies[0].text == "none") return {};
  if (replies[0].text != kDrawnTypes[static_cast<size_t>(type_)].name)
    return {"has the type " + replies[0].text};
  if (replies[1].IsError()) return {"cannot be read: " + replies[1].text};
  Content content = VerifyValue(replies[1]);
  if (!content.wrong.empty()) return content;
  if (content.writes.empty()) return {"exists without any element"};
  content.wrong = VerifyTtls(replies, content.writes, slack_ms);
  return content;
}

}  // namespace norn::scenarios
