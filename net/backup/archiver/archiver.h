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
#include "net/backup/archiver/base_writer.h"
#include "net/backup/archiver/log_writer.h"
#include "net/backup/archiver/mark_coordinator.h"
#include "net/backup/archiver/owner_monitor.h"
#include "net/backup/archiver/segment_merger.h"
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
  void AwaitRoom(Instant deadline) override;
  std::string Info() override;

 private:
  absl::StatusOr<MarkName> MakeNamedMark(const std::string& label);
  void RunMarks();
  void RunRetention();
  absl::Status StoreSettings(const SettingsName& name);
  absl::StatusOr<MarkName> AttemptMark(const std::string& label, int64_t hold_ms);
  bool LeadsArchive();
  std::string_view StateName() const;
  std::string InfoHere();
  env::Executor& executor() { return tracker_.node().env().executor(); }

  ShardTracker tracker_;
  LogWriter log_;
  BaseWriter bases_;
  SegmentMerger merger_;
  MarkResponder responder_;
  StoreWorker mark_worker_;
  StoreWorker retention_worker_;
  MarkCoordinator coordinator_;
  OwnerMonitor owner_;
  // The script that this node has stored, while no other can have stored any. Each new history or base has it stored again, since
  // damage or a change of keys may be the reason.
  struct StoredSettings {
    bool operator==(const StoredSettings&) const = default;

    std::string script;
    std::string history;
    uint64_t bases;
  };
  std::optional<StoredSettings> stored_settings_;
  int64_t oldest_segment_age_ms_ = 0;
  bool started_ = false;
};

}  // namespace norn::net::archive
