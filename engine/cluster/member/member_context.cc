// What a member knows of itself.

#include "engine/cluster/member/member_context.h"

#include <optional>

#include "engine/cluster/bus/norn_words.h"

namespace norn::cluster {

void MemberContext::Changed(bool is_durable) {
  file.epoch = view->current_epoch();
  ++file.now;
  ++routes_version;
  if (is_durable) file.durable = file.now;
  Do(member_action::Save{.version = file.now, .durable = is_durable});
}

bool MemberContext::IsNorn(const NodeId& id) const {
  const ClusterNode* node = view->Find(id);
  return node != nullptr && IsNorn(*node);
}

History MemberContext::OwnHistory() const {
  if (self().is_primary()) {
    return {.has_data = !election->LacksData(),
            .reign = election->record().reign,
            .offset = data.offset};
  }
  const DataLineage::Past& past = lineage.now();
  return {.has_data = past.of_shard && data.has_data, .reign = past.reign, .offset = data.offset};
}

void MemberContext::DescribeSelf(Instant now) {
  if (self().is_primary()) {
    const bool leads = !election->needs_term() && !election->holds_back();
    if (leads) lineage.OnLeads(election->record().reign);
  } else if (data.synced_since) {
    const ClusterNode* primary = view->Find(self().primary);
    const bool told = primary != nullptr && primary->history.has_data;
    lineage.OnSynced(told ? std::optional(primary->history.reign) : std::nullopt, data.link_up);
  }
  const bool of_shard = lineage.now().of_shard;
  // The file has a primary's reign in its record.
  const bool in_record = self().is_primary() && lineage.kept().of_shard == of_shard;
  if ((data.survives_restart || !of_shard) && lineage.Keep() && !in_record) Changed(false);
  const bool awaits_primary = data.has_data && election->AwaitsPrimary(data.data_age);
  view->DescribeSelf({.norn_level = options.old_bus ? uint16_t{0} : kNornLevel,
                      .no_failover = options.no_failover || awaits_primary,
                      .hostname = options.hostname,
                      .human_name = options.human_name,
                      .witness = options.witness,
                      .endpoint_only = options.endpoint_only,
                      .sentinel = options.sentinel},
                     OwnHistory(), detector->HearsQuorum(now), now);
}

}  // namespace norn::cluster
