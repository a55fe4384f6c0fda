#include "scenarios/testbed/workloads/models/copies.h"

#include <algorithm>
#include <utility>

#include "engine/base/number.h"

namespace norn::scenarios::workloads {
namespace {

// Drawn commands use no others.
constexpr int kDatabasesRead = 2;
// A replica that has failed often waits up to 30 s before it tries again.
constexpr Duration kSyncWithin = Duration::Seconds(40);
// The primary's housekeeping has removed what has expired by then, and told its replicas.
constexpr Duration kEqualWithin = Duration::Seconds(1);

void AppendText(const Reply& reply, bool of_stream, std::string* text) {
  *text += reply.text;
  *text += ' ';
  for (size_t i = 0; i < reply.elements.size(); ++i) {
    if (of_stream && IsLocalStreamDetail(reply.elements[i].text)) {
      ++i;
    } else {
      AppendText(reply.elements[i], of_stream, text);
    }
  }
}

Words ReadCommand(const std::string& type, const std::string& key) {
  if (type == "string") return {"GET", key};
  if (type == "list") return {"LRANGE", key, "0", "-1"};
  if (type == "set") return {"SMEMBERS", key};
  if (type == "hash") return {"HGETALL", key};
  if (type == "zset") return {"ZRANGE", key, "0", "-1", "WITHSCORES"};
  if (type == "stream") return {"XINFO", "STREAM", key, "FULL", "COUNT", "0"};
  if (type == "ReJSON-RL") return {"JSON.GET", key};
  return {"DEBUG", "DIGEST-VALUE", key};
}

// Returns one element for each field: its name, value and deadline.
Reply WithFieldDeadlines(Link& link, const std::string& key, const Reply& pairs) {
  const size_t fields = pairs.elements.size() / 2;
  if (fields == 0) return pairs;
  Words ask = {"HPEXPIRETIME", key, "FIELDS", std::to_string(fields)};
  for (size_t i = 0; i < fields; ++i) ask.push_back(pairs.elements[2 * i].text);
  Reply rows = link.Call(ask);
  for (size_t i = 0; i < rows.elements.size(); ++i) {
    std::string& row = rows.elements[i].text;
    row = fmt::format("{}={}@{}", pairs.elements[2 * i].text, pairs.elements[2 * i + 1].text, row);
  }
  return rows;
}

Contents ReadNode(Site& site, size_t node) {
  Link link(site, node, Link::Errors::kOfDataPass);
  if (site.is_cluster()) link.Call("READONLY");
  Contents all;
  for (int db = 0; db < (site.is_cluster() ? 1 : kDatabasesRead); ++db) {
    link.Call(Args("SELECT {}", db));
    std::vector<std::string> keys;
    for (Reply& key : link.Call("KEYS *").elements) keys.push_back(std::move(key.text));
    std::ranges::sort(keys);
    for (auto& read : ReadKeys(link, keys)) {
      all[fmt::format("{} of database {}", read.first, db)] = std::move(read.second);
    }
  }
  return all;
}

}  // namespace

bool IsLocalStreamDetail(const std::string& name) {
  return name == "seen-time" || name == "active-time" || name.starts_with("radix-tree-") ||
         name.ends_with("-tracked");
}

Contents ReadKeys(Link& link, const std::vector<std::string>& keys) {
  // So many commands fit into any window of the network, while their replies are not read yet.
  constexpr size_t kKeysAtOnce = 100;
  Contents contents;
  for (size_t begin = 0; begin < keys.size(); begin += kKeysAtOnce) {
    const size_t count = std::min(kKeysAtOnce, keys.size() - begin);
    Commands commands;
    for (size_t i = 0; i < count; ++i) commands.push_back({"TYPE", keys[begin + i]});
    const std::vector<Reply> types = link.Pipeline(commands);
    commands.clear();
    for (size_t i = 0; i < count; ++i) {
      commands.push_back({"PEXPIRETIME", keys[begin + i]});
      commands.push_back(ReadCommand(types[i].text, keys[begin + i]));
    }
    std::vector<Reply> replies = link.Pipeline(commands);
    for (size_t i = 0; i < count; ++i) {
      const std::string& type = types[i].text;
      if (type == "none") continue;
      Reply& value = replies[2 * i + 1];
      if (type == "hash") value = WithFieldDeadlines(link, keys[begin + i], value);
      if (type == "hash" || type == "set") std::ranges::sort(value.elements, {}, &Reply::text);
      std::string text = fmt::format("{} until {}:", type, replies[2 * i].text);
      AppendText(value, type == "stream", &text);
      contents[keys[begin + i]] = std::move(text);
    }
  }
  return contents;
}

std::string Difference(const Contents& original, const Contents& copy) {
  constexpr size_t kContext = 60;
  for (const auto& entry : original) {
    const auto other = copy.find(entry.first);
    if (other == copy.end()) return fmt::format("the key {} is missing", entry.first);
    const std::string& text = entry.second;
    if (text == other->second) continue;
    const auto at =
        static_cast<size_t>(std::ranges::mismatch(text, other->second).in1 - text.begin());
    const size_t from = at - std::min(at, kContext);
    return fmt::format("the key {} reads {:?} instead of {:?}, from byte {} on", entry.first,
                       other->second.substr(from, 2 * kContext), text.substr(from, 2 * kContext),
                       from);
  }
  for (const auto& entry : copy) {
    if (!original.contains(entry.first)) return fmt::format("the key {} is extra", entry.first);
  }
  return "";
}

void AwaitReplica(Site& site, size_t primary, size_t replica) {
  Link above(site, primary);
  Link below(site, replica);
  site.Await(CheckId::kCopiesEqual, kSyncWithin, [&] {
    const auto offset = [](Link& link) {
      return ParseInt64(link.Info("replication", "master_repl_offset")).value_or(-1);
    };
    const int64_t written = offset(above);
    const std::string history = above.Info("replication", "master_replid");
    const bool has_all = below.Info("replication", "master_link_status") == "up" &&
                         offset(below) >= written &&
                         below.Info("replication", "master_replid") == history;
    if (has_all) return std::string();
    return fmt::format("node{} has not caught up: {}", replica, site.host(replica).LastWords());
  });
}

void AwaitFiles(Link& link, Site& site) {
  site.Await(CheckId::kConnection, kSyncWithin, [&] {
    const std::string info = link.Call("INFO persistence").text;
    const bool busy = info.find("_in_progress:1") != std::string::npos ||
                      info.find("aof_rewrite_scheduled:1") != std::string::npos;
    return busy ? fmt::format("node{} does not finish writing its files", link.node()) : "";
  });
}

void CompareReplica(Site& site, size_t primary, size_t replica) {
  AwaitReplica(site, primary, replica);
  site.Await(CheckId::kCopiesEqual, kEqualWithin, [&] {
    const Contents original = ReadNode(site, primary);
    const std::string difference = Difference(original, ReadNode(site, replica));
    return difference.empty() ? "" : fmt::format("on the replica node{} {}", replica, difference);
  });
}

void CompareReplicas(Site& site) {
  for (size_t replica = 1; replica < site.nodes(); ++replica) CompareReplica(site, 0, replica);
}

void CompareAfterRestart(Site& site) {
  const Contents before = ReadNode(site, 0);
  if (site.Option("appendonly", "no") == "no") {
    Link link(site, 0);
    AwaitFiles(link, site);
    link.Call("SAVE");
  }
  site.Kill(0);
  site.Sleep(Duration::Millis(20));
  site.Start(0);
  const std::string difference = Difference(before, ReadNode(site, 0));
  site.Judge(CheckId::kCopiesEqual, difference.empty() ? "" : "after a restart " + difference);
}

}  // namespace norn::scenarios::workloads
