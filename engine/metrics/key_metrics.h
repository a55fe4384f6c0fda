#pragma once
// The metrics of key groups and key prefixes.

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "engine/command/key_reports.h"
#include "engine/metrics/exposition.h"

namespace norn {

struct KeyFigures {
  std::string node;  // the name of a local cluster's node, for the label `node`; empty: this node
  std::vector<GroupReport> groups;
  std::shared_ptr<const PrefixReport> prefixes;  // null: no prefix is exported
};

// Writes only the families that have a sample, and of the prefixes only those of NameablePrefixes.
void AddKeyMetrics(std::span<const KeyFigures> nodes, Exposition& out);

}  // namespace norn
