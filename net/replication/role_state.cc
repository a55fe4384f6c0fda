#include "net/replication/role_state.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"

namespace norn::net {

bool FenceAllowsFullSync(const cluster::WriteFence& fence, Instant now) {
  if (NORN_PLANTED("sync-unfit-copy")) return true;
  return !fence.reads || now < fence.until;
}

RoleState::DataPosition RoleState::Position(Instant now) const {
  const Instant since = LastCurrent(now);
  return {.synced = synced_,
          .link_up = link_up_,
          .offset = stream_.offset(),
          .age = since == Instant::Past() ? std::nullopt : std::optional(now - since)};
}

// Valkey: a link that is up is as old as its last byte, one that is down as the time since it broke. The data of a former primary is as
// old as its demotion.
Instant RoleState::LastCurrent(Instant now) const {
  if (current_at_ == Instant::Past()) return current_at_;
  if (is_primary()) return now;
  if (link_up_) return link_.last_io;
  return link_.was_up ? std::max(link_.down_since, current_at_) : current_at_;
}

void RoleState::Follow(std::string host, int64_t port) {
  CHECK(!host.empty());
  primary_host_ = std::move(host);
  primary_port_ = port;
  link_up_ = synced_ = false;
}

void RoleState::Promote(Instant now) {
  CHECK(!is_primary());
  primary_host_.clear();
  primary_port_ = 0;
  link_up_ = false;
  NoteDataIsCurrent(now);
  stream_.Promote();
  hooks_->OnPromoted();
}

void RoleState::OnLinkUp(bool up, Instant now) {
  link_up_ = up;
  synced_ |= up;
  if (up) NoteDataIsCurrent(now);
}

std::string_view RoleState::SyncRefusal(const SyncRequest& request,
                                        const ReplicaFacts& facts) const {
  if (leaving_) return "-NOMASTERLINK Can't SYNC while shutting down\r\n";
  if (!is_primary() && !link_up_ && !hooks_->ServesWithoutLink())
    return "-NOMASTERLINK Can't SYNC while not connected with my master\r\n";
  if (is_primary() && !hooks_->LeadsShard())
    return "-NOMASTERLINK Can't SYNC while leading no shard\r\n";
  const bool resumes = stream_.Answer(request, facts).kind == SyncAnswer::Kind::kContinue;
  // A primary that may yet give way lets no replica resume: its PINGs would make both seem further along.
  if (resumes ? hooks_->MayGiveResume() : hooks_->MayGiveFullSync()) return {};
  return "-NOMASTERLINK Can't SYNC while this node may lack acknowledged writes\r\n";
}

void RoleState::OnStreamGrew() {
  if (std::exchange(replica_left_, false) && !stream_.following()) hooks_->OnReplicaGap();
}

}  // namespace norn::net
