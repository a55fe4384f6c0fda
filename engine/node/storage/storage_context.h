#pragma once
// What all parts of the storage read: the environment and options of executor 0, and the paths that follow from them.

#include <cstdint>
#include <string>

#include "engine/config/path.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/persist/aof/aof_directory.h"
#include "engine/persist/rdb_encoder.h"

namespace norn {

class StorageContext {
 public:
  // `states`: of every executor of the node, which outlive this.
  explicit StorageContext(ExecutorState* const* states)
      : states_(states), start_dir_(options().dir) {}

  ExecutorState* const* states() const { return states_; }
  ExecutorState& state() const { return *states_[0]; }
  const config::Options& options() const { return state().options(); }
  env::Env& env() const { return state().env; }
  env::Disk& disk() const { return env().disk(); }
  env::Logger& logger() const { return state().log; }
  Instant Now() const { return env().clock().Now(); }
  int64_t UnixSeconds() const { return env().clock().Wall().unix_s(); }
  // One pause of a loop that polls for a condition.
  void ParkBriefly() const { env().executor().Park(Now() + Duration::Millis(1)); }

  // The option `dir` when the process entered it.
  const std::string& start_dir() const { return start_dir_; }
  // Files are opened from where the process started. It stays there when CONFIG SET dir points elsewhere: what else is open or
  // named relative to it (the log's files, nodes.conf) must not move under those who write it.
  std::string InDir(const std::string& name, const config::Options& o) const {
    return o.dir == start_dir_ ? name : config::PathFrom(o.dir, name);
  }
  std::string InDir(const std::string& name) const { return InDir(name, options()); }
  persist::AofNames LogNames(const config::Options& o) const {
    return {.work_dir = InDir(".", o), .dir_name = o.appenddirname, .prefix = o.appendfilename};
  }
  persist::AofNames LogNames() const { return LogNames(options()); }

  persist::RdbEncodeOptions EncodeOptions() const {
    return persist::RdbEncodeOptionsOf(options(), env().clock().Wall().unix_ms());
  }

 private:
  ExecutorState* const* states_;
  const std::string start_dir_;
};

}  // namespace norn
