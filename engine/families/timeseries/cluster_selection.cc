// A selection across a cluster (engine/command/slot_gather.h).
//
// The node that received the command sends each primary: TS._PART slots invited command args...
// A primary answers under all its tokens. Of a slot that migrates key by key it sends the keys that it still has; a key that the target
// sends too counts once.

#include <algorithm>
#include <map>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/base/varint_codec.h"
#include "engine/command/node_control.h"
#include "engine/command/slot_gather.h"
#include "engine/families/cluster_links.h"
#include "engine/families/timeseries/selection.h"
#include "engine/families/timeseries/series_handlers.h"
#include "engine/families/timeseries/series_keys.h"
#include "engine/families/timeseries/series_list.h"
#include "engine/session/client_registry.h"

namespace norn::timeseries {
namespace {

constexpr Duration kSelectionPatience = Duration::Seconds(5);

// What a primary answers.
struct PartSelection {
  std::string Encode() const {
    VarintEncoder out;
    out.Text(error);
    out.Text(finished.ToBytes());
    out.Uint(targets.size());
    for (const auto& [slot, node] : targets) {
      out.Uint(slot);
      out.Text(node);
    }
    for (const SelectedSeries& series : selection) {
      out.Text(series.key);
      out.Uint(series.labels.Count());
      for (const Label label : series.labels) {
        out.Text(label.name);
        out.Text(label.value);
      }
      out.Uint(series.table.rows());
      for (size_t row = 0; row < series.table.rows(); ++row) {
        out.Uint(static_cast<uint64_t>(series.table.times[row]));
        for (const double value : series.table.Row(row)) out.Double(value);
      }
    }
    return out.Take();
  }

  static std::optional<PartSelection> Decode(std::string_view bytes, size_t columns) {
    VarintDecoder in(bytes);
    PartSelection part{std::string(in.Text())};
    const std::optional<SlotSet> finished = SlotSet::FromBytes(in.Text());
    for (size_t left = in.Count(); left > 0; --left) {
      const auto slot = static_cast<uint16_t>(in.Uint(kSlotCount - 1));
      part.targets[slot] = in.Text();
    }
    while (!in.done()) {
      SelectedSeries series{std::string(in.Text()), {}, {.columns = columns}};
      for (size_t left = in.Count(); left > 0; --left) {
        const std::string_view name = in.Text();
        series.labels.Add({name, in.Text()});
      }
      for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
        series.table.times.push_back(static_cast<int64_t>(in.Uint(kTimeMaxMs)));
        for (size_t i = 0; i < columns; ++i) series.table.values.push_back(in.Double());
      }
      part.selection.push_back(std::move(series));
    }
    if (!in.ok() || !finished) return std::nullopt;
    part.finished = *finished;
    return part;
  }

  std::string error = {};
  SlotSet finished = {};
  std::map<uint16_t, std::string> targets = {};  // of slots that migrate
  Selection selection = {};
};

class SelectionQuestion final : public SlotQuestion {
 public:
  SelectionQuestion(CommandContext& c, const SeriesQuery& query)
      : c_(c),
        columns_(std::max<size_t>(query.range.aggregators.size(), 1)),
        listed_bytes_max_(query.listed_bytes_max) {}

  PeerLinks::Call CallFor(const std::string& node, const SlotRequest& request) override {
    std::vector<std::string> args = {"TS._PART", request.slots.ToBytes(), request.invited.ToBytes(),
                                     std::string(c_.spec->name)};
    args.insert(args.end(), c_.words.begin() + 1, c_.words.end());
    return {node, std::move(args), c_.session.db.value, AsksForCommits(c_.session)};
  }

  absl::StatusOr<SlotCoverage> Take(const std::string&, const SlotRequest&,
                                    const std::string& reply) override {
    std::optional<PartSelection> part = PartSelection::Decode(reply, columns_);
    if (!part) return SlotCoverage::Damaged();
    if (!part->error.empty()) return absl::InvalidArgumentError(part->error);
    for (SelectedSeries& series : part->selection) {
      listed_bytes_ += ListedBytes(series.key, series.labels);
      if (listed_bytes_ > listed_bytes_max_)
        return absl::InvalidArgumentError(std::string(kListTooLong));
      SelectedSeries& kept = by_key_[series.key];
      kept = std::move(series);
    }
    SlotCoverage coverage{part->finished};
    for (auto& [slot, target] : part->targets) {
      if (NORN_PLANTED("series-lost")) coverage.finished.Set(SlotId{slot});
      coverage.targets[SlotId{slot}] = std::move(target);
    }
    return coverage;
  }

  Selection TakeSelection() {
    Selection selection;
    selection.reserve(by_key_.size());
    for (auto& [key, series] : by_key_) selection.push_back(std::move(series));
    return selection;
  }

 private:
  CommandContext& c_;
  const size_t columns_;
  const size_t listed_bytes_max_;
  size_t listed_bytes_ = 0;
  std::map<std::string, SelectedSeries> by_key_;
};

PartSelection SelectPart(CommandContext& c, PeerLinks& links) {
  const std::optional<SlotSet> asked = SlotSet::FromBytes(c.word(1)),
                               invited = SlotSet::FromBytes(c.word(2));
  if (!asked || !invited) return {"the request of a node is damaged"};
  const absl::StatusOr<SeriesQuery> query = ParseLabelQuery(c.word(3), c.words.subspan(4));
  if (!query.ok()) return {std::string(MessageOf(query.status()))};
  // Deletions by an admin command are not propagated. So it erases no expired series.
  c.moment.deletes_expired = false;
  const PeerLinks::Holding holding = links.Held(PeerLinks::Use::kRead);
  const SlotSet slots = *asked & (holding.owned | (holding.importing & *invited));
  absl::StatusOr<Selection> selection =
      SelectHere(c, *query, [&](const Key& key) { return slots.Contains(key.slot); });
  if (!selection.ok()) return {std::string(MessageOf(selection.status()))};
  PartSelection part{.finished = slots, .selection = *std::move(selection)};
  for (const auto& [slot, target] : holding.migrating) {
    if (!slots.Contains(SlotId{slot})) continue;
    part.finished.Clear(SlotId{slot});
    part.targets[slot] = target;
  }
  return part;
}

}  // namespace

absl::StatusOr<Selection> SelectInCluster(CommandContext& c, const SeriesQuery& query) {
  CHECK(c.node.peers() != nullptr);
  env::Env& env = c.node.env();
  SelectionQuestion question(c, query);
  const GatherLimits limits{env.clock().Now() + kSelectionPatience, kSelectionPatience};
  const absl::Status status = GatherSlots(env, *c.node.peers(), question, limits).status();
  if (!status.ok()) return status;
  return question.TakeSelection();
}

}  // namespace norn::timeseries

namespace norn::handlers {

void TsRefreshCluster(CommandContext& c) { c.reply.Ok(); }

void TsPart(CommandContext& c) {
  if (!NeedNodeRights(c)) return;
  PeerLinks* const links = ClusterLinksOf(c);
  if (links == nullptr) {
    return timeseries::ReplySeriesError(c, "this node is in no cluster");
  }
  c.reply.Bulk(timeseries::SelectPart(c, *links).Encode());
}

}  // namespace norn::handlers
