#pragma once
// HOTKEYS: the keys that clients access most. Each executor samples its own commands, and a report adds up their last whole window.
//
// Windows are multiples of their length on the monotonic clock, so executors agree on them without a timer. A window keeps a bounded
// number of keys by the algorithm of Misra and Gries. A key's count is what was seen while it was kept, so it is never too high.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/prng.h"
#include "engine/base/time.h"
#include "engine/command/command.h"
#include "engine/config/fwd.h"
#include "engine/env/env.h"

namespace norn {

struct HotKey {
  std::string key;
  uint32_t db = 0;
  uint64_t per_second = 0;
};

struct HotKeyReport {
  std::vector<HotKey> keys;  // the hottest first
  uint64_t samples = 0;
  int64_t window_ms = 0;  // 0: no window has ended yet
};

// Adds up the rates of equal keys, and returns the `count` hottest in order.
std::vector<HotKey> HottestKeys(std::vector<HotKey> keys, size_t count);
// Writes the reply of HOTKEYS GET.
void ReplyHotKeys(std::span<const HotKey> keys, ReplyWriter& reply);

// One executor's. Never parks.
class HotKeySampler {
 public:
  // Longer names are cut.
  static constexpr size_t kKeyBytesMax = 1024;

  struct Settings {
    bool operator==(const Settings&) const = default;

    size_t top_k = 0;
    uint64_t percentage = 0;
    Duration window;
  };
  struct Count {
    uint64_t seen = 0;
    uint64_t weight = 0;  // `seen`, less what making room has taken from every key
  };
  struct Window {
    int64_t number = -1;  // its beginning divided by its length; -1: none
    uint64_t samples = 0;
    std::map<std::pair<uint32_t, std::string>, Count> counts = {};  // by database and key
  };

  // Makes `*sampler` null if the options turn it off, and a new one if they differ from its own.
  static void Configure(std::unique_ptr<HotKeySampler>* sampler, const config::Options& options,
                        uint64_t seed, env::Clock& clock);

  HotKeySampler(const Settings& settings, uint64_t seed, Instant now)
      : settings_(settings), random_(seed), since_(now) {}

  // Samples a command that has run. A script counts by the commands that it calls.
  void OnCommand(const CommandSpec& spec, std::span<const std::string_view> args, DbIndex db,
                 Instant now);
  void Reset(Instant now);

  // Returns the last window that ended before `now`; none if sampling began after its beginning.
  Window LastWindow(Instant now) const;
  // Requires windows of one `now`, from samplers with these settings.
  HotKeyReport Report(std::span<const Window> windows) const;

 private:
  int64_t NumberAt(Instant now) const { return now.ns / settings_.window.ns; }
  void Add(DbIndex db, std::string_view key);
  void MakeRoom();

  const Settings settings_;
  Prng random_;
  Instant since_;
  Window open_;
  Window closed_;
};

}  // namespace norn
