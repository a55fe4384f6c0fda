#pragma once
// The values and structs that are not stored as all their members (codec.h). What classes hide: state_fields.h.

#include <array>
#include <bit>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/prng.h"
#include "engine/cluster/file/nodes_file.h"
#include "engine/cluster/flight/codec.h"
#include "engine/cluster/member/member_facts.h"
#include "engine/cluster/member/peers.h"
#include "engine/cluster/member/speaker.h"
#include "engine/cluster/view/topology.h"
#include "engine/cluster/vote/election_types.h"

namespace norn::cluster::flight {

template <typename Codec, typename Tag>
void Code(Codec& codec, ClusterId<Tag>& id) {
  std::string text(id.view());
  if (id.empty()) text.clear();
  Code(codec, text);
  if constexpr (Codec::kReads) {
    const std::optional<ClusterId<Tag>> parsed = ClusterId<Tag>::Parse(text);
    if (!text.empty() && !parsed) return codec.Fail(Reader::Fault::kMalformed);
    id = parsed.value_or(ClusterId<Tag>());
  }
}

template <typename Codec>
void Code(Codec& codec, IpText& ip) {
  std::string text = ip.str();
  Code(codec, text);
  if constexpr (Codec::kReads) {
    const std::optional<IpText> parsed = IpText::Parse(text);
    if (!parsed) return codec.Fail(Reader::Fault::kMalformed);
    ip = *parsed;
  }
}

template <typename Codec>
void Code(Codec& codec, SlotId& slot) {
  Code(codec, slot.value);
  if (slot.value >= kSlotCount) {
    if constexpr (Codec::kReads) codec.Fail(Reader::Fault::kMalformed);
  }
}
template <typename Codec>
void Code(Codec& codec, SlotRange& range) {
  Code(codec, range.first);
  Code(codec, range.last);
  if constexpr (Codec::kReads) {
    if (range.last < range.first) codec.Fail(Reader::Fault::kMalformed);
  }
}
template <typename Codec>
void Code(Codec& codec, SlotSet& slots) {
  std::vector<SlotRange> ranges = slots.Ranges();
  Code(codec, ranges);
  if constexpr (Codec::kReads) {
    if (codec.ok()) slots = ToSet(ranges);
  }
}

template <typename Codec>
void Code(Codec& codec, Prng& random) {
  auto words = std::bit_cast<std::array<uint64_t, 4>>(random);
  Code(codec, words);
  random = std::bit_cast<Prng>(words);
}

template <typename Codec>
void Code(Codec& codec, LinkId& link) {
  Code(codec, link.value);
}

template <typename Codec>
void Fields(Codec& codec, ClusterNode& node) {
  auto& [id, seat, place, health, votes, hears_quorum, history, data, offset, offset_at, told,
         shard, primary, config_epoch, slots_epoch, slots, slot_count, endpoint, has_spare_claim,
         address_lost, failed_at, starts] = node;
  // `place` is found again (Topology::in_order).
  codec(id, seat, health, votes, hears_quorum, history, offset, offset_at, told, shard, primary,
        config_epoch, slots_epoch, slots, slot_count, endpoint, has_spare_claim, address_lost,
        failed_at, data, starts);
}

// The language names no fields of a struct with a base: its size stands in for their number.
template <typename Codec>
void Fields(Codec& codec, ElectionRecord& record) {
  struct Same : TermFacts {
    uint64_t last_vote_epoch;
    std::map<ClusterShardId, ShardPromise> promises;
    uint64_t reign;
    TableRecord voters;
  };
  static_assert(sizeof(Same) == sizeof(ElectionRecord));
  codec(static_cast<TermFacts&>(record), record.last_vote_epoch, record.promises, record.reign,
        record.voters);
}

}  // namespace norn::cluster::flight
