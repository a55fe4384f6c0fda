#pragma once
// The text of INFO: sections of name:value lines. Names and their order are Valkey's as far as norn has what they tell; a
// line that would be a guess is left out, and so is one about what norn does not have, unless dashboards expect it.

#include <concepts>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "engine/command/node_control.h"
#include "engine/command/replication_control.h"
#include "engine/config/options.h"

namespace norn {

// In the order in which INFO prints them.
enum class InfoSection : uint8_t {
  kServer,
  kClients,
  kMemory,
  kPersistence,
  kStats,
  kReplication,
  kCpu,
  kModules,
  kCommandStats,
  kErrorStats,
  kLatencyStats,
  kUsage,
  kCluster,
  kClusterInfo,
  kKeyspace,
  kTls,
  kHotKeys,
};
inline constexpr size_t kInfoSections = 17;

// A set of sections, one bit each.
using InfoSections = uint32_t;
constexpr InfoSections Bit(InfoSection section) { return 1u << static_cast<uint32_t>(section); }

// By the words of INFO in any case; none: the default ones. Unknown words add nothing.
InfoSections SectionsByName(std::span<const std::string_view> words);

// Everything that the text depends on.
struct InfoFacts {
  const config::Options& options;
  const NodeStats& stats;
  const HostFacts& host;
  WallTime now;
  Instant instant;
  Instant start_instant;
  WallTime start_wall;
  std::string_view run_id;
  std::string port;
  std::string_view config_file;
  std::string replication;   // the lines of that section
  std::string cluster = {};  // likewise, behind the first
  std::string archive = {};  // the last lines of the section Persistence
  Pause pause;
  size_t threads = 1;
  std::function<std::string()> cluster_state = {};  // makes the lines of CLUSTER INFO, and parks
};

std::string InfoText(const InfoFacts& facts, InfoSections sections);

// Gathers the other facts that `sections` need from all of `node`, for `use`. Parks.
void UseInfo(NodeControl& node, const NodeStats& stats, WallTime now, Instant instant,
             InfoSections sections, const std::function<void(const InfoFacts&)>& use);

// ---- the sections, each with its "# Title" line ----
std::string InfoServer(const InfoFacts& facts);
std::string InfoClients(const InfoFacts& facts);
std::string InfoMemory(const InfoFacts& facts);
std::string InfoPersistence(const InfoFacts& facts);
std::string InfoStats(const InfoFacts& facts);
std::string InfoReplication(const InfoFacts& facts);
std::string InfoCpu(const InfoFacts& facts);
std::string InfoModules(const InfoFacts& facts);
std::string InfoCommandStats(const InfoFacts& facts);
std::string InfoErrorStats(const InfoFacts& facts);
std::string InfoLatencyStats(const InfoFacts& facts);
std::string InfoUsage(const InfoFacts& facts);
std::string InfoCluster(const InfoFacts& facts);
std::string InfoClusterState(const InfoFacts& facts);  // empty outside a cluster
std::string InfoKeyspace(const InfoFacts& facts);
std::string InfoTls(const InfoFacts& facts);      // empty without TLS
std::string InfoHotKeys(const InfoFacts& facts);  // empty while hotkeys-top-k is 0

// 512 as "512B", 1536 as "1.50K", and so on to P.
std::string HumanBytes(uint64_t bytes);

// Appends "name:value\r\n".
class InfoLines {
 public:
  explicit InfoLines(std::string_view title);
  InfoLines& Add(std::string_view name, std::string_view value);
  template <std::integral Number>
  InfoLines& Add(std::string_view name, Number value) {
    if constexpr (std::is_signed_v<Number>) {
      return AddSigned(name, value);
    } else {
      return AddUnsigned(name, value);
    }
  }
  // With two decimals, and something behind.
  InfoLines& AddDecimal(std::string_view name, double value, std::string_view unit = {});
  // A raw number, and the same for humans as <name>_human.
  InfoLines& AddBytes(std::string_view name, uint64_t bytes);
  std::string Take() { return std::move(text_); }

 private:
  InfoLines& AddSigned(std::string_view name, int64_t value);
  InfoLines& AddUnsigned(std::string_view name, uint64_t value);

  std::string text_;
};

}  // namespace norn
