#include "scenarios/checks/commit_judge.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

namespace norn::scenarios {
namespace {

// A reply that shows how long a list is, or how far a counter is.
struct Showing {
  NodeNumber node = 0;
  int64_t invoke_ns = 0;
  int64_t complete_ns = 0;
  int64_t length = 0;
  bool adds = false;  // the reply of the write that made it so long
  bool of_replica = false;
};

std::string ShowingText(const Showing& showing) {
  return fmt::format("{} at {} {} from {:.6f} to {:.6f} s", showing.adds ? "a write" : "a read",
                     showing.of_replica ? "replica" : "node", showing.node,
                     static_cast<double>(showing.invoke_ns) / 1e9,
                     static_cast<double>(showing.complete_ns) / 1e9);
}

class CommittedKey {
 public:
  void Add(const Showing& showing) { showings_.push_back(showing); }

  // Notes that the reply added last has write `id` at `place`.
  void Place(size_t place, WriteId id) {
    if (places_.size() <= place) places_.resize(place + 1);
    Taken& taken = places_[place];
    if (taken.id == 0) taken = {id, showings_.size() - 1};
    if (taken.id == id || !conflict_.empty()) return;
    conflict_ =
        fmt::format("place {} has write {} for {}, and write {} for {}", place, taken.id,
                    ShowingText(showings_[taken.showing]), id, ShowingText(showings_.back()));
  }

  // Returns what is wrong; empty: nothing.
  std::string Fault() const {
    if (!conflict_.empty()) return conflict_;
    std::vector<Showing> by_end = showings_;
    std::vector<Showing> by_begin = showings_;
    std::stable_sort(by_end.begin(), by_end.end(), [](const Showing& a, const Showing& b) {
      return a.complete_ns < b.complete_ns;
    });
    std::stable_sort(by_begin.begin(), by_begin.end(),
                     [](const Showing& a, const Showing& b) { return a.invoke_ns < b.invoke_ns; });
    Showing longest;
    size_t next = 0;
    for (const Showing& showing : by_begin) {
      for (; next < by_end.size() && by_end[next].complete_ns < showing.invoke_ns; ++next) {
        if (by_end[next].length > longest.length) longest = by_end[next];
      }
      if (showing.of_replica || showing.length >= longest.length + (showing.adds ? 1 : 0)) continue;
      return fmt::format("{} showed {} writes, and later {} showed {}", ShowingText(longest),
                         longest.length, ShowingText(showing), showing.length);
    }
    return "";
  }

  size_t replies() const { return showings_.size(); }

 private:
  struct Taken {
    WriteId id = 0;
    size_t showing = 0;
  };

  std::vector<Showing> showings_;
  std::vector<Taken> places_;
  std::string conflict_;
};

}  // namespace

void JudgeCommits(const ClusterHistory& history, CheckTally& tally) {
  std::vector<CommittedKey> keys(history.keys.size());
  for (WriteId id = 1; id <= history.writes.size(); ++id) {
    const ListWrite& write = history.Write(id);
    if (write.outcome != Outcome::kAcked || write.length == 0) continue;
    keys[write.key].Add(
        {write.node, write.invoke_ns, write.complete_ns, write.length, true, false});
    keys[write.key].Place(write.length - 1, id);
  }
  for (const ListRead& read : history.reads) {
    CommittedKey& key = keys[read.key];
    key.Add({read.node, read.invoke_ns, read.complete_ns, std::ssize(read.list), false,
             read.of_replica});
    for (size_t place = 0; place < read.list.size(); ++place) key.Place(place, read.list[place]);
  }
  for (const Count& count : history.counts) {
    keys[count.key].Add({count.node, count.invoke_ns, count.complete_ns, count.value, true, false});
  }
  for (KeyNumber number = 0; number < keys.size(); ++number) {
    tally.examined += keys[number].replies();
    const std::string fault = keys[number].Fault();
    if (fault.empty()) continue;
    tally.Fail(fmt::format("key {} (slot {}), with synchronous replication: {}",
                           history.keys[number].name, history.keys[number].slot.value, fault));
  }
}

}  // namespace norn::scenarios
