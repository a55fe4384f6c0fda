#pragma once
// Collects what an investigation needs into one directory, without secrets, values, or key prefixes other than those of key-groups:
//
//   status.txt, status.json, status.html
//   nodes.conf, norn.conf    the layout, and the settings of a primary
//   nodes/ADDRESS/           flight/*.rec, norn.log, norn.conf and info.txt of each node that answers

#include <absl/status/status.h>
#include <functional>
#include <string>
#include <string_view>
#include "engine/env/env.h"

namespace norn::net::status {

inline constexpr std::string_view kBundleStatusFile = "status.json";
inline constexpr std::string_view kBundleLayoutFile = "nodes.conf";
inline constexpr std::string_view kBundleSettingsFile = "norn.conf";
inline constexpr std::string_view kBundleLogFile = "norn.log";
inline constexpr std::string_view kBundleNodesDirectory = "nodes";

// Remarks in a node's log. The first follows the lines of its earlier processes, and the second replaces the middle of a long log.
inline constexpr std::string_view kEarlierLinesRemark =
    "  The lines above are of earlier processes.";
inline constexpr std::string_view kMissingLinesRemark = "  Lines are left out here.";

struct ClusterStatus;
struct Target;

// `directory` must be new or empty. `tell` gets a line for each node. If a node refuses or fails, the others are still collected, and the
// first error is returned. Parks.
absl::Status WriteBundle(env::Env& env, const Target& target, const ClusterStatus& status,
                         const std::string& directory,
                         const std::function<void(const std::string&)>& tell);

}  // namespace norn::net::status
