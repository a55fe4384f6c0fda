#pragma once
// Whose data this node has, and of which reign: what a replica's candidacy is worth (history.h), and what a restart would find.
//
// Pure.

#include <algorithm>
#include <cstdint>
#include <optional>

namespace norn::cluster {

class DataLineage {
 public:
  struct Past {
    uint64_t reign = 0;    // History::reign of a replica's data
    bool of_shard = true;  // not another shard's, which this node left
    bool operator==(const Past&) const = default;
  };

  // Of the data here, and of what a restart would load: nodes.conf has the second.
  const Past& now() const { return now_; }
  const Past& kept() const { return kept_; }

  // By the file that this life started from.
  void Load(const Past& past) {
    now_ = kept_ = past;
    began_uncopied_ = !past.of_shard;
  }
  // The data that was loaded says whose it is.
  void OnReignLoaded(uint64_t reign) { now_.reign = std::min(now_.reign, reign); }
  // Who came back to a shard has old data of it, and the reign is of what it copied in between.
  void OnShardLoaded(bool same) { now_.of_shard = !began_uncopied_ && same; }

  void OnLeads(uint64_t reign) { now_ = {.reign = reign, .of_shard = true}; }
  // In step with a primary. `reign`: what it told of its data, where it did. The stream is the primary's now, and so is its past;
  // not what it may begin while the link is down.
  void OnSynced(std::optional<uint64_t> reign, bool link_up) {
    const bool shares = reign.has_value() && (link_up || !shares_);
    now_ = {.reign = shares ? *reign : now_.reign, .of_shard = true};
    shares_ |= reign.has_value();
  }
  // Another primary is followed.
  void OnFollow(bool same_shard) {
    now_.of_shard &= same_shard;
    kept_.of_shard &= now_.of_shard;
    shares_ = false;
  }
  // A restart would find what is here. False: it would have anyway.
  bool Keep() {
    if (kept_ == now_) return false;
    kept_ = now_;
    return true;
  }
  void ForgetReigns() { now_.reign = kept_.reign = 0; }

 private:
  friend struct StateFields;
  Past now_;
  Past kept_;
  bool shares_ = false;  // it is that of the primary that is followed
  bool began_uncopied_ = false;
};

}  // namespace norn::cluster
