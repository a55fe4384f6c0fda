#include "scenarios/testbed/workloads/reference/loss_window.h"

#include <algorithm>

#include "engine/base/check.h"
#include "scenarios/testbed/workloads/concurrent/earlier_writes.h"

namespace norn::scenarios::workloads {

LossWindow::LossWindow(Stage& stage, std::optional<size_t> tag)
    : stage_(&stage), tag_(tag), began_(stage.site.Now()), owners_(Owners()) {}

void LossWindow::EndWrites() {
  CHECK(tag_.has_value());
  writes_ended_ = stage_->site.Now();
}

std::optional<LossWindow::Owner> LossWindow::OwnerOf(size_t tag) const {
  const Site& site = stage_->site;
  const SlotId slot{stage_->SlotOf(tag)};
  std::optional<Owner> owner;
  for (size_t node = 0; node < site.nodes(); ++node) {
    const ServerHost& host = site.host(node);
    const NodeView* const view = host.view();
    if (view == nullptr || !view->self().is_primary()) continue;
    if (view->migrating().contains(slot) || view->importing().contains(slot)) return std::nullopt;
    const cluster::ClusterNode* const believed = view->OwnerOf(slot);
    if (believed == nullptr || believed->id != view->self().id) continue;
    if (owner) return std::nullopt;
    owner = {node, host.deaths(), view->self().config_epoch, std::string(host.data().history)};
  }
  return owner;
}

std::vector<LossWindow::Owner> LossWindow::Owners() const {
  std::vector<Owner> owners;
  for (size_t tag = 0; tag < stage_->tags.size(); ++tag) {
    if (tag != tag_.value_or(tag)) continue;
    const std::optional<Owner> owner = OwnerOf(tag);
    if (!owner) return {};
    owners.push_back(*owner);
  }
  return owners;
}

bool LossWindow::Allows(Costs costs, Instant since) const {
  return tag_ ? stage_->AllowsForTag(costs, *tag_, since)
              : stage_->allowances.ForAnyShard(costs, since);
}

bool LossWindow::OwnersChanged() const { return owners_.empty() || owners_ != Owners(); }

bool LossWindow::MayHaveLostWrites() const {
  if (!HasCauseOfLoss()) return false;
  return !tag_ ||
         !MustShowEarlierWrite(*stage_, *tag_, {.sent = began_, .acknowledged = writes_ended_},
                               writes_ended_);
}

bool LossWindow::HasCauseOfLoss() const {
  const Stage& stage = *stage_;
  if (!stage.site.is_cluster()) return Allows(~cost::kNothing, began_);
  // A flush needs no time to recover from.
  if (Allows(cost::kRuin | cost::kKeys, began_ + stage.recovery)) return true;
  if (!OwnersChanged()) return false;
  if (stage.promised && !Allows(cost::kPromise | cost::kWarned, began_)) return false;
  constexpr Costs kLossy = cost::kAway | cost::kStop | cost::kCopy | cost::kOverrules;
  return Allows(cost::kMending | kLossy, began_ - kWaitOfSeveral);
}

bool LossWindow::MayHaveHadTwoWriters() const {
  // kPromise includes the faults of clocks, which break leases.
  constexpr Costs kUnfenced = cost::kOverrules | cost::kMending | cost::kPromise;
  return Allows(cost::kRuin, began_) ||
         (Allows(kUnfenced, began_ - kWaitOfSeveral) && OwnersChanged());
}

}  // namespace norn::scenarios::workloads
