#pragma once
// Archiver: the service of a node with archive-url (README.md).
//
// Each primary archives its own shard. The owner of slot 0 also does what concerns the whole archive: automatic marks, the shared
// settings and retention. Two nodes that do so at once do no harm.
//
// Lives on executor 0.

#include <optional>
#include <string>
#include <string_view>

#include "engine/command/archive_control.h"
#include "net/services/archive/base_writer.h"
#include "net/services/archive/log_writer.h"
#include "net/services/archive/mark_coordinator.h"
#include "net/services/service.h"

namespace norn::net::archive {

class Archiver final : public Service, public ArchiveControl {
 public:
  // Returns null without archive-url.
  static std::unique_ptr<Service> Make(const ServiceContext& context);
  static absl::Status CheckOptions(const config::Options& options);

  explicit Archiver(const ServiceContext& context);

  // ---- Service ----
  absl::Status Prepare() override;
  absl::Status Start() override;
  void Flush() override;

  // ---- ArchiveControl ----
  absl::StatusOr<std::string> Mark(std::string_view name) override;
  absl::StatusOr<std::string> Answer(std::string_view node, std::string_view request) override;
  std::string Info() override;

 private:
  absl::StatusOr<MarkName> MakeNamedMark(const std::string& label);
  void RunMarks();
  void RunRetention();
  absl::Status StoreSettings();
  bool LeadsArchive();
  std::string_view StateName() const;
  std::string InfoHere();
  void Sleep(Duration span);
  env::Executor& executor() { return tracker_.node().env().executor(); }

  ShardTracker tracker_;
  LogWriter log_;
  BaseWriter bases_;
  MarkResponder responder_;
  StoreWorker mark_worker_;
  StoreWorker retention_worker_;
  MarkCoordinator coordinator_;
  std::optional<std::string> stored_settings_;  // by this node, while no other can have stored any
  bool started_ = false;
};

}  // namespace norn::net::archive
