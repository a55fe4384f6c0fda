#include "net/backup/archiver/store_worker.h"

#include <memory>
#include <utility>

#include "engine/config/path.h"
#include "engine/fiber/spawn.h"
#include "net/backup/archive/sealed_store.h"
#include "net/backup/store/location.h"

namespace norn::net::archive {

void StoreWorker::Start(const config::Options& options, Duration patience) {
  // CONFIG SET dir must not move these.
  const auto fixed = std::make_shared<config::Options>(options);
  for (std::string* path : {&fixed->archive_url, &fixed->archive_key_file, &fixed->s3_ca_cert_file,
                            &fixed->s3_credentials_file, &fixed->s3_web_identity_file,
                            &fixed->s3_container_token_file}) {
    if (!path->empty() && !store::IsS3Url(*path)) *path = config::PathFrom(options.dir, *path);
  }
  fixed->s3_connections = (fixed->s3_connections + 1) / 2;
  PostCall(env_.executor(), home(), [this, fixed, patience] {
    SpawnFiber(env_.executor(), [this, fixed, patience] { Serve(*fixed, patience); });
  });
}

void StoreWorker::Serve(const config::Options& options, Duration patience) {
  const auto archive = SealedStore::Open(env_, options.archive_url, options, patience);
  for (;;) {
    while (job_ == nullptr) work_.Wait(Instant::Never());
    absl::Status result = (*std::exchange(job_, nullptr))(*archive);
    archive->CloseSpareConnections();
    PostCall(env_.executor(), 0, [this, result = std::move(result)] {
      result_ = result;
      changed_.WakeAll();
    });
  }
}

absl::Status StoreWorker::Run(Job job) {
  while (busy_) changed_.Wait(Instant::Never());
  busy_ = true;
  PostCall(env_.executor(), home(), [this, &job] {
    job_ = &job;
    work_.WakeAll();
  });
  while (!result_) changed_.Wait(Instant::Never());
  absl::Status result = *std::move(result_);
  result_.reset();
  busy_ = false;
  changed_.WakeAll();
  return result;
}

}  // namespace norn::net::archive
