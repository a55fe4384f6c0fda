#include "net/compare/server_facts.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_split.h"
#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/types/named_object.h"
#include "engine/types/value_types.h"

namespace norn::net::compare {
namespace {

// Returns true unless the reply is an error, which it records.
bool NoteRefusal(std::string_view command, const Reply& reply, ServerFacts* facts) {
  if (!reply.IsError()) return true;
  const std::string refusal = fmt::format("{}: {}", command, QuoteWord(reply.text.substr(0, 100)));
  if (std::ranges::find(facts->refusals, refusal) == facts->refusals.end()) {
    facts->refusals.push_back(refusal);
  }
  return false;
}

// "cmdstat_get:calls=2,usec=..."
void ReadCalls(ServerLink& link, ServerFacts* facts) {
  constexpr std::string_view kPrefix = "cmdstat_", kCalls = "calls=";
  const Reply reply = link.Ask({"INFO", "commandstats"});
  if (!NoteRefusal("INFO", reply, facts)) return;
  for (const auto& [name, value] : ParseInfoFields(reply.text)) {
    if (!name.starts_with(kPrefix) || !value.starts_with(kCalls)) continue;
    const uint64_t calls =
        ParseUint64(value.substr(kCalls.size(), value.find(',') - kCalls.size())).value_or(0);
    if (calls > 0) facts->calls[Lower(name.substr(kPrefix.size()))] = calls;
  }
}

// "user NAME rule ..." and "role NAME rule ..."
void ReadUsers(ServerLink& link, ServerFacts* facts) {
  const Reply reply = link.Ask({"ACL", "LIST"});
  const bool predates_users = facts->Info("redis_version").starts_with("5.");
  if (predates_users || !NoteRefusal("ACL LIST", reply, facts)) return;
  facts->users.emplace();
  for (const Reply& line : reply.elements) {
    const std::vector<std::string> parts = absl::StrSplit(line.text, absl::MaxSplits(' ', 2));
    if (parts.size() == 3) (parts[0] == "role" ? facts->roles : *facts->users)[parts[1]] = parts[2];
  }
}

bool NornHasType(std::string_view name) {
  const auto is_it = [name](const ValueKind* kind) { return kind->name == name; };
  return std::ranges::any_of(ValueKinds(), is_it) || FindNamedType(name) != nullptr;
}

// Returns the count of keys; nullopt: the server refused.
std::optional<size_t> NoteTypes(ServerLink& link, const std::string& db, const Reply& keys,
                                ServerFacts* facts) {
  std::vector<ServerLink::Command> commands;
  for (const Reply& key : keys.elements) commands.push_back({"TYPE", key.text});
  const std::vector<Reply> types = link.AskAll(commands);
  for (size_t i = 0; i < types.size(); ++i) {
    // The key has moved to another node meanwhile.
    if (types[i].text.starts_with("MOVED ") || types[i].text.starts_with("ASK ")) continue;
    if (!NoteRefusal("TYPE", types[i], facts)) return std::nullopt;
    if (types[i].text == "none" || NornHasType(types[i].text)) continue;
    KeysOfType& found = facts->lacked_types[types[i].text];
    if (found.count++ == 0) found = {1, keys.elements[i].text, db};
  }
  return types.size();
}

}  // namespace

std::string ServerFacts::Info(std::string_view name) const {
  const auto at = info.find(name);
  return at == info.end() ? "" : at->second;
}

uint64_t InfoNumber(const ServerFacts& facts, std::string_view name) {
  return ParseUint64(facts.Info(name)).value_or(0);
}

uint64_t CountedMemory(const ServerFacts& facts) {
  const uint64_t used = InfoNumber(facts, "used_memory");
  return used - std::min(used, InfoNumber(facts, "mem_not_counted_for_evict"));
}

uint64_t DataMemory(const ServerFacts& facts) {
  uint64_t bytes = CountedMemory(facts);
  for (const std::string_view other : {"used_memory_startup", "mem_clients_normal"}) {
    bytes -= std::min(bytes, InfoNumber(facts, other));
  }
  return bytes;
}

bool IsUnknownCommand(const Reply& reply) {
  return reply.IsError() && reply.text.starts_with("ERR unknown command");
}

Fields ReadInfo(ServerLink& link, std::string_view section) {
  const Reply reply = link.Ask({"INFO", section});
  return reply.IsError() ? Fields() : ParseInfoFields(reply.text);
}

ServerFacts ReadFacts(ServerLink& link) {
  ServerFacts facts;
  facts.info = ReadInfo(link, "default");
  ReadCalls(link, &facts);
  ReadUsers(link, &facts);
  if (const Reply all = link.Ask({"CONFIG", "GET", "*"}); NoteRefusal("CONFIG GET", all, &facts)) {
    facts.settings.emplace();
    for (size_t i = 0; i + 1 < all.elements.size(); i += 2) {
      (*facts.settings)[all.elements[i].text] = all.elements[i + 1].text;
    }
  }
  const Reply indexes = link.Ask({"FT._LIST"});
  if (IsUnknownCommand(indexes) || NoteRefusal("FT._LIST", indexes, &facts)) {
    facts.indexes.emplace();
    for (const Reply& name : indexes.elements) facts.indexes->insert(name.text);
  }
  return facts;
}

void FindLackedCommands(ServerLink& link, const std::vector<std::string>& names,
                        ServerFacts* facts) {
  ServerLink::Command ask = {"COMMAND", "INFO"};
  ask.insert(ask.end(), names.begin(), names.end());
  const Reply reply = link.Ask(ask);
  if (!NoteRefusal("COMMAND INFO", reply, facts)) return;
  for (size_t i = 0; i < std::min(names.size(), reply.elements.size()); ++i) {
    if (reply.elements[i].IsNull()) facts->lacked_commands.insert(names[i]);
  }
}

void FindLackedTypes(ServerLink& link, const Tell& progress, ServerFacts* facts) {
  constexpr size_t kToldEveryKeys = 1'000'000;
  size_t seen = 0;
  for (const auto& [name, counts] : ReadInfo(link, "keyspace")) {
    if (!name.starts_with("db")) continue;
    const std::string db = name.substr(2);
    if (!NoteRefusal("SELECT", link.Ask({"SELECT", db}), facts)) return;
    std::string cursor = "0";
    do {
      const Reply page = link.Ask({"SCAN", cursor, "COUNT", "1000"});
      if (!NoteRefusal("SCAN", page, facts) || page.elements.size() != 2) return;
      cursor = page.elements[0].text;
      const std::optional<size_t> count = NoteTypes(link, db, page.elements[1], facts);
      if (!count) return;
      seen += *count;
      if (seen % kToldEveryKeys < *count) {
        progress(fmt::format("  the types of {} keys are read so far", seen));
      }
    } while (cursor != "0");
  }
}

}  // namespace norn::net::compare
