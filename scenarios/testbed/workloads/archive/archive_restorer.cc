#include "scenarios/testbed/workloads/archive/archive_restorer.h"

#include <fmt/format.h>

#include <utility>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "engine/config/table.h"
#include "net/backup/tool/restore.h"

namespace norn::scenarios::workloads {
namespace {

constexpr char kExtractedFolder[] = "extracted";

class BucketCopy final : public net::store::ObjectStore {
 public:
  explicit BucketCopy(SimulatedS3::Objects objects) : objects_(std::move(objects)) {}

  absl::Status Put(const std::string&, std::string_view) override { return ReadOnly(); }
  absl::Status Remove(const std::string&) override { return ReadOnly(); }
  absl::StatusOr<std::string> Get(const std::string& name) override {
    const auto found = objects_.find(name);
    if (found == objects_.end()) return absl::NotFoundError(name);
    return *found->second;
  }
  absl::Status List(const std::string& directory, std::string_view after, Visit visit) override {
    const std::string prefix = directory + "/";
    for (auto at = objects_.upper_bound(prefix + std::string(after));
         at != objects_.end() && at->first.starts_with(prefix); ++at) {
      if (!visit(std::string_view(at->first).substr(prefix.size()))) break;
    }
    return absl::OkStatus();
  }

 private:
  static absl::Status ReadOnly() { return absl::PermissionDeniedError("a restore must not write"); }

  const SimulatedS3::Objects objects_;
};

config::Config RestoreToolConfig() {
  config::Config config{};
  config.options = config::Defaults();
  config.options.save.clear();  // as in RunWithIdleNode
  config::Settle(config.options);
  return config;
}

}  // namespace

std::shared_ptr<SimulatedS3> StartSimulatedS3(Site& site) {
  auto s3 = std::make_shared<SimulatedS3>(site.prng().Fork());
  site.Outside([&] {
    sim::Node* const machine = site.world().AddNode({.name = "s3", .ip = std::string(kS3Ip)});
    site.world().Start(machine, [s3](env::Env& env) { s3->Serve(env); });
  });
  return s3;
}

net::archive::SealedStore CopyOfBucket(Site& site, const SimulatedS3& s3, std::string key_file) {
  return {site.env(), std::make_unique<BucketCopy>(s3.objects()), std::move(key_file)};
}

ArchiveRestorer::ArchiveRestorer(Site& site)
    : site_(site),
      target_(site),
      tool_(std::make_unique<Node>(site.env(), RestoreToolConfig(), HostFacts{})) {
  CHECK(site.env().disk().MakeDir(kExtractedFolder).ok());
}

absl::Status ArchiveRestorer::Try(net::archive::SealedStore& store,
                                  const net::backup::ArchiveMoment& moment) {
  const net::backup::Tell tell = [](const std::string&) {};
  const auto backup = net::backup::ExtractArchive(
      tool_->states(), store, {.moment = moment, .folder = kExtractedFolder}, tell);
  if (!backup.ok()) return backup.status();
  target_.Ask({{"FLUSHALL"}, {"FUNCTION", "FLUSH"}, {"SELECT", "0"}});
  return net::backup::RestoreVerified(site_.env(), AccessToAddress(site_, target_.address()),
                                      *backup, tell, {});
}

void ArchiveRestorer::Restore(net::archive::SealedStore& store,
                              const net::backup::ArchiveMoment& moment) {
  const absl::Status status = Try(store, moment);
  site_.Judge(CheckId::kRepliesTrue, status.ok() ? ""
                                                 : fmt::format("archive: {} cannot be restored: {}",
                                                               moment.at, MessageOf(status)));
}

}  // namespace norn::scenarios::workloads
