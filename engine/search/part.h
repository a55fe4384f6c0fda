#pragma once
// The part of a command that one node of a cluster answers, and how the parts of a query are put together.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/request.h"
#include "engine/search/scope.h"

namespace norn::search {

struct PartRequest {
  enum class Kind : uint8_t {
    kDefinitions,
    kSearch,
    kAggregate,
    kTags,
    kFigures,
    kHybridText,
    kHybridVector,
    kSpelling,
    kPurge
  };

  static std::optional<PartRequest> Decode(std::string_view bytes);
  std::string Encode() const;

  Kind kind = Kind::kDefinitions;
  uint32_t db = 0;
  std::string index = {};  // as the client named it
  uint64_t stamp = 0;      // StampOf the index; of kDefinitions: the digest of the definition table
  int64_t timeout_ms = 0;  // 0: none
  SlotSet slots = {};
  SlotSet invited = {};  // of those: their owner sends keys to this node, as with ASKING
  std::vector<std::string> excluded = {};
  // A query that scores words takes two rounds. The first asks for the statistics of each node, and the second brings their sum.
  bool wants_statistics = false;
  std::string statistics = {};
};

struct PartAnswer {
  static std::optional<PartAnswer> Decode(std::string_view bytes);
  std::string Encode() const;

  // Each of these two stands alone.
  std::string definitions = {};  // the node has another stamp
  std::string error = {};        // the command fails

  SlotSet finished = {};  // the payload has all documents of these
  // Of other slots it has a part: the documents with these keys. If a slot is open, the rest is at its target.
  std::vector<std::string> counted = {};
  std::map<uint16_t, std::string> targets = {};
  bool timed_out = false;
  std::string payload = {};
};

struct FoundRow {
  Hit hit;
  Row row;
};

inline size_t BytesOf(const FoundRow& found) { return BytesOf(found.hit) + BytesOf(found.row); }

struct Found {
  size_t total = 0;
  std::vector<FoundRow> rows = {};
};

std::string EncodeFound(const Found& found);
// Estimates the bytes of that, or of the rows in a reply.
size_t WireBytesOf(const Found& found);
size_t WireBytesOf(const NamedValues& values);

std::string EncodeStatistics(const text::Statistics& statistics);
// Returns nullopt if the bytes are damaged, or of another query.
std::optional<text::Statistics> DecodeStatistics(std::string_view bytes, const Query& query);

// Widens a selection to all that one shard may contribute to its page.
void WidenForPart(Selection* selection);
// Merges what the shards found into the request's page. Ties keep the order of `payloads`. Returns nullopt if one is damaged.
// Takes the bytes of the page; it is void if the pace refuses them.
std::optional<Found> MergeFound(const Request& request, const std::vector<std::string>& payloads,
                                Pace& pace);

// Returns the first stages of an aggregation, which each shard can run on its own rows. If they end with GROUPBY, its payload is
// Pipeline::EncodeGroups; else the rows that leave them, with Pipeline::Total.
std::vector<Stage> StagesOfPart(const AggregateRequest& request);
// Gives a row that has left those stages the score by which the shards' rows are merged.
FoundRow FoundRowOf(const AggregateRequest& request, Row row);
// Feeds the payloads into the request's whole pipeline. Returns false if one is damaged.
bool MergeAggregated(const AggregateRequest& request, const std::vector<std::string>& payloads,
                     Pipeline& pipeline, Pace& pace);

}  // namespace norn::search
