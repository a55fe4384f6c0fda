#include "engine/command/command_budget.h"

#include "engine/command/node_control.h"

namespace norn {

uint64_t CommandBudget::Reserve(uint64_t needed, std::string* error) {
  if (c_.session.from_primary) return UINT64_MAX;
  const uint64_t uncounted = free_bytes_ + kSmallRequestBytes.value();
  if (needed <= uncounted) return uncounted;
  if (of_node_ == nullptr) of_node_ = c_.node.NewBudget();
  if (of_node_->Take(needed - free_bytes_ - of_node_->used())) return needed;
  *error = of_node_->error();
  return 0;
}

}  // namespace norn
