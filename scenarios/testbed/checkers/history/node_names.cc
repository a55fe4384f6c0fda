#include "scenarios/testbed/checkers/history/node_names.h"

#include <algorithm>

#include "engine/base/number.h"

namespace norn::scenarios {
namespace {

constexpr std::string_view kNode = "node ";
// Messages tell the beginnings of ids, that long.
constexpr size_t kIdCharsMin = 8;

bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool IsOfWord(char c) {
  return IsDigit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}

// The length of the run of such characters that the text begins with.
template <typename Is>
size_t RunOf(std::string_view text, Is is) {
  return static_cast<size_t>(std::find_if_not(text.begin(), text.end(), is) - text.begin());
}

}  // namespace

void NodeNames::Add(std::string_view name, std::string_view ip) {
  ips_.emplace(ip, names_.size());
  names_.emplace_back(name);
}

void NodeNames::AddId(size_t number, std::string_view id) {
  ids_.insert_or_assign(std::string(id), number);
}

NodeNames::Found NodeNames::NumberAt(std::string_view text) const {
  if (!text.starts_with(kNode)) return {};
  text.remove_prefix(kNode.size());
  const size_t digits = RunOf(text, IsDigit);
  const std::optional<uint64_t> number = ParseUint64(text.substr(0, digits));
  const bool ends = digits == text.size() || !IsOfWord(text[digits]);
  if (!number || *number >= names_.size() || !ends) return {};
  return {kNode.size() + digits, static_cast<size_t>(*number)};
}

NodeNames::Found NodeNames::IdAt(std::string_view text) const {
  const std::string_view word = text.substr(0, RunOf(text, IsOfWord));
  if (word.size() < kIdCharsMin) return {};
  const auto id = ids_.lower_bound(word);
  if (id == ids_.end() || !id->first.starts_with(word)) return {};
  return {word.size(), id->second};
}

// The port of its clients, or of the bus, says nothing more.
NodeNames::Found NodeNames::AddressAt(std::string_view text) const {
  const std::string_view digits =
      text.substr(0, RunOf(text, [](char c) { return IsDigit(c) || c == '.'; }));
  const std::string_view ip = digits.substr(0, digits.find_last_not_of('.') + 1);
  const auto found = ips_.find(ip);
  if (found == ips_.end()) return {};
  const std::string_view rest = text.substr(ip.size());
  const size_t port = rest.starts_with(':') ? RunOf(rest.substr(1), IsDigit) : 0;
  return {ip.size() + (port > 0 ? port + 1 : 0), found->second};
}

std::string NodeNames::In(std::string_view text) const {
  std::string named;
  while (!text.empty()) {
    const bool at_word = named.empty() || !IsOfWord(named.back());
    Found found;
    if (at_word) found = NumberAt(text);
    if (at_word && found.bytes == 0) found = IdAt(text);
    if (at_word && found.bytes == 0) found = AddressAt(text);
    if (found.bytes == 0) {
      named += text.front();
      text.remove_prefix(1);
      continue;
    }
    text.remove_prefix(found.bytes);
    if (named.ends_with(kNode)) named.resize(named.size() - kNode.size());
    named += names_[found.number];
    // "node 3 (0123abcd)" says it twice.
    const Found again = text.starts_with(" (") ? IdAt(text.substr(2)) : Found();
    const bool twice = again.bytes > 0 && again.number == found.number &&
                       text.substr(2 + again.bytes).starts_with(')');
    if (twice) text.remove_prefix(again.bytes + 3);
  }
  return named;
}

}  // namespace norn::scenarios
