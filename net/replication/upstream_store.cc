#include "net/replication/upstream_store.h"

#include <fmt/format.h>

#include <optional>

#include "engine/base/status.h"
#include "engine/fiber/gather.h"

namespace norn::net {

absl::Status UpstreamStore::Load() {
  const auto text = file_.Read();
  if (!text.ok() || !*text) return text.status();
  std::optional<UpstreamRecord> record = UpstreamRecord::Parse(**text);
  if (!record) return file_.Damaged();
  const bool is_of_shard = record->own_id.empty();
  if (record->server.host.empty() || is_of_shard != InCluster()) return absl::OkStatus();
  if (is_of_shard && !node_.state(0).single_server) {
    return absl::FailedPreconditionError(fmt::format(
        "{} says that this shard copies an outside server, which needs cluster-single-shard",
        file_.path()));
  }
  record_ = *std::move(record);
  TellExecutors();
  return absl::OkStatus();
}

absl::Status UpstreamStore::Update(absl::FunctionRef<void(UpstreamRecord&)> edit) {
  while (saving_) saved_.Wait(Instant::Never());
  UpstreamRecord next = record_;
  edit(next);
  if (next == record_) return absl::OkStatus();
  if (!InCluster() && !next.server.host.empty() && next.own_id.empty()) {
    next.own_id = fmt::format("{:016x}", node_.env().entropy().Next());
  }
  saving_ = true;
  absl::Status saved = file_.Write(next.FileText());
  if (!saved.ok()) {
    node_.state(0).log.Warning("Could not save {}: {}", file_.path(), MessageOf(saved));
    if (!InCluster()) saved = absl::OkStatus();
  }
  if (saved.ok()) {
    const bool is_new_server = next.server != record_.server;
    record_ = std::move(next);
    if (is_new_server && on_new_server_) on_new_server_();
    TellExecutors();
    const auto has_asked = [](const ClientInfo& client) {  // U2
      return client.session.replica != nullptr && client.session.replica->facts.asked_upstream;
    };
    if (InCluster()) node_.clients().Kill(has_asked, ClientId{});
  }
  saving_ = false;
  saved_.WakeAll();
  return saved;
}

void UpstreamStore::TellExecutors() {
  const bool follows = InCluster() && !record_.server.host.empty();
  OnEveryExecutor(node_.env().executor(), node_.executor_count(),
                  [this, follows, is_standby = record_.at_endpoint](uint32_t i) {
                    is_standby_[i] = is_standby ? 1 : 0;
                    node_.state(i).follows_outside = follows;
                    node_.state(i).waits.WakeAll("slot");
                  });
}

}  // namespace norn::net
