#pragma once
// Whose module a client takes BF.* and JSON.* for. Valkey's modules and Redis' have the same commands, but not the same replies, and client
// libraries decode those of their own server.
//
// | command | Valkey's module | Redis' module |
// |---|---|---|
// | BF.ADD, BF.MADD, BF.INSERT, BF.EXISTS, BF.MEXISTS | integers | RESP3: booleans |
// | BF.INFO | an array | five properties; RESP3: as a map |
// | BF.INFO key PROPERTY | the value | an array of it; RESP3: a map |
// | JSON.NUMINCRBY, JSON.NUMMULTBY | JSON text | RESP3: an array of numbers |
// | JSON.TYPE | the type, or an array | RESP3: the same, in an array |
// | JSON.RESP | doubles as text | RESP3: doubles |
// | JSON.OBJKEYS of what is no object | an empty array | null |
// | JSON.ARRINDEX, JSON.ARRTRIM | a negative start is 0 | negative indexes count from the end |
// | JSON.CLEAR | clears strings and booleans too | leaves them |
// | JSON.DEL | counts values within deleted values too | counts the outermost |
// | paths of JSON.* | engine/families/json/selector.h | engine/families/json/redis_selector.h |

#include "engine/command/command.h"

namespace norn {

// Judges the name that CLIENT SETINFO gave.
ClientLibrary LibraryOf(std::string_view name);

// Returns whether the client is to get the replies of Redis' module: as `module-replies` says, or else where its library is one of Redis'
// by the name that CLIENT SETINFO gave. Without a name it is one if it speaks RESP3, as Valkey's libraries name themselves.
bool WantsRedisModule(const CommandContext& c);

// Returns whether the client is known to expect Valkey's module. One without a name is not, as some of Redis' libraries give none.
bool WantsValkeyModule(const CommandContext& c);

// WantsRedisModule where the reply differs in RESP3 only.
inline bool WantsRedisResp3(const CommandContext& c) {
  return c.reply.resp() == Resp::k3 && WantsRedisModule(c);
}

}  // namespace norn
