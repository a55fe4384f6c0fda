#include "engine/node/storage/index_records.h"

#include <utility>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/keyspace/effect_log.h"

namespace norn {

std::string IndexRecord(const IndexService::Command& command) {
  std::string record(Int64Text(command.db.value).view());
  for (const std::string& arg : command.args) record += " " + QuoteWord(arg);
  return record;
}

absl::StatusOr<IndexService::Command> ParseIndexRecord(std::string_view record) {
  std::vector<std::string> args;
  const bool defines =
      SplitWords(record, &args) && args.size() > 2 &&
      (args[1] == "FT.CREATE" || args[1] == "FT.ALIASADD" || args[1] == "FT._DEFINE");
  const std::optional<uint64_t> db = defines ? ParseUint64(args[0]) : std::nullopt;
  if (!db || *db > INT32_MAX) {
    return absl::InvalidArgumentError("the definition of a search index is damaged");
  }
  args.erase(args.begin());
  return IndexService::Command{DbIndex{static_cast<uint32_t>(*db)}, std::move(args)};
}

void AppendIndexCommand(const IndexService::Command& command, ByteBuffer* out) {
  const Int64Text db(command.db.value);
  AppendCommand(out, std::vector<std::string_view>{"SELECT", db.view()});
  AppendCommand(out, std::vector<std::string_view>(command.args.begin(), command.args.end()));
}

absl::Status WriteGraphRecords(IndexService& indexes, const persist::RdbEncoder& encoder,
                               absl::FunctionRef<absl::Status(std::string_view bytes)> write) {
  return indexes.WriteGraphs([&](std::string_view record) {
    ByteBuffer field;
    encoder.Aux(kGraphRecordName, record, field);
    return write(field.view());
  });
}

absl::Status IndexRecordLoader::OnAux(std::string_view key, std::string_view value) {
  if (key == kIndexRecordName) records_.emplace_back(value);
  if (key == kGraphRecordName && !indexes_.OfferGraph(value)) ++graphs_skipped_;
  return RdbLoader::OnAux(key, value);
}

void IndexRecordLoader::OnModuleNumber(std::string_view module, uint64_t number) {
  if (search::ValkeySection::IsOf(module)) valkey_.AddNumber(number);
}

void IndexRecordLoader::OnModuleString(std::string_view module, std::string_view bytes) {
  if (search::ValkeySection::IsOf(module)) valkey_.AddString(bytes);
}

absl::Status IndexRecordLoader::OnModuleAux(std::string_view module) {
  if (module == "ft_index0") {
    warn_(
        "the snapshot has the search indexes of Redis (ft_index0), which are left out: send "
        "FT.CREATE again for each index that FT._LIST names at the old server");
    return absl::OkStatus();
  }
  if (!search::ValkeySection::IsOf(module)) return RdbLoader::OnModuleAux(module);
  const search::ValkeySection section = std::exchange(valkey_, {});
  for (const search::ValkeySection::Schema& schema : section.schemas()) {
    IndexService::Command command{DbIndex{schema.db}, schema.args};
    command.args.insert(command.args.begin(), "FT.CREATE");
    records_.push_back(IndexRecord(command));
  }
  return section.complete() ? absl::OkStatus() : RdbLoader::OnModuleAux(module);
}

}  // namespace norn
