#include "engine/families/search/query_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/command/node_control.h"
#include "engine/families/search/key_reader.h"

namespace norn::search {
namespace {

constexpr size_t kStepsPerLoad = 32;

Pace PaceOf(const CommandContext& c, const Request& request) {
  const int64_t timeout_ms = request.timeout_ms.value_or(c.options.search_default_timeout_ms);
  const Instant deadline =
      timeout_ms == 0 ? Instant::Never() : c.instant + Duration::Millis(timeout_ms);
  return Pace([env = &c.node.env(), deadline] {
    env->executor().Yield();
    return env->clock().Now() < deadline;
  });
}

}  // namespace

QueryRun::QueryRun(CommandContext& c, const OpenIndex& index, const Request& request)
    : c_(c), index_(index), request_(request), pace_(PaceOf(c, request)) {}

absl::Status QueryRun::Read(absl::FunctionRef<void(const SearchControl::View&)> read) {
  index_.control.AwaitRebuild(index_.entry, TokensOf(c_), pace_);
  return index_.control.Read(index_.entry, TokensOf(c_), [&](const SearchControl::View& view) {
    mark_ = view.mark;
    if (pace_.stopped()) rebuilt_ = view.scanned;
    read(view);
  });
}

absl::StatusOr<Page> QueryRun::Find() {
  Page page;
  const absl::Status status = Read([&](const SearchControl::View& view) {
    page =
        FindPage(view.index, request_.selection, c_.moment.expired_up_to_ms(), view.scratch, pace_);
  });
  if (!status.ok()) return status;
  return page;
}

std::optional<Row> QueryRun::Load(Hit& hit) {
  pace_.Step(kStepsPerLoad);
  const Key key = c_.keys.MakeKey(hit.key);
  const uint32_t shard = c_.keys.ShardOf(key);
  std::optional<Row> row;
  index_.control.VisitShard(shard, TokensOf(c_), mark_, [&](bool unchanged) {
    const Db* const db = c_.keys.shard(shard).FindDb(c_.session.db);
    const EntryRef found = db == nullptr ? EntryRef() : db->FindAny(key);
    if (found) row = LoadEntry(*found, unchanged, hit);
  });
  return row;
}

std::optional<Row> QueryRun::LoadEntry(const Entry& entry, bool unchanged, Hit& hit) const {
  const Definition& definition = index_.definition();
  const int64_t expired_up_to_ms = c_.moment.expired_up_to_ms();
  if (entry.has_deadline() && entry.deadline_ms() <= expired_up_to_ms) return std::nullopt;
  const KeyReader reader(definition, entry, expired_up_to_ms);
  if (!reader.IsMember()) return std::nullopt;
  if (!unchanged || reader.has_field_deadlines()) {
    const absl::StatusOr<Document> document = reader.Read();
    if (!document.ok()) return std::nullopt;
    if (document->Fingerprint() != hit.fingerprint) {
      std::optional<Hit> again = Rematch(definition, request_.selection, hit.key, *document);
      if (!again) return std::nullopt;
      hit = *std::move(again);
    }
  }
  const bool all_values = request_.dialect >= 3;
  Row row;
  row.values.reserve(request_.sources.size());
  for (const Source& source : request_.sources) {
    Value& value = row.values.emplace_back();
    if (source.kind == Source::Kind::kDocument) value = reader.Load(source, all_values);
    if (source.kind == Source::Kind::kKey) value = Value::Text(hit.key);
    if (source.kind == Source::Kind::kScore) value = Value::Number(definition.score);
    if (source.kind == Source::Kind::kDistance && hit.distances[source.clause]) {
      value = Value::Number(*hit.distances[source.clause]);
    }
  }
  if (request_.whole_document) reader.LoadAll(all_values, &row.others);
  return row;
}

std::string QueryRun::TimeoutText() const {
  if (!rebuilt_) return "Search operation cancelled due to timeout";
  return fmt::format(
      "Search operation cancelled due to timeout: the index is being rebuilt, {}% done",
      static_cast<int>(*rebuilt_ * 100));
}

NamedValues Named(Row row, const std::vector<Source>& columns) {
  NamedValues named;
  named.reserve(columns.size() + row.others.size());
  for (size_t i = 0; i < columns.size(); ++i) {
    if (!columns[i].shown || row.values[i].kind == Value::Kind::kAbsent) continue;
    named.emplace_back(columns[i].name, std::move(row.values[i]));
  }
  const auto count = static_cast<ptrdiff_t>(named.size());
  for (auto& other : row.others) {
    const auto same = [&](const auto& pair) { return pair.first == other.first; };
    if (std::none_of(named.begin(), named.begin() + count, same)) named.push_back(std::move(other));
  }
  return named;
}

}  // namespace norn::search
