// A node under maxmemory is filled, emptied in one of many ways, and filled again in another shape.
//
// The drill knows how many bytes of values the node holds. Values are large, so that these are most of its memory: below half of
// maxmemory no write may be refused and no key evicted, and the node may never hold much more than maxmemory. A policy must spare
// the keys that it promises to spare, and an evicted key must not come back from the log.

#include <algorithm>
#include <set>

#include "engine/base/number.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"
#include "scenarios/testbed/workloads/server/key_groups.h"

namespace norn::scenarios::workloads {
namespace {

// Housekeeping has come round by then: it expires keys, and counts the memory of clients.
constexpr Duration kHousekeeping = Duration::Millis(500);

class MemoryDrill {
 public:
  explicit MemoryDrill(Site& site) : site_(site), links_(LinksToEveryThread(site, 0)) {
    const Reply limit = links_[0].Call("CONFIG GET maxmemory");
    limit_bytes_ = ParseInt64(limit.elements.back().text).value_or(0);
    if (limit_bytes_ == 0) site.Abort(CheckId::kOptionsHold, "the drill needs maxmemory");
    evicts_ = policy_ != "noeviction";
  }

  void Round() {
    if (site_.prng().OneIn(3)) LargeClientComesAndGoes();
    // Eviction takes whole keys, so it needs many.
    const auto write = evicts_
                           ? "SET k# $ EX 99999"
                           : site_.Pick({"SET k# $", "RPUSH k $", "HSET k% f# $", "XADD k% * f $"});
    value_bytes_ = site_.prng().Between(4'000, 20'000);
    while (held_bytes_ + value_bytes_ < limit_bytes_ / 2) Write(write);
    site_.Sleep(kHousekeeping);
    const int64_t missing = std::ssize(keys_) - CountKeys();
    site_.Judge(
        CheckId::kOptionsHold,
        missing == 0 ? "" : fmt::format("{} keys were evicted at half of maxmemory", missing));
    const std::vector<std::string> early(keys_.begin(), keys_.end());
    if (evicts_) Favour(early);
    site_.SetCause(0, "OOM", !evicts_);
    while (held_bytes_ < limit_bytes_ * 5 / 4 && Write(write)) {
    }
    site_.Sleep(kHousekeeping);
    if (evicts_) held_bytes_ = CountKeys() * value_bytes_;
    site_.Judge(CheckId::kOptionsHold, held_bytes_ <= limit_bytes_ * 11 / 10
                                           ? ""
                                           : fmt::format("{} bytes are held under maxmemory {}",
                                                         held_bytes_, limit_bytes_));
    if (evicts_) JudgeChoice(early);
    CompareReplicas(site_);
    site_.Sleep(kHousekeeping);  // which counts the buffers of those long replies no longer
    if (evicts_ && site_.Option("appendonly", "no") == "yes") JudgeRestart();
    Empty();
    site_.SetCause(0, "OOM", false);
  }

 private:
  Link& AnyLink() { return links_[site_.prng().Below(links_.size())]; }
  int64_t CountKeys() { return ParseInt64(AnyLink().Call("DBSIZE").text).value_or(0); }

  bool SparesLastingKeys() const { return policy_.starts_with("volatile"); }
  static bool IsFavoured(size_t i) { return i % 4 == 0; }
  static bool IsLasting(size_t i) { return i % 8 == 1; }

  // Makes some keys those that every policy prefers to keep: read lately and often, and with a later deadline. Others lose their deadline.
  void Favour(const std::vector<std::string>& keys) {
    site_.Sleep(Duration::Seconds(3));
    for (size_t i = 0; i < keys.size(); ++i) {
      if (IsLasting(i)) RemoveTtl(keys[i]);
      if (!IsFavoured(i)) continue;
      AnyLink().Pipeline({{"EXPIRE", keys[i], "999999"}, {"TOUCH", keys[i]}, {"STRLEN", keys[i]}});
    }
  }

  // PERSIST counts as a use, after which LFU would spare the key for that reason alone.
  void RemoveTtl(const std::string& key) {
    AnyLink().Call(Words{"PERSIST", key});
    if (policy_ != "volatile-lfu") return;
    const std::string payload = AnyLink().Call(Words{"DUMP", key}).text;
    AnyLink().Call(Words{"RESTORE", key, "0", payload, "REPLACE", "FREQ", "0"});
  }

