// A node under maxmemory is filled, emptied in one of many ways, and filled again in another shape.
//
// The drill knows how many bytes of values the node holds. Values are large, so that these are most of its memory: below half of
// maxmemory no write may be refused and no key evicted, and the node may never hold much more than maxmemory.

#include <set>

#include "engine/base/number.h"
#include "scenarios/drills/copies.h"
#include "scenarios/drills/drills.h"

namespace norn::scenarios::drills {
namespace {

// Housekeeping has come round by then: it expires keys, and counts the memory of clients.
constexpr Duration kHousekeeping = Duration::Millis(500);

class MemoryDrill {
 public:
  explicit MemoryDrill(Site& site) : site_(site), links_(LinksToEveryThread(site, 0)) {
    const Reply limit = links_[0].Call("CONFIG GET maxmemory");
    limit_bytes_ = ParseInt64(limit.elements.back().text).value_or(0);
    if (limit_bytes_ == 0) site.Abort(CheckId::kOptionsHold, "the drill needs maxmemory");
    evicts_ = site.Option("maxmemory-policy", "noeviction") != "noeviction";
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
    site_.SetCause(0, "OOM", !evicts_);
    while (held_bytes_ < limit_bytes_ * 5 / 4 && Write(write)) {
    }
    site_.Sleep(kHousekeeping);
    if (evicts_) held_bytes_ = CountKeys() * value_bytes_;
    site_.Judge(CheckId::kOptionsHold, held_bytes_ <= limit_bytes_ * 11 / 10
                                           ? ""
                                           : fmt::format("{} bytes are held under maxmemory {}",
                                                         held_bytes_, limit_bytes_));
    CompareReplicas(site_);
    Empty();
    site_.SetCause(0, "OOM", false);
  }

 private:
  Link& AnyLink() { return links_[site_.prng().Below(links_.size())]; }
  int64_t CountKeys() { return ParseInt64(AnyLink().Call("DBSIZE").text).value_or(0); }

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
  MemoryDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

}  // namespace norn::scenarios::drills
