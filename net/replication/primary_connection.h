#pragma once
// One connection of a replica to its primary. Executor 0: one fiber reads, and any may send.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "engine/env/env.h"
#include "engine/replication/offset.h"
#include "net/peer/login.h"
#include "net/replication/link_reader.h"
#include "net/wire/output.h"

namespace norn::net {

class PrimaryConnection {
 public:
  // Adds what it reads to `received_bytes`.
  PrimaryConnection(env::Env& env, std::unique_ptr<env::Stream> stream, uint64_t& received_bytes)
      : stream_(std::move(stream)),
        reader_(env.clock(), *stream_, received_bytes),
        output_(env.executor(), *stream_) {}

  LinkReader& reader() { return reader_; }
  // Returns false if the connection is lost.
  bool Send(std::string_view bytes);
  // See net/peer/login.h. Parks.
  absl::Status LogIn(const Login& login);
  // In a dual channel sync: requests the stream after the snapshot that the primary sends to `copy_client`. Returns false if that
  // fails. Parks.
  bool AskForStream(std::string_view copy_client, const std::string& id, StreamOffset offset);

  // Makes reads and writes fail, also those that wait. Never parks.
  void Interrupt() { stream_->Close(); }
  // Must precede the destructor. Parks until no write is under way.
  void Close();

 private:
  std::unique_ptr<env::Stream> stream_;
  LinkReader reader_;
  Output output_;
};

}  // namespace norn::net