  // Policies sample, so single favoured keys may go; their share must be clearly the smaller one.
  void JudgeChoice(const std::vector<std::string>& keys) {
    const std::set<std::string> held = HeldKeys();
    size_t favoured = 0;
    size_t others = 0;  // of five for every two favoured keys
    for (size_t i = 0; i < keys.size(); ++i) {
      if (held.contains(keys[i])) continue;
      if (!IsLasting(i)) {
        ++(IsFavoured(i) ? favoured : others);
      } else if (SparesLastingKeys()) {
        site_.Judge(CheckId::kOptionsHold,
                    fmt::format("{} evicts {}, which has no deadline", policy_, keys[i]));
      }
    }
    // Once four fifths of the others are gone, most samples have none of them.
    const bool has_no_choice = others * 2 >= keys.size();
    const bool fits =
        policy_.ends_with("random") || has_no_choice || favoured < 5 || favoured * 4 <= others;
    site_.Judge(
        CheckId::kOptionsHold,
        fits ? ""
             : fmt::format("of {} keys, {} evicts {} that it should prefer to keep, and {} others",
                           keys.size(), policy_, favoured, others));
  }

  // The node may evict further keys after its start.
  void JudgeRestart() {
    const std::set<std::string> before = HeldKeys();
    site_.Kill(0);
    site_.Start(0);
    const std::set<std::string> after = HeldKeys();
    site_.Judge(CheckId::kCopiesEqual, std::ranges::includes(before, after)
                                           ? ""
                                           : "evicted keys are back after a restart");
    AwaitReplica(site_, 0, 1);
  }

  std::set<std::string> HeldKeys() {
    std::set<std::string> keys;
    for (Reply& key : AnyLink().Call("KEYS *").elements) keys.insert(std::move(key.text));
    return keys;
  }

  // Returns random letters: a node keeps some values compressed, and would hold fewer bytes than were written.
  std::string NextValue() {
    std::string value(static_cast<size_t>(value_bytes_), 'v');
    for (char& c : value) c = static_cast<char>('0' + site_.prng().Below(64));
    return value;
  }

  // Returns whether the write was accepted. In `pattern`, # is a new number, % one of three, and $ the value.
  bool Write(std::string_view pattern) {
    Words command = SplitArgs(pattern);
    ++writes_;
    for (std::string& arg : command) {
      if (arg == "$") arg = NextValue();
      if (arg.ends_with('#')) arg = fmt::format("{}{}", arg[0], writes_);
      if (arg.ends_with('%')) arg = fmt::format("{}{}", arg[0], writes_ % 3);
    }
    if (AnyLink().Call(command).IsError()) return false;
    keys_.insert(command[1]);
    held_bytes_ += value_bytes_;
    return true;
  }

  void Empty() {
    const std::string_view how = site_.Pick({"DEL #", "UNLINK #", "PEXPIRE # 1", "PEXPIREAT # 1",
                                             "FLUSHALL SYNC", "FLUSHALL ASYNC", "FLUSHDB"});
    Words command = SplitArgs(how);
    if (how.starts_with("FLUSH")) {
      AnyLink().Call(command);
    } else {
      for (const std::string& key : keys_) {
        command[1] = key;
        AnyLink().Call(command);
      }
    }
    if (how == "PEXPIRE # 1") site_.Sleep(kHousekeeping);
    keys_.clear();
    held_bytes_ = 0;
  }

  // Sends most of a request that is nearly as large as maxmemory, and leaves.
  void LargeClientComesAndGoes() {
    const int64_t bytes = limit_bytes_ * 3 / 4;
    Link client(site_, 0);
    client.SendBytes(fmt::format("*2\r\n$4\r\nECHO\r\n${}\r\n", bytes + 1));
    client.SendBytes(std::string(static_cast<size_t>(bytes), 'v'));
    site_.Sleep(kHousekeeping);
    client.Close();
    site_.Sleep(kHousekeeping);
  }

  Site& site_;
  std::vector<Link> links_;
  const std::string policy_ = site_.Option("maxmemory-policy", "noeviction");
  int64_t limit_bytes_ = 0;
  bool evicts_ = false;
  int64_t value_bytes_ = 0;
  int64_t held_bytes_ = 0;
  uint64_t writes_ = 0;
  std::set<std::string> keys_;
};

}  // namespace

void Memory(Site& site) {
  AwaitReplica(site, 0, 1);
  if (!site.Option("key-groups", "").empty()) return MemoryInGroups(site);
  MemoryDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

}  // namespace norn::scenarios::workloads
