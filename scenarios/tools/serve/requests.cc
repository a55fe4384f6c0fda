#include "scenarios/tools/serve/requests.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <initializer_list>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/sha1.h"
#include "engine/base/words.h"
#include "engine/command/table.h"

namespace norn::scenarios {
namespace {

constexpr size_t kShownWordBytes = 60;
constexpr size_t kShownTextBytes = 300;

Request::Command CommandOfWords(std::span<const std::string_view> words, const CommandSpec* spec) {
  Request::Command command{.name = Lower(words[0])};
  if (spec == nullptr) return command;
  const bool runs_script = spec->placement == Placement::kScript && !command.name.ends_with("_ro");
  command.writes = spec->Has(kWrite) || runs_script;
  const auto count = static_cast<int>(words.size());
  if (spec->arity >= 0 ? count != spec->arity : count < -spec->arity) return command;
  for (const KeyPosition& key : FindKeys(*spec, words).value_or(std::vector<KeyPosition>())) {
    command.keys.emplace_back(words[key.word]);
  }
  return command;
}

bool EndsPairing(std::span<const std::string_view> words, const CommandSpec* spec) {
  if (spec != nullptr && spec->ChangesSubscriptions()) return true;
  if (WordIs(words[0], "client")) return words.size() > 1 && WordIs(words[1], "reply");
  constexpr std::string_view kStreams[] = {"monitor", "sync", "psync", "replconf"};
  return std::ranges::any_of(kStreams,
                             [&](std::string_view name) { return WordIs(words[0], name); });
}

std::string ShownWord(std::string_view word) {
  const std::string_view head = word.substr(0, kShownWordBytes);
  const auto plain = [](char c) { return c > ' ' && c <= '~' && c != '"'; };
  const std::string shown =
      !head.empty() && std::ranges::all_of(head, plain) ? std::string(head) : QuoteWord(head);
  return head.size() < word.size() ? shown + "..." : shown;
}

// Appends the words to `text`, as far as there is room.
void Show(std::span<const std::string_view> words, std::string& text) {
  std::string_view separator = text.empty() ? "" : "; ";
  for (const std::string_view word : words) {
    if (text.size() > kShownTextBytes) return;
    text += std::string(std::exchange(separator, " ")) + ShownWord(word);
    if (text.size() > kShownTextBytes) text += " ...";
  }
}

bool SetsUp(std::string_view name) {
  constexpr std::string_view kNames[] = {"asking",   "auth",      "client", "cluster", "command",
                                         "hello",    "info",      "multi",  "ping",    "quit",
                                         "readonly", "readwrite", "role",   "select",  "sentinel"};
  return std::ranges::count(kNames, name) > 0;
}

// A client may repeat EVALSHA as EVAL, and the reverse: both have the hash of EVALSHA.
uint64_t HashOfWrite(std::span<const std::string_view> words, const std::string& name,
                     uint64_t hash) {
  const auto add = [&hash](std::string_view word) {
    hash = hash * 1'000'003 + std::hash<std::string_view>()(word);
  };
  const bool script = (name == "eval" || name == "evalsha") && words.size() > 1;
  add(script ? "evalsha" : name);
  if (script)
    add(name == "eval" ? fmt::format("{:02x}", fmt::join(Sha1(words[1]), "")) : Lower(words[1]));
  for (const std::string_view word : words.subspan(script ? 2 : 1)) add(word);
  return hash;
}

}  // namespace

void RequestReader::AddWrite(std::span<const std::string_view> words,
                             const Request::Command& command, Request& request) const {
  for (const std::string& key : command.keys) request.written.emplace_back(db_, key);
  request.hash = HashOfWrite(words, command.name, request.hash * 31 + static_cast<uint64_t>(db_));
  Show(words, request.text);
}

Request RequestReader::Read(std::span<const std::string_view> words) {
  const CommandSpec* const spec = ResolveCommand(words).spec;
  const auto is = [spec](CommandFlag flag) { return spec != nullptr && spec->Has(flag); };
  Request::Command command = CommandOfWords(words, spec);
  Request request;
  if (is(kRunsMulti) && transaction_) request = *std::exchange(transaction_, std::nullopt);
  for (const Request::Command& one : request.commands) {
    command.keys.insert(command.keys.end(), one.keys.begin(), one.keys.end());
  }
  if (is(kDropsMulti) || is(kResetsClient)) transaction_.reset();
  if (is(kResetsClient)) db_ = 0;
  if (is(kSelectsDb) && words.size() == 2) db_ = ParseInt64(words[1]).value_or(db_);
  request.queued = transaction_ && !is(kNotQueued);
  Request& runs_in = request.queued ? *transaction_ : request;
  runs_in.empties |= is(kWholeDbs);
  if (command.writes && !is(kWholeDbs)) AddWrite(words, command, runs_in);
  if (request.queued) transaction_->commands.push_back(command);
  if (is(kOpensMulti) && !transaction_) transaction_.emplace();
  request.ends_pairing = EndsPairing(words, spec);
  request.blocks = is(kBlocking) && !request.queued;
  request.sets_up = SetsUp(command.name);
  if (is(kRunsMulti) && request.writes()) {
    request.shown = "EXEC of " + request.text;
  } else {
    Show(words, request.shown);
  }
  request.commands.push_back(std::move(command));
  std::ranges::sort(request.written);
  request.written.erase(std::unique(request.written.begin(), request.written.end()),
                        request.written.end());
  return request;
}

void Handshake::Add(const Request& request, std::string_view bytes) {
  constexpr size_t kBytesMax = 4096;
  const auto is = [&request](std::initializer_list<std::string_view> names) {
    return std::ranges::count(names, request.commands.back().name) > 0;
  };
  if (is({"watch", "multi"})) in_transaction_ = true;
  if (is({"exec", "discard", "unwatch", "reset"}) && !request.queued) in_transaction_ = false;
  const std::string client = is({"client"}) ? Lower(request.shown) : "";
  if (client.starts_with("client tracking ")) complete_ = false;
  const bool sets_state = is({"auth", "hello", "select", "readonly", "readwrite", "reset"}) ||
                          client.starts_with("client set") || client.starts_with("client no-") ||
                          client.starts_with("client capa ") ||
                          client.starts_with("client durability ");
  if (!sets_state) return;
  if (request.queued || bytes_.size() + bytes.size() > kBytesMax) complete_ = false;
  if (!complete_) return;
  bytes_ += bytes;
  ++commands_;
}

}  // namespace norn::scenarios
