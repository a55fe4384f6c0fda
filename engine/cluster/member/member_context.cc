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
  History history = recovery.Position();
  history.has_data &= !self().is_primary() || !election->LacksData();
  return history;
}

History MemberContext::LeaderHistory() const {
  if (!self().is_primary()) return OwnHistory();
  return {
      .has_data = !election->LacksData(), .reign = election->record().reign, .offset = data.offset};
}

void MemberContext::DescribeSelf(Instant now) {
  recovery.NoteRole();
  DataState state = recovery.State();
  state.link_broken =
      link_watch.Update(self().is_primary() ? nullptr : view->Find(self().primary), data, now);
  view->DescribeOwnData(state);
  view->DescribeSelf({.norn_level = options.old_bus ? uint16_t{0} : kNornLevel,
                      .no_failover = options.no_failover || recovery.AnnouncesNoFailover(),
                      .hostname = options.hostname,
                      .human_name = options.human_name,
                      .witness = options.witness,
                      .endpoint_only = options.endpoint_only,
                      .sentinel = options.sentinel},
                     OwnHistory(), detector->HearsQuorum(now), now);
}

}  // namespace norn::cluster
