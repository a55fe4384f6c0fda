// SCAN, HSCAN, SSCAN and ZSCAN walk a table that grows and shrinks by thousands of elements between their steps. A whole walk returns every
// element that was there all the time, and none that never was.

#include <set>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

struct ScannedType {
  std::string_view scan;
  std::string_view add;
  std::string_view before, after;  // what `add` has around each element
  std::string_view remove;
  size_t stride;  // of the elements in a reply
};
constexpr ScannedType kScannedTypes[] = {
    {"SCAN", "MSET", "", "1", "DEL", 1},
    {"HSCAN scanned", "HSET scanned", "", "1", "HDEL scanned", 2},
    {"SSCAN scanned", "SADD scanned", "", "", "SREM scanned", 1},
    {"ZSCAN scanned", "ZADD scanned", "1", "", "ZREM scanned", 2},
};

// Elements are named "stays<N>" and "comes<N>".
class ScanWalk {
 public:
  explicit ScanWalk(Site& site)
      : site_(site),
        link_(site, 0),
        type_(kScannedTypes[site.prng().Below(std::size(kScannedTypes))]) {}

  void Play() {
    constexpr int kChanges = 4;
    link_.Call("FLUSHALL");
    const auto staying = site_.Pick<int64_t>({20, 300, 1500});
    Add("stays", 0, staying);
    Resize();
    int changes = 0;
    do {
      Step();
      if (site_.prng().OneIn(4) && changes++ < kChanges) Resize();
    } while (cursor_ != "0");
    const auto returned = static_cast<int64_t>(stayed_.size());
    site_.Judge(CheckId::kRepliesTrue,
                returned == staying ? ""
                                    : fmt::format("{} returned {} of {} elements that never left",
                                                  type_.scan, returned, staying));
  }

 private:
  void Add(std::string_view name, int64_t from, int64_t to) {
    Words command = SplitArgs(type_.add);
    for (int64_t i = from; i < to; ++i) {
      if (!type_.before.empty()) command.emplace_back(type_.before);
      command.push_back(fmt::format("{}{}", name, i));
      if (!type_.after.empty()) command.emplace_back(type_.after);
    }
    link_.Call(command);
  }

  void Resize() {
    const auto wanted = site_.Pick<int64_t>({0, 0, 500, 4000});
    if (wanted > passing_) Add("comes", passing_, wanted);
    Words command = SplitArgs(type_.remove);
    for (int64_t i = wanted; i < passing_; ++i) command.push_back(fmt::format("comes{}", i));
    if (wanted < passing_) link_.Call(command);
    passing_ = wanted;
    site_.Sleep(Duration::Millis(site_.Pick({0, 200})));  // housekeeping may shrink the table
  }

  void Step() {
    const bool filters = site_.prng().OneIn(2);
    const Reply reply =
        link_.Call(Args("{} {} COUNT {}{}", type_.scan, cursor_, site_.Pick({1, 10, 100, 400}),
                        filters ? " MATCH st?[x-z]s*" : ""));
    cursor_ = reply.elements.at(0).text;
    const std::vector<Reply>& found = reply.elements.at(1).elements;
    for (size_t i = 0; i < found.size(); i += type_.stride) {
      const std::string& name = found[i].text;
      if (name.starts_with("stays")) {
        stayed_.insert(name);
      } else if (filters || !name.starts_with("comes") || std::stoll(name.substr(5)) >= passing_) {
        site_.Judge(CheckId::kRepliesTrue, fmt::format("{} returned {}", type_.scan, name));
      }
    }
  }

  Site& site_;
  Link link_;
  const ScannedType& type_;
  int64_t passing_ = 0;  // elements that come and go
  std::string cursor_ = "0";
  std::set<std::string> stayed_;
};

}  // namespace

void Scans(Site& site) {
  for (int64_t round = 0; round < site.settings().rounds; ++round) ScanWalk(site).Play();
}

}  // namespace norn::scenarios::workloads
