// What each input does to a member.

#include "engine/cluster/flight/inputs.h"

#include <utility>

#include "engine/cluster/bus/bus_codec.h"

namespace norn::cluster {

std::unique_ptr<Member> Start(const input::Begin& in) {
  return std::make_unique<Member>(in.options, in.file, in.fresh_id, in.fresh_shard, in.boot,
                                  Prng(in.seed), in.now, in.wall);
}

DataFacts WithPosition(const Member& member, DataFacts data) {
  if (data.position || data.loading) return data;
  const ClusterNode& self = member.view().self();
  const ClusterNode* const primary = member.view().Find(self.primary);
  DataPosition position = member.data().position.value_or(member.recovery().stored());
  if ((self.history.has_data && !member.data().position) ||
      (data.synced_since && primary != nullptr))
    position.shard = self.shard;
  position.term = self.is_primary() ? member.election().record().reign : self.history.reign;
  if (data.synced_since && primary != nullptr && primary->history.has_data &&
      (data.link_up || !member.data().synced_since))
    position.term = primary->history.reign;
  position.offset = data.offset;
  data.position = position;
  return data;
}

void Give(Member&, const input::DataLoaded&) {}
void Give(Member& member, const input::Step& in) {
  member.Step(WithPosition(member, in.data), in.now, in.wall);
}
void Give(Member& member, const input::Options& in) { member.SetOptions(in.options, in.now); }
void Give(Member& member, const input::Saved& in) { member.OnSaved(in.version, in.took); }
void Give(Member& member, const input::WritesHeld& in) {
  member.OnWritesHeld(WithPosition(member, in.data), in.now);
}

void Give(Member& member, const input::Accepted& in) {
  member.OnAccepted(in.link, in.facts, in.now);
}
void Give(Member& member, const input::LinkUp& in) {
  member.OnLinkUp(in.node, in.link, in.facts, in.now);
}
void Give(Member& member, const input::ConnectFailed& in) {
  member.OnConnectFailed(in.node, in.refused, in.now);
}
void Give(Member& member, const input::LinkDown& in) {
  member.OnLinkDown(in.link, in.now, in.is_orderly);
}
void Give(Member& member, const input::Bytes& in) { member.OnBytes(in.link, in.now); }

void Give(Member& member, const input::Message& in) {
  if (in.message != nullptr) return member.OnMessage(in.link, *in.message, in.now, in.wall);
  BusMessage message;
  if (!DecodeBusMessage(in.bytes, message).ok()) return;
  member.OnMessage(in.link, message, in.now, in.wall);
}

void Give(Member& member, const input::Traffic& in) {
  const bool sharded = in.type == BusType::kPublishShard;
  BusMessage message;
  if (in.speaker) {
    message.header = BusHeader{.sender = in.speaker->sender,
                               .current_epoch = in.speaker->current_epoch,
                               .config_epoch = in.speaker->config_epoch,
                               .flags = in.speaker->flags,
                               .message_flags = in.speaker->message_flags};
  }
  if (in.type == BusType::kModule) {
    message.body = Module();
  } else {
    message.body = Publish{.sharded = sharded};
  }
  for (uint64_t i = 0; i < in.count; ++i) {
    if (in.link == LinkId()) {
      member.Publish(sharded, {}, {});
    } else {
      member.OnMessage(in.link, message, in.now, in.wall);
    }
  }
}

bool Give(Member& member, const input::Meet& in) {
  return member.Meet(in.endpoint, in.now, in.wall);
}
void Give(Member& member, const input::Forget& in) { member.Forget(in.id, in.now); }
void Give(Member& member, const input::SetOwner& in) {
  member.slots().SetOwner(in.slots, in.owner, in.now);
}
void Give(Member& member, const input::SetMigrating& in) {
  member.slots().SetMigrating(in.slot, in.to, in.answer);
}
void Give(Member& member, const input::SetImporting& in) {
  member.slots().SetImporting(in.slot, in.from, in.answer);
}
void Give(Member& member, const input::SetStable& in) {
  member.slots().SetStable(in.slot, in.answer);
}
void Give(Member& member, const input::HoldUntilSaved& in) {
  member.slots().HoldUntilSaved(in.slots);
}
void Give(Member& member, const input::AwaitClaim& in) {
  member.slots().AwaitClaim(in.slot, in.now);
}
void Give(Member& member, const input::Hold& in) { member.slots().Hold(in.slots); }
void Give(Member& member, const input::GiveUp& in) {
  member.slots().GiveUp(in.slots, in.to, in.now);
}
void Give(Member& member, const input::TakeBack& in) {
  member.slots().TakeBack(in.slots, in.above_epoch, in.now);
}
void Give(Member& member, const input::LetGo& in) { member.slots().LetGo(in.slots); }
bool Give(Member& member, const input::BumpEpoch&) { return member.slots().BumpEpoch(); }
void Give(Member& member, const input::ClaimByHand&) { member.slots().ClaimByHand(); }
void Give(Member& member, const input::ClaimAbove& in) { member.slots().ClaimAbove(in.epoch); }
bool Give(Member& member, const input::SetConfigEpoch& in) {
  return member.slots().SetConfigEpoch(in.epoch);
}
void Give(Member& member, const input::TellAll& in) { member.TellAll(in.now); }
void Give(Member& member, const input::Replicate& in) { member.Replicate(in.primary, in.now); }
void Give(Member& member, const input::Failover& in) { member.Failover(in.mode, in.now); }
void Give(Member& member, const input::Reset& in) {
  member.Reset(in.hard, in.fresh_id, in.fresh_shard, in.now);
}
void Give(Member& member, const input::SaveNow&) { member.SaveNow(); }
uint32_t Give(Member& member, const input::CountReports& in) {
  return member.detector().ReportsAbout(in.id, in.now);
}
void Give(Member& member, const input::Dismiss& in) { member.Dismiss(in.id, in.now); }
void Give(Member& member, const input::Stop& in) { member.Stop(in.phase, in.until, in.now); }
void Give(Member& member, const input::Seek& in) { member.Seek(in.id, in.endpoint, in.now); }
void Give(Member& member, const input::LeaveShard& in) {
  member.LeaveShard(in.fresh_shard, in.now);
}

void BringUpToDate(const Member& member) {
  member.view().voters().electorate();
  member.Fence();
}

}  // namespace norn::cluster
