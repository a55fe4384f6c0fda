#pragma once
// The messages of synchronous replication, as events of the kind kSync.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "scenarios/tools/explain/log_lines.h"

namespace norn::scenarios {

// The amount of such an event.
enum class SyncNews : uint8_t {
  kSetAgreed,  // details: "3 of term 7 is agreed: id,id"
  kSetEnded,
  kTooFew,
  kEnough,
  kStalled,  // details: "after offset 10, up to 20, for 1000 ms: why."
  kCommitted,
  kUnfit,
  kOutsider,
  kOldNodes,
  kForced,
  kSetAside,  // details: "FILE, which ..."
  kReplaced,  // details: "after offset 10 up to 20 may be lost. ..."
  kFurthest,
};

inline SyncNews SyncNewsOf(const Incident::Event& event) {
  return static_cast<SyncNews>(event.amount);
}

inline std::optional<LogMeaning> SyncMeaningOf(std::string_view message) {
  // By SyncNews.
  constexpr std::array<std::string_view, 13> kBeginnings = {
      "In-sync set ",
      "Synchronous replication of this shard has ended",
      "Fewer synchronous replicas answer than min-sync-replicas",
      "Enough synchronous replicas answer again",
      "Writes are not committed ",
      "Writes are committed again",
      "This primary may lack acknowledged writes: its data is not that of a member of the in-sync "
      "set (",
      "A voter denied this replica's election: it is not in the in-sync set",
      "Synchronous replication needs every node of the cluster to be norn",
      "This node leads by an operator's order without being in the in-sync set",
      "The shard started again without this node's keys. They are saved in ",
      "Uncommitted writes are replaced by the new primary's data: those ",
      "This node leads as the furthest copy",
  };
  for (size_t news = 0; news < kBeginnings.size(); ++news) {
    if (!message.starts_with(kBeginnings[news])) continue;
    return LogMeaning{.kind = Incident::Kind::kSync,
                      .amount = static_cast<int64_t>(news),
                      .details = std::string(message.substr(kBeginnings[news].size()))};
  }
  return std::nullopt;
}

}  // namespace norn::scenarios
