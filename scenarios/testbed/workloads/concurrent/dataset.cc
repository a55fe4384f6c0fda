#include "scenarios/testbed/workloads/concurrent/dataset.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {
namespace {

constexpr int64_t kExpiresSoonMs = 300'000;

bool ReadDatabase(Site& site, const AskServer& ask, const std::string& database, Dataset* dataset) {
  const std::vector<Reply> names = ask({{"SELECT", database}, {"KEYS", "*"}, {"FT._LIST"}});
  if (names.empty() || names[1].IsError()) return false;
  for (const Reply& index : names[2].elements) {
    (*dataset)[fmt::format("index {} {}", database, index.text)];
  }
  Commands commands = {{"PING"}};
  for (const Reply& key : names[1].elements) {
    commands.push_back({"DEBUG", "DIGEST-VALUE", key.text});
    commands.push_back({"PEXPIRETIME", key.text});
  }
  const std::vector<Reply> replies = ask(commands);
  const int64_t soon_ms = site.env().clock().Wall().unix_ms() + kExpiresSoonMs;
  for (size_t at = 1; at + 1 < replies.size(); at += 2) {
    // A redirect tells that the key is left over from a move.
    const int64_t expiry_ms = ParseInt64(replies[at + 1].text).value_or(0);
    if (replies[at + 1].IsError() && ErrorCode(replies[at + 1].text) != "MOVED") return false;
    if (expiry_ms != -1 && expiry_ms < soon_ms) continue;
    (*dataset)[fmt::format("key {} {}", database, commands[at][2])] =
        fmt::format("{} expires {}", FlatText(replies[at]), expiry_ms);
  }
  return !replies.empty();
}

}  // namespace

bool ReadServer(Site& site, const AskServer& ask, Dataset* dataset) {
  const std::vector<Reply> replies = ask({{"INFO", "keyspace"}, {"FUNCTION", "LIST"}});
  if (replies.empty()) return false;
  for (const Reply& library : replies[1].elements) {
    (*dataset)["library " + library.elements.at(1).text];
  }
  for (const std::string& database : DatabasesInInfo(replies[0].text)) {
    if (!ReadDatabase(site, ask, database, dataset)) return false;
  }
  return true;
}

net::backup::Access AccessToAddress(Site& site, std::string address) {
  return {.address = std::move(address), .connect = [&site](std::string_view to, Instant deadline) {
            return site.env().network().Connect(to, deadline);
          }};
}

std::optional<Dataset> ReadClusterDataset(Site& site) {
  Dataset dataset;
  Caller caller(site, kOrderTimeout);
  for (const size_t node : site.PresentNodes()) {
    const NodeView* const view = site.host(node).view();
    if (site.is_cluster() ? view == nullptr || !view->self().owns_slots() : node > 0) continue;
    const auto ask = [&](const Commands& commands) { return caller.Ask(node, commands).replies; };
    if (!ReadServer(site, ask, &dataset)) return std::nullopt;
  }
  return dataset;
}

std::string WhatIsNotRestored(const Dataset& before, const Dataset& restored,
                              const Dataset& after) {
  const auto value = [](const Dataset& dataset, const std::string& name) {
    const auto found = dataset.find(name);
    return found == dataset.end() ? "nothing" : "[" + found->second + "]";
  };
  for (const Dataset* const names : {&before, &restored}) {
    for (const auto& [name, ignored] : *names) {
      const std::string expected = value(before, name);
      if (expected != value(after, name) || expected == value(restored, name)) continue;
      return fmt::format("backup: for the {} it restores {}, and the cluster has {}", name,
                         value(restored, name), expected);
    }
  }
  return "";
}

net::backup::Access AccessToNode(Site& site, size_t node, Duration patience) {
  net::backup::Access access =
      AccessToAddress(site, fmt::format("{}:{}", site.host(node).node()->ip(), kServerPort));
  access.patience = patience;
  if (site.settings().users) access.credentials = {"admin", "admin-password"};
  return access;
}

}  // namespace norn::scenarios::workloads
