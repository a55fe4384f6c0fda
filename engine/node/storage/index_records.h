#pragma once
// The definitions of search indexes in snapshots. Each is an aux field, which servers that do not know it skip: the database, then
// FT.CREATE or FT.ALIASADD with its arguments, quoted as in a config file. In a cluster, FT._DEFINE follows with the
// versions of all definitions. The contents of an index are rebuilt from the keys. Further aux fields, behind the keys, hold the links of
// vector graphs (engine/search/graphs/stored_graph.h).

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/byte_buffer.h"
#include "engine/exec/indexes/index_service.h"
#include "engine/persist/rdb_encoder.h"
#include "engine/persist/rdb_loader.h"
#include "engine/search/valkey_section.h"

namespace norn {

inline constexpr std::string_view kIndexRecordName = "norn-search";
inline constexpr std::string_view kGraphRecordName = "norn-search-graph";

std::string IndexRecord(const IndexService::Command& command);
absl::StatusOr<IndexService::Command> ParseIndexRecord(std::string_view record);

// Appends SELECT and the command, for a log's base that is made of commands.
void AppendIndexCommand(const IndexService::Command& command, ByteBuffer* out);

// Hands `write` the aux fields of the vector graphs, one at a time, until it fails. Requires no token. Parks.
absl::Status WriteGraphRecords(IndexService& indexes, const persist::RdbEncoder& encoder,
                               absl::FunctionRef<absl::Status(std::string_view bytes)> write);

// Loads a snapshot, keeps its index records and offers its graphs to `indexes`. Makes records of the definitions that valkey-search has stored.
class IndexRecordLoader final : public persist::RdbLoader {
 public:
  IndexRecordLoader(std::span<Keyspace* const> shards, persist::RdbLoadOptions options,
                    IndexService& indexes)
      : RdbLoader(shards, options), warn_(std::move(options.warn)), indexes_(indexes) {}

  absl::Status OnAux(std::string_view key, std::string_view value) override;
  void OnModuleNumber(std::string_view module, uint64_t number) override;
  void OnModuleString(std::string_view module, std::string_view bytes) override;
  absl::Status OnModuleAux(std::string_view module) override;
  const std::vector<std::string>& records() const { return records_; }
  // Records of graphs that were damaged or of another version.
  uint64_t graphs_skipped() const { return graphs_skipped_; }

 private:
  const decltype(persist::RdbLoadOptions::warn) warn_;
  IndexService& indexes_;
  uint64_t graphs_skipped_ = 0;
  std::vector<std::string> records_;
  search::ValkeySection valkey_;
};

}  // namespace norn
