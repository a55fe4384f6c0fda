#include "engine/pubsub/feeds.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/glob.h"
#include "engine/base/plant.h"
#include "engine/fiber/spawn.h"
#include "engine/session/endpoint_ids.h"
#include "engine/session/peer_link.h"

namespace norn {
namespace {

std::string EncodeFeedMessage(std::string_view word, std::string_view channel,
                              std::string_view message) {
  ByteBuffer out;
  ReplyWriter writer(out, Resp::k3);
  writer.Push(3);
  writer.Bulk(word);
  writer.Bulk(channel);
  writer.Bulk(message);
  return std::string(out.view());
}

using WantedNames = std::map<std::string, uint64_t, std::less<>>;

// Returns the longest prefix of `text` with which any of `names` begins. It is at one of the two neighbours of `text`.
std::string_view LongestSharedPrefix(const WantedNames& names, std::string_view text) {
  const auto shared = [text](std::string_view name) {
    return static_cast<size_t>(std::ranges::mismatch(text, name).in1 - text.begin());
  };
  const auto after = names.lower_bound(text);
  const size_t with_after = after == names.end() ? 0 : shared(after->first);
  const size_t with_before = after == names.begin() ? 0 : shared(std::prev(after)->first);
  return text.substr(0, std::max(with_after, with_before));
}

// Both of these search by each prefix of the text where that is less work than to try every name.
bool AnyIsPrefixOf(const WantedNames& prefixes, std::string_view key) {
  const std::string_view shared = LongestSharedPrefix(prefixes, key);
  if (prefixes.size() <= shared.size()) {
    return std::ranges::any_of(prefixes,
                               [key](const auto& row) { return key.starts_with(row.first); });
  }
  for (size_t length = 0; length <= shared.size(); ++length) {
    if (prefixes.contains(shared.substr(0, length))) return true;
  }
  return false;
}

// Returns the sum of the counts of the patterns that match.
uint64_t CountMatches(const WantedNames& patterns, std::string_view channel) {
  constexpr std::string_view kSpecial = "*?[\\";
  constexpr size_t kMatchesPerSearch = 8;
  uint64_t count = 0;
  const auto add = [&](const auto& row) {
    count += GlobMatch(row.first, channel) ? row.second : 0;
  };
  const std::string_view literal = channel.substr(0, channel.find_first_of(kSpecial));
  const std::string_view shared = LongestSharedPrefix(patterns, literal);
  if (patterns.size() <= shared.size() * kSpecial.size() * kMatchesPerSearch) {
    std::ranges::for_each(patterns, add);
    return count;
  }
  // Each pattern is visited once, by its first special character.
  if (const auto same = patterns.find(literal); same != patterns.end()) add(*same);
  for (size_t length = 0; length <= shared.size(); ++length) {
    for (const char special : kSpecial) {
      const std::string start = std::string(shared.substr(0, length)) + special;
      for (auto at = patterns.lower_bound(start);
           at != patterns.end() && at->first.starts_with(start); ++at) {
        add(*at);
      }
    }
  }
  return count;
}

}  // namespace

Feeds::Feeds(env::Executor& executor, env::Clock& clock,
             const std::vector<std::unique_ptr<ChannelRegistry>>& registries)
    : executor_(executor),
      clock_(clock),
      registries_(registries),
      links_(executor.Count()),
      last_messages_(executor.Count()) {}

void Feeds::Open(Session& session) {
  CHECK(session.handle != nullptr);
  const auto here = static_cast<uint32_t>(executor_.Current());
  if (!links_[here].emplace(session.id.value, session.handle).second) return;
  CHECK(feeds_.emplace(session.id.value, Feed{.executor = here}).second);
  session.pinned = true;
  session.resp = Resp::k3;
  session.client_class = ClientClass::kPubSub;  // F3
}

void Feeds::Set(ClientId feed, const Want& want, uint64_t count) {
  Names& names = feeds_.at(feed.value).wants[static_cast<size_t>(want.kind)];
  if (count == 0) {
    names.erase(want.name);
  } else {
    names[want.name] = count;
  }
}

bool Feeds::ListensToPrefixes(ClientId feed) const {
  const Feed& found = feeds_.at(feed.value);
  return !found.Of(WantKind::kPrefix).empty() || !found.Of(WantKind::kReplicaPrefix).empty();
}

void Feeds::Forget(ClientId feed) { CHECK(feeds_.erase(feed.value) == 1); }

std::optional<Duration> Feeds::SinceLastMessage() const {
  const Instant last = std::ranges::max(last_messages_, {}, &LastMessage::at).at;
  return last == Instant::Past() ? std::nullopt : std::optional(clock_.Now() - last);
}

bool Feeds::Close(const Session& session) {
  return links_[executor_.Current()].erase(session.id.value) == 1;
}

uint64_t Feeds::Subscribers(ChannelKind kind, std::string_view name) const {
  uint64_t count = 0;
  for (const auto& [id, feed] : feeds_) {
    const Names& names = feed.Of(WantKindOf(kind));
    if (const auto found = names.find(name); found != names.end()) count += found->second;
  }
  return count;
}

uint64_t Feeds::Receivers(std::string_view channel) const {
  uint64_t count = Subscribers(ChannelKind::kChannel, channel);
  for (const auto& [id, feed] : feeds_) count += CountMatches(feed.Of(WantKind::kPattern), channel);
  return count;
}

void Feeds::AddNames(ChannelKind kind, std::set<std::string>* names) const {
  for (const auto& [id, feed] : feeds_) {
    for (const auto& [name, count] : feed.Of(WantKindOf(kind))) names->insert(name);
  }
}

void Feeds::NoteMessage() { last_messages_[executor_.Current()].at = clock_.Now(); }

void Feeds::TellMessage(std::string_view channel, std::string_view message) {
  TellChannel(feed_word::kMessage, channel, message);
}

uint64_t Feeds::TellShardMessage(std::string_view channel, std::string_view message) {
  NoteMessage();
  for (const auto& [id, feed] : feeds_) {
    if (!feed.Of(WantKind::kShardChannel).contains(channel)) continue;
    Send(id, feed, EncodeFeedMessage(feed_word::kShardMessage, channel, message));
  }
  return Subscribers(ChannelKind::kShardChannel, channel);
}

void Feeds::TellEvent(std::string_view channel, std::string_view message) {
  TellChannel(feed_word::kEvent, channel, message);
}

void Feeds::TellChannel(std::string_view word, std::string_view channel, std::string_view message) {
  NoteMessage();
  for (const auto& [id, feed] : feeds_) {
    const bool wanted = feed.Of(WantKind::kChannel).contains(channel) ||
                        CountMatches(feed.Of(WantKind::kPattern), channel) > 0;
    if (wanted) Send(id, feed, EncodeFeedMessage(word, channel, message));
  }
}

void Feeds::TellChanges(const KeyChanges& batch) {
  if (NORN_PLANTED("endpoint-lost-invalidation")) return;
  for (const auto& [id, feed] : feeds_) {
    if (feed.Of(WantKind::kReaders).empty()) continue;
    std::string bytes = EncodeChanges(feed, batch);
    if (!bytes.empty()) Send(id, feed, std::move(bytes));
  }
}

// Empty: none concerns the feed.
std::string Feeds::EncodeChanges(const Feed& feed, const KeyChanges& batch) {
  const Names& prefixes = feed.Of(batch.at_replica ? WantKind::kReplicaPrefix : WantKind::kPrefix);
  ByteBuffer changes;
  ReplyWriter writer(changes, Resp::k3);
  size_t count = 0;
  std::vector<ClientId> readers;
  for (const TrackingTable::Change& change : batch.changes) {
    readers.clear();
    for (const TrackingTable::Reader& reader : change.readers) {
      if (reader.executor != TrackingTable::kAtEndpoint) continue;
      const std::string tag = std::to_string(TagOfId(reader.client.value));
      if (feed.Of(WantKind::kReaders).contains(tag)) readers.push_back(reader.client);
    }
    if (!change.everything && readers.empty() && !AnyIsPrefixOf(prefixes, change.key)) continue;
    ++count;
    writer.Array(change.everything ? 0 : 2 + readers.size());
    if (change.everything) continue;
    writer.Bulk(change.key);
    writer.Integer(change.unasked ? 1 : 0);
    for (const ClientId reader : readers) writer.Integer(static_cast<int64_t>(reader.value));
  }
  if (count == 0) return {};
  ByteBuffer head;
  ReplyWriter push(head, Resp::k3);
  push.Push(4);
  push.Bulk(feed_word::kChanged);
  push.Bulk(batch.at_replica ? feed_word::kReplica : feed_word::kPrimary);
  push.Integer(static_cast<int64_t>(batch.cause.value));
  push.Array(count);
  return std::string(head.view()).append(changes.view());
}

// Also for its own executor by post: earlier pushes of this shard may be on their way there (F2).
void Feeds::Send(uint64_t id, const Feed& feed, std::string bytes) {
  PostCall(executor_, feed.executor,
           [this, id, executor = feed.executor, bytes = std::move(bytes)] {
             const auto link = links_[executor].find(id);
             if (link == links_[executor].end()) return;
             ClientHandle& client = *link->second;
             if (PeerOf(client.session()) == nullptr) return client.Kill(false);  // it lost a right
             registries_[executor]->Send(client, bytes);
           });
}

}  // namespace norn
