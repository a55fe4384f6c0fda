#include "net/endpoint/push/feed_pushes.h"

#include <span>
#include <utility>

#include "engine/base/number.h"

namespace norn::net::endpoint {
namespace {

std::optional<TrackingTable::Change> DecodeKeyChange(Reply& encoded) {
  if (encoded.type != ReplyType::kArray) return std::nullopt;
  std::vector<Reply>& parts = encoded.elements;
  if (parts.empty()) return TrackingTable::Change{.everything = true};
  if (parts.size() < 2 || parts[0].type != ReplyType::kBulk) return std::nullopt;
  TrackingTable::Change change{.unasked = parts[1].text == "1", .key = std::move(parts[0].text)};
  for (const Reply& reader : std::span(parts).subspan(2)) {
    const std::optional<uint64_t> id = ParseUint64(reader.text);
    if (!id) return std::nullopt;
    change.readers.push_back({ClientId{*id}, TrackingTable::kAtEndpoint});
  }
  return change;
}

std::optional<FeedPush> DecodeKeyChanges(std::vector<Reply>& parts) {
  if (parts.size() < 4 || parts[3].type != ReplyType::kArray) return std::nullopt;
  const std::optional<uint64_t> cause = ParseUint64(parts[2].text);
  if (!cause) return std::nullopt;
  KeyChanges batch{
      .changes = {}, .cause = ClientId{*cause}, .at_replica = parts[1].text == feed_word::kReplica};
  for (Reply& encoded : parts[3].elements) {
    std::optional<TrackingTable::Change> change = DecodeKeyChange(encoded);
    if (!change) return std::nullopt;
    batch.changes.push_back(*std::move(change));
  }
  return batch;
}

}  // namespace

std::optional<FeedPush> DecodeFeedPush(Reply push) {
  std::vector<Reply>& parts = push.elements;
  if (push.type != ReplyType::kPush || parts.empty()) return std::nullopt;
  const std::string_view word = parts[0].text;
  if (word == feed_word::kChanged) return DecodeKeyChanges(parts);
  if (word == feed_word::kGoodbye) return FeedGoodbye{};
  const bool is_sharded = word == feed_word::kShardMessage;
  if (!is_sharded && word != feed_word::kMessage && word != feed_word::kEvent) return UnknownPush{};
  if (parts.size() < 3) return std::nullopt;
  return FeedMessage{is_sharded ? ChannelKind::kShardChannel : ChannelKind::kChannel,
                     std::move(parts[1].text), std::move(parts[2].text)};
}

}  // namespace norn::net::endpoint
