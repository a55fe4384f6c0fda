// FT.DICTADD, FT.DICTDEL and FT.DICTDUMP: the dictionaries of FT.SPELLCHECK. Each is a set in the key of its name, so it is stored,
// replicated and moved as any key is, and other servers can read it.

#include <algorithm>
#include <string>
#include <vector>

#include "engine/command/command_budget.h"
#include "engine/command/module_replies.h"
#include "engine/command/typed_key.h"
#include "engine/families/search/search_handlers.h"
#include "engine/families/sets/set_value.h"
#include "engine/session/redis_source.h"

namespace norn::handlers {
namespace {

// Propagates the command as that of sets with the same arguments.
void PropagateAsSetCommand(CommandContext& c, std::string_view name) {
  std::vector<std::string_view> args(c.words.begin(), c.words.end());
  args[0] = name;
  c.effect.Instead(args);
}

// In Redis a dictionary is not a key, so its commands must not change a key of the same name. Replies an error if they might.
bool MayChangeDictionary(CommandContext& c, const Key& key, bool creates) {
  RedisSource* const redis = c.session.redis;
  if (redis == nullptr || redis->dictionaries.contains(key.bytes)) return true;
  if (c.DbFor(key).Peek(key)) {
    c.reply.Error(std::string(kUnknownInRedis) + "a key has the name of the dictionary");
    return false;
  }
  if (creates) redis->dictionaries.emplace(key.bytes);
  return true;
}

}  // namespace

void FtDictAdd(CommandContext& c) {
  const Key key = c.KeyAt(1);
  if (!MayChangeDictionary(c, key, /*creates=*/true)) return;
  const std::optional<EntryRef> found = FindOfTypeForWrite(c, key, ValueType::kSet);
  if (!found) return;
  KeyPlace place = PlaceOf(c, key, *found, ValueType::kSet);
  SetWriter writer(place, c.rules());
  writer.Expect(c.word(2), c.count() - 2);
  int64_t added = 0;
  for (const std::string_view word : c.words.subspan(2)) added += writer.Add(word) ? 1 : 0;
  c.reply.Integer(added);
  if (added == 0) return;
  c.Notify(config::kNotifySet, "sadd", key.bytes);
  PropagateAsSetCommand(c, "SADD");
}

void FtDictDel(CommandContext& c) {
  const Key key = c.KeyAt(1);
  if (!MayChangeDictionary(c, key, /*creates=*/false)) return;
  const std::optional<EntryRef> found = FindOfTypeForWrite(c, key, ValueType::kSet);
  if (!found) return;
  KeyPlace place = PlaceOf(c, key, *found, ValueType::kSet);
  SetWriter writer(place, c.rules());
  int64_t removed = 0;
  for (const std::string_view word : c.words.subspan(2)) {
    removed += place.exists() && writer.Remove(word) ? 1 : 0;
  }
  c.reply.Integer(removed);
  if (removed == 0) return;
  if (c.session.redis != nullptr && !place.exists())
    c.session.redis->dictionaries.erase(std::string(key.bytes));
  NotifyRemoval(c, config::kNotifySet, "srem", key, place);
  PropagateAsSetCommand(c, "SREM");
}

void FtDictDump(CommandContext& c) {
  const std::optional<EntryRef> found = FindOfType(c, c.KeyAt(1), ValueType::kSet);
  if (!found) return;
  std::vector<std::string> words;
  if (*found) {
    SetReader(**found).ForEach([&](const PackedValue& word) {
      PackedScratch scratch;
      const std::string_view text = word.View(scratch);
      if (TakeForCopy(c, text.size())) words.emplace_back(text);
    });
  }
  if (c.memory.refused()) return c.reply.Error(c.memory.error());
  std::ranges::sort(words);
  WantsRedisResp3(c) ? c.reply.Set(words.size()) : c.reply.Array(words.size());
  for (const std::string& word : words) c.reply.Bulk(word);
}

}  // namespace norn::handlers
