#include "engine/search/definition_table.h"

#include <algorithm>
#include <tuple>

#include "engine/base/hash.h"
#include "engine/base/versioned_records.h"
#include "engine/search/codec.h"
#include "engine/search/definition.h"

namespace norn::search {
namespace {

constexpr uint64_t kDefinitionsFormat = 1;

bool BeginsWith(const std::vector<std::string>& all, const std::vector<std::string>& first) {
  return all.size() >= first.size() && std::equal(first.begin(), first.end(), all.begin());
}

}  // namespace

bool DefinitionTable::Record::WinsOver(const Record& other) const {
  return std::tie(version, kind, index_id, skips_scan, args) >
         std::tie(other.version, other.kind, other.index_id, other.skips_scan, other.args);
}

DefinitionTable DefinitionTable::Describe(const Catalog& catalog, uint64_t version) {
  DefinitionTable definitions;
  for (const CatalogEntry& entry : catalog.entries) {
    const uint64_t id = entry.id.value_or(version);
    definitions.records_[{entry.db.value, entry.name}] = {version, Record::Kind::kIndex, id,
                                                          entry.definition->skip_initial_scan,
                                                          entry.definition->args.ToVector()};
    for (const std::string& alias : entry.aliases) {
      definitions.records_[{entry.db.value, alias}] = {
          version, Record::Kind::kAlias, id, false, {entry.name}};
    }
  }
  return definitions;
}

DefinitionTable DefinitionTable::Of(const Catalog& catalog) {
  return catalog.definitions != nullptr ? *catalog.definitions : Describe(catalog, 0);
}

DefinitionTable DefinitionTable::Changes(const Catalog& before, const Catalog& after,
                                         uint64_t version) {
  DefinitionTable changes = Describe(after, version);
  for (auto& [name, record] : Describe(before, version).records_) {
    const auto [kept, dropped] = changes.records_.try_emplace(name, Record{.version = version});
    if (!dropped && kept->second == record) changes.records_.erase(kept);
  }
  return changes;
}

uint64_t DefinitionTable::LastVersion() const { return LastVersionOf(records_); }

std::string DefinitionTable::Encode() const {
  Encoder out;
  out.Uint(kDefinitionsFormat);
  for (const auto& [name, record] : records_) {
    out.Uint(name.first);
    out.Text(name.second);
    out.Uint(record.version);
    out.Uint(static_cast<uint64_t>(record.kind));
    out.Uint(record.index_id);
    out.Uint(record.skips_scan ? 1 : 0);
    out.Texts(record.args);
  }
  return out.Take();
}

absl::StatusOr<DefinitionTable> DefinitionTable::Decode(std::string_view bytes) {
  DefinitionTable definitions;
  Decoder in(bytes);
  if (in.Uint() != kDefinitionsFormat) in.Fail();
  while (!in.done()) {
    const auto db = static_cast<uint32_t>(in.Uint(INT32_MAX));
    const std::string name(in.Text());
    Record& record = definitions.records_[{db, name}];
    record.version = in.Uint(INT64_MAX);
    record.kind = static_cast<Record::Kind>(in.Uint(static_cast<uint64_t>(Record::Kind::kDropped)));
    record.index_id = in.Uint();
    record.skips_scan = in.Uint(1) == 1;
    record.args = in.Texts();
    if (record.args.empty() != (record.kind == Record::Kind::kDropped)) in.Fail();
    if (in.ok() && record.kind == Record::Kind::kIndex && record.args[0] != name) in.Fail();
  }
  if (in.ok()) return definitions;
  return absl::InvalidArgumentError("The index definitions are damaged, or of a later release");
}

uint64_t DefinitionTable::Digest() const { return HashBytes(Encode(), 0); }

DefinitionTable DefinitionTable::Merge(const DefinitionTable& other) {
  DefinitionTable taken;
  for (const auto& [name, record] : other.records_) {
    if (TakeIfWinner(records_, name, record)) taken.records_[name] = record;
  }
  ForgetOldDrops();
  return taken;
}

void DefinitionTable::ForgetOldDrops() {
  const auto is_drop = [](const Record& record) { return record.kind == Record::Kind::kDropped; };
  for (const auto& [version, name] : OldTombstones(records_, kDroppedMax, is_drop)) {
    records_.erase(name);
  }
}

bool DefinitionTable::Overrides(const DefinitionTable& other) const {
  return std::any_of(other.records_.begin(), other.records_.end(), [this](const auto& theirs) {
    const auto own = records_.find(theirs.first);
    return own != records_.end() && own->second.WinsOver(theirs.second);
  });
}

absl::StatusOr<Catalog> DefinitionTable::ToCatalog(const Catalog& before) const {
  Catalog catalog{.definitions = std::make_shared<const DefinitionTable>(*this)};
  for (const auto& [name, record] : records_) {
    if (record.kind != Record::Kind::kIndex) continue;
    CatalogEntry entry{.db = DbIndex{name.first}, .name = name.second, .id = record.index_id};
    const CatalogEntry* const old = before.Find(entry.db, entry.name);
    if (old != nullptr && old->id.value_or(0) == record.index_id &&
        BeginsWith(record.args, old->definition->args.ToVector())) {
      entry.live = old->live;
      if (record.args.size() == old->definition->args.size()) entry.definition = old->definition;
    }
    if (entry.definition == nullptr) {
      absl::StatusOr<Definition> parsed =
          ParseDefinition(std::vector<std::string_view>(record.args.begin(), record.args.end()));
      if (!parsed.ok()) return parsed.status();
      parsed->skip_initial_scan = record.skips_scan;
      entry.definition = std::make_shared<const Definition>(*std::move(parsed));
    }
    catalog.entries.push_back(std::move(entry));
  }
  std::stable_sort(catalog.entries.begin(), catalog.entries.end(),
                   [](const CatalogEntry& a, const CatalogEntry& b) { return *a.id < *b.id; });
  for (const auto& [name, record] : records_) {
    if (record.kind != Record::Kind::kAlias) continue;
    // An alias that was added while its index was dropped elsewhere leads nowhere.
    CatalogEntry* const entry = catalog.Find(DbIndex{name.first}, record.args[0]);
    if (entry != nullptr && entry->id == record.index_id) entry->aliases.push_back(name.second);
  }
  return catalog;
}

uint64_t StampOf(const CatalogEntry& entry) {
  uint64_t stamp = entry.id.value_or(0);
  for (const std::span<const std::string> run : entry.definition->args.Runs()) {
    for (const std::string& arg : run) stamp = HashBytes(arg, stamp);
  }
  return stamp;
}

}  // namespace norn::search
