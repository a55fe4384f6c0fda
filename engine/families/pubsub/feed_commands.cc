// What an endpoint sends to other nodes on its feeds (engine/pubsub/feeds.h, net/endpoint/push).

#include <optional>
#include <string>
#include <vector>

#include "engine/base/number.h"
#include "engine/command/node_control.h"
#include "engine/command/replies.h"
#include "engine/families/pubsub/pubsub_handlers.h"
#include "engine/fiber/spawn.h"
#include "engine/session/peer_link.h"

namespace norn::handlers {
namespace {

// False: the error is written. A feed hears of all keys and channels.
bool ComesFromNode(CommandContext& c) {
  if (PeerOf(c.session) != nullptr && c.session.handle != nullptr) return true;
  c.reply.Error("ERR Only a node of this cluster may send this command");
  return false;
}

// Parks until the tasks that were posted to this executor so far have run.
void AwaitEarlierPosts(env::Executor& executor) {
  bool reached = false;
  PostCall(executor, executor.Current(), [&executor, &reached, fiber = executor.Self()] {
    reached = true;
    executor.Wake(fiber);
  });
  while (!reached) executor.Park(Instant::Never());
}

// The reply follows the pushes of all that happened here before.
void ReplyBehindPushes(CommandContext& c) {
  AwaitEarlierPosts(c.node.env().executor());
  c.session.handle->TakePushes(c.reply.out());
  c.reply.Ok();
}

// RELEASED slots
void ConfirmRelease(CommandContext& c) {
  const std::optional<SlotSet> slots = SlotSet::FromBytes(c.word(2));
  if (!slots) return c.reply.Error(kSyntaxError);
  env::Executor& executor = c.node.env().executor();
  std::optional<bool> released;
  PostCall(executor, 0, [&, home = executor.Current(), fiber = executor.Self()] {
    SpawnFiber(executor, [&, home, fiber] {
      PostCall(executor, home, [&, fiber, done = c.node.invalidations().AwaitRelease(*slots)] {
        released = done;
        executor.Wake(fiber);
      });
    });
  });
  while (!released) executor.Park(Instant::Never());
  *released ? ReplyBehindPushes(c) : c.reply.Error("ERR This node still serves some of the slots");
}

// TELL id executor [key ...]; no key: all of them.
void RelayInvalidation(CommandContext& c, ClientId id) {
  const std::optional<uint64_t> executor = c.count() > 3 ? ParseUint64(c.word(3)) : std::nullopt;
  if (!executor || *executor >= c.node.env().executor().Count()) return c.reply.Error(kSyntaxError);
  const std::vector<std::string_view> keys(c.words.begin() + 4, c.words.end());
  const bool found = c.node.invalidations().TellRedirected(static_cast<uint32_t>(*executor), id,
                                                           keys.empty() ? nullptr : &keys);
  c.reply.Integer(found ? 1 : 0);
}

}  // namespace

// Replies the microseconds since this node's last message or notification, or null if there was none. So an endpoint can tell whether
// its wants came too late. 0.7.0 replies OK.
void PubSubWant(CommandContext& c) {
  if (!ComesFromNode(c)) return;
  constexpr size_t kArgsOfWant = 3;
  if ((c.count() - 1) % kArgsOfWant != 0) return c.reply.Error(kSyntaxError);
  std::vector<std::pair<Want, uint64_t>> wants;
  for (size_t at = 1; at < c.count(); at += kArgsOfWant) {
    const std::optional<WantKind> kind = ParseWantKind(c.word(at));
    const std::optional<uint64_t> count = ParseUint64(c.word(at + 2));
    if (!kind || !count || *count > UINT32_MAX) return c.reply.Error(kSyntaxError);
    wants.emplace_back(Want{*kind, std::string(c.word(at + 1))}, *count);
  }
  Feeds& feeds = c.node.pubsub().feeds();
  feeds.Open(c.session);
  const bool listened = feeds.ListensToPrefixes(c.session.id);
  for (const auto& [want, count] : wants) feeds.Set(c.session.id, want, count);
  if (feeds.ListensToPrefixes(c.session.id) != listened) {
    c.node.OnEveryShard([listened](uint32_t, Keyspace& keyspace) {
      listened ? keyspace.tracking().RemoveListener() : keyspace.tracking().AddListener();
    });
  }
  const std::optional<Duration> quiet = feeds.SinceLastMessage();
  quiet ? c.reply.Integer(quiet->micros()) : c.reply.Null();
}

void PubSubPatterns(CommandContext& c) {
  if (!ComesFromNode(c)) return;
  const std::vector<std::string> names = c.node.pubsub().Names(ChannelKind::kPattern);
  c.reply.Array(names.size());
  for (const std::string& name : names) c.reply.Bulk(name);
}

// As PUBSUB NUMSUB, but the subscribers of patterns count too.
void PubSubCount(CommandContext& c) {
  if (!ComesFromNode(c)) return;
  c.reply.Array((c.count() - 1) * 2);
  for (const std::string_view channel : c.words.subspan(1)) {
    c.reply.Bulk(channel);
    c.reply.Integer(static_cast<int64_t>(c.node.pubsub().Audience(/*sharded=*/false, channel)));
  }
}

void PubSubRelay(CommandContext& c) {
  if (!ComesFromNode(c)) return;
  if (WordIs(c.word(1), "ping") && c.count() == 2) return ReplyBehindPushes(c);
  if (WordIs(c.word(1), "released") && c.count() == 3) return ConfirmRelease(c);
  const std::optional<uint64_t> id = c.count() > 2 ? ParseUint64(c.word(2)) : std::nullopt;
  if (!id) return c.reply.Error(kSyntaxError);
  if (WordIs(c.word(1), "tell")) return RelayInvalidation(c, ClientId{*id});
  if (!WordIs(c.word(1), "find") || c.count() != 3) return c.reply.Error(kSyntaxError);
  const std::optional<uint32_t> executor = c.node.clients().Pin(ClientId{*id});
  executor ? c.reply.Integer(*executor) : c.reply.Null();
}

}  // namespace norn::handlers
