#pragma once

#include "engine/command/cluster_order.h"
#include "engine/command/command.h"

namespace norn::handlers {

void Asking(CommandContext& c);
// Goes on to the cluster (cluster_control.h).
void RunInCluster(ClusterOrder order, CommandContext& c);
template <ClusterOrder kOrder>
void Cluster(CommandContext& c) {
  RunInCluster(kOrder, c);
}
void ClusterFlushSlot(CommandContext& c);
void ClusterHelp(CommandContext& c);
void NodeAuth(CommandContext& c);
bool IsSecretOfNodeAuth(std::span<const std::string_view> words, size_t at);
void NodeShare(CommandContext& c);
bool IsSecretOfNodeShare(std::span<const std::string_view> words, size_t at);
void NodeArchive(CommandContext& c);
void NodeUsage(CommandContext& c);
void ReadOnly(CommandContext& c);
void ReadWrite(CommandContext& c);
void TrimSlots(CommandContext& c);

}  // namespace norn::handlers
