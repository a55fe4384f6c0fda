#pragma once
// A node's part in norn-server --status: its view, its failovers and its records. It also reports votes and fatal losses in INFO, and logs
// a missing majority.
//
//   NODESTATUS [SELF]              [fields as in INFO, LayoutNodesText, FailoversText]; SELF lists only this node
//   NODERECORDS LOG                the retained lines of the log, after the end of the previous process's
//   NODERECORDS LIST               the names of the recordings
//   NODERECORDS READ name offset   the next bytes of one; none at its end

#include <span>
#include <string>
#include <string_view>
#include "engine/command/status_control.h"
#include "net/services/service.h"
#include "net/status/model/failover_history.h"
#include "net/status/model/layout.h"

namespace norn::net::status {

class StatusService final : public Service, public StatusControl {
 public:
  explicit StatusService(const ServiceContext& context);

  void OnEndpoint(endpoint::Hub& hub) override {
    if (hub_ == nullptr) hub_ = &hub;
  }
  void OnMemberInput() override;
  std::string ClusterInfoLines() override;

  void ReplyStatus(bool only_self, const Session& session, ReplyWriter& reply) override;
  void ReplyRecords(std::span<const std::string_view> args, ReplyWriter& reply) override;

 private:
  Layout CurrentLayout(const cluster::Member& member) const;
  std::string EndpointFields();
  void LogMajority(const cluster::Topology& view, Instant now);
  void ListRecordings(ReplyWriter& reply);
  void ReadRecording(std::string_view name, uint64_t offset, ReplyWriter& reply);

  Node& node_;
  ClusterView* const cluster_;
  // ---- executor 0's own ----
  endpoint::Hub* hub_ = nullptr;
  FailoverHistory history_;
  Instant observe_at_ = Instant::Past();
  uint64_t routes_seen_ = 0;
  std::string info_;                    // until the next observation
  Instant warn_at_ = Instant::Never();  // Never(): this node has a majority
  bool has_warned_ = false;
};

}  // namespace norn::net::status
