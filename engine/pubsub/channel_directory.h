#pragma once
// On which executors channels have subscribers, and how many. What PUBLISH looks up.
//
//   D1  A row counts, for each executor that has any, its clients that listen to the name; rows without any do not exist.
//
// Its owner guards it; several threads may call its const methods at once. Never parks.

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/container/node_hash_map.h"
#include "engine/pubsub/channel_kind.h"
#include "engine/pubsub/prefix_index.h"

namespace norn {

// Who is to hear of one message.
struct ChannelAudience {
  uint64_t receivers = 0;                      // a client that listens in two ways counts twice
  absl::InlinedVector<uint32_t, 8> executors;  // ascending, distinct
};

class ChannelDirectory {
 public:
  ChannelDirectory() = default;
  ChannelDirectory(const ChannelDirectory&) = delete;
  ChannelDirectory& operator=(const ChannelDirectory&) = delete;

  void Add(ChannelKind kind, std::string_view name, uint32_t executor);
  // Requires: it was added.
  void Remove(ChannelKind kind, std::string_view name, uint32_t executor);

  uint64_t Subscribers(ChannelKind kind, std::string_view name) const;
  size_t Count(ChannelKind kind) const;
  // In order.
  std::vector<std::string> Names(ChannelKind kind) const;

  // Adds the subscribers of `channel` and, for kChannel, of the patterns that match it.
  void AddAudience(ChannelKind kind, std::string_view channel, ChannelAudience* audience) const;

 private:
  struct Share {
    uint32_t executor;
    uint32_t clients;
  };
  struct Row {
    absl::InlinedVector<Share, 2> shares;
    uint64_t total = 0;
  };
  // Looked up only: the order of the rows reaches nobody.
  using Rows = absl::node_hash_map<std::string, Row, NameHash, std::equal_to<>>;

  Rows& RowsOf(ChannelKind kind) { return rows_[static_cast<size_t>(kind)]; }
  const Rows& RowsOf(ChannelKind kind) const { return rows_[static_cast<size_t>(kind)]; }
  static void AddExecutors(const Row& row, ChannelAudience* audience);

  std::array<Rows, kChannelKinds> rows_;
  PatternIndex<Row> patterns_;
};

}  // namespace norn
