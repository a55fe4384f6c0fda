#pragma once
// What a connection needs only while it has commands to run: buffers, vectors, a service. Lent from a pool of the
// executor, last used first, so that idle connections hold none and busy ones find theirs in the cache.

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "engine/base/byte_buffer.h"
#include "engine/exec/admit/command_service.h"
#include "net/wire/resp_parser.h"

namespace norn::net {

struct WorkArea {
  explicit WorkArea(std::unique_ptr<CommandService> own_service) : service(std::move(own_service)) {
    replies.set_limit(&reply_limit);
    replies.set_lent(&lent);
  }

  ByteBuffer input;
  LentBytes lent;  // to the replies
  ByteBuffer replies;
  ByteLimit reply_limit;  // what its client may have unsent, less what it has
  CommandBatch batch;
  size_t batch_bytes = 0;  // the length of the batch's commands in the input
  RespParser::Outcome parse_outcome = RespParser::Outcome::kNeedMore;
  uint64_t traffic_before =
      0;  // the bytes that the client had sent and received when it took the area
  bool read_was_full = false;  // the last read filled its buffer, so the socket may hold more
  std::vector<RawCommand> commands;
  const std::unique_ptr<CommandService> service;
};

class WorkAreaPool {
 public:
  // Is called once for each new area, on the pool's executor.
  using ServiceMaker = std::function<std::unique_ptr<CommandService>()>;

  // `kept_areas`: so many stay while no connection needs them.
  explicit WorkAreaPool(ServiceMaker make_service, size_t kept_areas = 64)
      : make_service_(std::move(make_service)), kept_areas_(kept_areas) {}

  std::unique_ptr<WorkArea> Take() {
    if (free_first_ != nullptr) return std::move(free_first_);
    if (free_.empty()) return Make();
    std::unique_ptr<WorkArea> area = std::move(free_.back());
    free_.pop_back();
    return area;
  }

  // Unless it `keeps_memory`, the pool shrinks to a few areas.
  void Give(std::unique_ptr<WorkArea> area, bool keeps_memory = true) {
    if (!keeps_memory && free_.size() > kFewAreas) free_.resize(kFewAreas);
    // The first area serves nearly all requests, and long ones would pay more for fresh memory than for their copy.
    const size_t kept_bytes = area.get() == first_ && keeps_memory ? kKeptBytesOfFirst : kKeptBytes;
    area->input.Release(kept_bytes);
    area->replies.Release(kept_bytes);
    area->batch.Clear();
    if (area->batch.words.capacity() > kKeptWords) area->batch.words.shrink_to_fit();
    area->commands.clear();
    if (area.get() == first_) {
      free_first_ = std::move(area);
    } else if (free_.size() < kept_areas_) {
      free_.push_back(std::move(area));
    }
  }

 private:
  static constexpr size_t kKeptBytes = 64 * 1024;
  static constexpr size_t kKeptBytesOfFirst = 512 * 1024;
  static constexpr size_t kKeptWords = 4096;
  static constexpr size_t kFewAreas = 1;  // besides the first

  [[gnu::noinline]] std::unique_ptr<WorkArea> Make() {
    auto area = std::make_unique<WorkArea>(make_service_());
    if (first_ == nullptr) first_ = area.get();
    return area;
  }

  const ServiceMaker make_service_;
  const size_t kept_areas_;
  std::unique_ptr<WorkArea> free_first_;  // null while a connection has the first area
  std::vector<std::unique_ptr<WorkArea>> free_;
  const WorkArea* first_ = nullptr;
};

}  // namespace norn::net
