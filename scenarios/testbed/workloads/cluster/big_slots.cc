// A slot with thousands of keys or with megabytes moves back and forth (CLUSTER MIGRATESLOTS) while clients write to it. Such a slot is
// copied in portions, between which its keys change, also from one database to another. The target's last answer may be lost.
// Each client has keys of its own, so it knows what each must hold.
// In half of the runs the copy is slow: the values cannot be compressed, the link is narrow, and each client also has a large list.

#include <algorithm>
#include <map>
#include <span>

#include "engine/base/key_slot.h"
#include "engine/cluster/view/topology.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/run/site_faults.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kSlotWriters = 3;
// Such a list is above the size from which a value moves in pieces.
constexpr size_t kListElements = 36;
constexpr size_t kListElementBytes = 8000;
constexpr uint64_t kSlowBytesPerSecond = 100'000'000;
constexpr Duration kLongSilence = Duration::Seconds(6);  // a source waits 5 s for its target

class BigSlotDrill {
 public:
  explicit BigSlotDrill(Site& site)
      : site_(site),
        tag_(site.TagOf(0)),
        keys_each_(site.Pick<size_t>({15, 400, 800})),
        is_slow_(site.prng().OneIn(2)) {
    const size_t bytes = is_slow_ ? 2'500'000 : site.Pick<size_t>({100'000, 1'500'000, 2'500'000});
    const std::string padding = Padding(bytes / kSlotWriters / keys_each_);
    Link link(site, 0);
    for (size_t writer = 0; writer < kSlotWriters; ++writer) {
      Words command = {"MSET"};
      for (size_t i = 0; i < keys_each_; ++i) {
        const std::string key = KeyName(writer, i);
        model_[key] = NextText() + padding;
        command.insert(command.end(), {key, model_[key]});
      }
      link.Call(command);
      Commands moves;
      for (size_t i = 0; i < keys_each_; i += 2) moves.push_back({"MOVE", KeyName(writer, i), "1"});
      link.Pipeline(moves);
      for (const Words& move : moves) Apply(move);
    }
    if (!is_slow_) return;
    const std::string element = Padding(kListElementBytes);
    for (size_t writer = 0; writer < kSlotWriters; ++writer) {
      Words push = {"RPUSH", ListName(writer)};
      push.resize(push.size() + kListElements, element);
      link.Call(push);
      Apply(push);
    }
  }

  // Cancels a move once the target has a part of the slot, and then deletes keys: a target that kept its part of the copy would bring them back later.
  void MoveAndCancel() {
    Link source(site_, owner_, Link::Errors::kOfDataPass);
    AwaitReplicas();
    // Each answer of the target takes 20 ms, or the move would end before it can be cancelled.
    const sim::LinkOptions usual = site_.ChangeLink(
        1 - owner_, owner_, [](sim::LinkOptions& link) { link.latency = Duration::Millis(20); });
    source.Call(Order());
    site_.Sleep(Duration::Millis(site_.prng().Between(40, 100)));
    source.Call("CLUSTER CANCELSLOTMIGRATIONS");
    site_.ChangeLink(1 - owner_, owner_, [&usual](sim::LinkOptions& link) { link = usual; });
    site_.Sleep(Duration::Seconds(2));
    if (source.Call(Words{"EXISTS", tag_}).IsError()) owner_ = 1 - owner_;  // too late
    const std::string kept = Link(site_, 1 - owner_).Call("DBSIZE").text;
    site_.Judge(CheckId::kCopiesEqual,
                kept == "0" ? "" : kept + " keys stay behind after a cancelled move");
    Link owner(site_, owner_);
    for (int i = 0; i < 20; ++i) {
      const Words removal = {"DEL", KeyName(0, site_.prng().Below(keys_each_))};
      owner.Call(removal);
      Apply(removal);
    }
  }

  // The source is replaced by its replica while it waits for the target's last answer, and leads again afterwards.
  void MoveAndLoseShard() {
    const size_t source = owner_;
    const size_t target = 1 - source;
    auto replica = static_cast<NodeNumber>(site_.settings().layout.shards);
    while (site_.settings().layout.ShardOf(replica) != source) ++replica;
    AwaitReplicas();
    deadline_ = site_.Now() + MoveTimeout();
    Link(site_, source).Call(Order());
    site_.Together(2, [&](size_t part) {
      if (part == 0) return LoseAnswer(source, target);
      site_.Await(CheckId::kCopiesEqual, Duration::Seconds(5),
                  [&] { return HasSlot(target) ? "" : "the slot does not move"; });
      Link(site_, replica).Call("CLUSTER FAILOVER TAKEOVER");
    });
    site_.Sleep(Duration::Seconds(2));
    AwaitReplica(site_, replica, source);
    Link(site_, source).Call("CLUSTER FAILOVER");
    site_.Sleep(Duration::Seconds(2));
    owner_ = target;
  }

  void Move() {
    const size_t source = owner_;
    const size_t target = 1 - source;
    AwaitReplicas();
    const Duration silence = site_.prng().OneIn(4) ? kLongSilence : Duration{};
    deadline_ = site_.Now() + silence + MoveTimeout();
    // On a slow link the copy waits between its portions, so that many writes meet keys that are not copied yet.
    const sim::LinkOptions usual = site_.ChangeLink(source, target, [&](sim::LinkOptions& link) {
      if (is_slow_) link.bytes_per_second = kSlowBytesPerSecond;
    });
    Link(site_, source).Call(Order());
    site_.Together(kSlotWriters + 1, [&](size_t writer) {
      if (writer < kSlotWriters) return WriteUntilMoved(writer, source);
      if (silence > Duration{}) LoseAnswer(source, target);
    });
    site_.ChangeLink(source, target, [&usual](sim::LinkOptions& link) {
      link.bytes_per_second = usual.bytes_per_second;
    });
    owner_ = target;
    JudgeKeys(0, model_);
    JudgeKeys(1, second_model_);
    JudgeLists();
    AwaitEmpty(source);
    site_.Sleep(Duration::Millis(500));  // all nodes have heard of the new owner
    const ClusterLayout& layout = site_.settings().layout;
    for (auto node = static_cast<NodeNumber>(layout.shards); node < site_.nodes(); ++node) {
      CompareReplica(site_, layout.ShardOf(node), node);
    }
  }

  // The source is told to import the slot again as soon as it accepts that. Keys that it kept would come back from the dead.
  void MoveAndReopen() {
    AwaitReplicas();
    Link source(site_, owner_, Link::Errors::kAllPass);
    const Words reopen = Args("CLUSTER SETSLOT {} IMPORTING {}", KeySlot(tag_).value, TargetId());
    source.Call(Order());
    const Instant began = site_.Now();
    for (Reply reply; (reply = source.Call(reopen)).IsError();) {
      const Duration waited = site_.Now() - began;
      if (waited > MoveTimeout()) site_.Abort(CheckId::kErrorsJustified, reply.text);
      site_.Sleep(waited / 50);
    }
    AwaitEmpty(owner_);
    source.Call(Args("CLUSTER SETSLOT {} STABLE", KeySlot(tag_).value));
    owner_ = 1 - owner_;
  }

 private:
  Duration MoveTimeout() const { return Duration::Seconds(5) + FaultDelayMax(site_); }
  std::string KeyName(size_t writer, size_t i) const {
    return fmt::format("{}{}:{}", tag_, writer, i);
  }
  std::string ListName(size_t writer) const { return fmt::format("{}list{}", tag_, writer); }
  std::string Padding(size_t bytes) {
    std::string text(bytes, 'v');
    if (!is_slow_) return text;
    for (char& letter : text) letter = static_cast<char>(site_.prng().Between('a', 'z'));
    return text;
  }
  std::string NextText() { return fmt::format("<{}>", ++texts_); }

  std::string TargetId() { return Link(site_, 1 - owner_).Call("CLUSTER MYID").text; }
  Words Order() {
    return Args("CLUSTER MIGRATESLOTS SLOTSRANGE {0} {0} NODE {1}", KeySlot(tag_).value,
                TargetId());
  }

  void AwaitEmpty(size_t source) {
    Link former(site_, source);
    site_.Await(CheckId::kCopiesEqual, Duration::Seconds(5), [&] {
      return former.Call("DBSIZE").text == "0" ? "" : "the source keeps keys of the slot";
    });
  }

  void AwaitReplicas() {
    const ClusterLayout& layout = site_.settings().layout;
    for (auto node = static_cast<NodeNumber>(layout.shards); node < site_.nodes(); ++node) {
      AwaitReplica(site_, layout.ShardOf(node), node);
    }
  }

  bool HasSlot(size_t node) const {
    return cluster::ToSet(site_.host(node).view()->self().slots).Contains(KeySlot(tag_));
  }

  // Cuts the target off from the source as it takes the slot over, and writes to it meanwhile.
  void LoseAnswer(size_t source, size_t target) {
    for (const Instant began = site_.Now(); !HasSlot(target) && site_.Now() < deadline_;) {
      site_.Sleep(Duration::Nanos((site_.Now() - began).ns / 100 + 1000));
    }
    site_.Block(target, source, true);
    const Words write = {"SET", KeyName(kSlotWriters, 0), NextText()};
    // Its other threads hear of the slot a moment later.
    Link link(site_, target, Link::Errors::kOfDataPass);
    site_.Await(CheckId::kErrorsJustified, Duration::Seconds(1), [&] {
      const Reply reply = link.Call(write);
      return reply.IsError() ? reply.text : std::string();
    });
    Apply(write);
    site_.Sleep(kLongSilence);
    site_.Block(target, source, false);
  }

  Words DrawWrite(size_t writer) {
    if (is_slow_ && site_.prng().OneIn(4)) return {"RPUSH", ListName(writer), NextText()};
    const size_t first = site_.prng().Below(keys_each_);
    const size_t second = (first + 1 + site_.prng().Below(keys_each_ - 1)) % keys_each_;
    const std::string key = KeyName(writer, first);
    const std::string other = KeyName(writer, second);
    switch (site_.prng().Below(8)) {
      case 0:
        return {"SET", key, NextText()};
      case 1:
        return {"DEL", key};
      case 2:
        return {"COPY", key, other, "REPLACE"};
      case 3:
        return {"RENAME", key, other};
      case 4:
        return {"MSETNX", key, "first", other, "second"};
      case 5:
        return {"MOVE", key, "1"};
      case 6:
        return {"EVAL", "redis.call('SELECT', 1) return redis.call('MOVE', KEYS[1], 0)", "1", key};
      default:
        return {"APPEND", key, NextText()};
    }
  }

  static void MoveKey(const std::string& key, Contents& from, Contents& to) {
    if (!to.contains(key)) to.insert(from.extract(key));
  }

  void Apply(const Words& write) {
    const std::string& name = write[0];
    if (name == "RPUSH") return lists_[write[1]].append_range(std::span(write).subspan(2));
    if (name == "MOVE") return MoveKey(write[1], model_, second_model_);
    if (name == "EVAL") return MoveKey(write[3], second_model_, model_);
    const bool exists = model_.contains(write[1]);
    if (name == "SET") model_[write[1]] = write[2];
    if (name == "APPEND") model_[write[1]] += write[2];
    if ((name == "COPY" || name == "RENAME") && exists) model_[write[2]] = model_[write[1]];
    if (name == "DEL" || name == "RENAME") model_.erase(write[1]);
    if (name == "MSETNX" && !exists && !model_.contains(write[3])) {
      model_[write[1]] = write[2];
      model_[write[3]] = write[4];
    }
  }

  void WriteUntilMoved(size_t writer, size_t source) {
    Link link(site_, source, Link::Errors::kOfDataPass);
    const Instant began = site_.Now();
    for (bool moved = false; !moved;) {
      if (site_.Now() > deadline_) {
        site_.Abort(CheckId::kErrorsJustified,
                    "the slot does not move: " + site_.host(source).LastWords());
      }
      Commands writes;
      while (writes.size() < 4) writes.push_back(DrawWrite(writer));
      const std::vector<Reply> replies = link.Pipeline(writes);
      for (size_t i = 0; i < writes.size(); ++i) {
        const bool redirected = replies[i].IsError() && ErrorCode(replies[i].text) == "MOVED";
        moved |= redirected;
        if (!redirected) Apply(writes[i]);
      }
      // Dense at first, while portions are copied; a move that takes long costs few commands.
      site_.Sleep(Duration::Nanos((site_.Now() - began).ns / 50));
    }
  }

  void JudgeKeys(int db, const Contents& model) {
    Link link(site_, owner_);
    link.Call(Args("SELECT {}", db));
    Words read = {"MGET"};
    for (Reply& key : link.Call("KEYS *").elements) {
      if (db != 0 || !lists_.contains(key.text)) read.push_back(std::move(key.text));
    }
    Contents found;
    if (read.size() > 1) {
      Reply values = link.Call(read);
      for (size_t i = 0; i < values.elements.size(); ++i) {
        found[read[i + 1]] = std::move(values.elements[i].text);
      }
    }
    const std::string difference = Difference(model, found);
    site_.Judge(CheckId::kRepliesTrue, difference.empty() ? "" : "after the move " + difference);
  }

  void JudgeLists() {
    Link link(site_, owner_);
    for (const auto& [name, elements] : lists_) {
      const std::vector<Reply> found = link.Call(Words{"LRANGE", name, "0", "-1"}).elements;
      site_.Judge(CheckId::kRepliesTrue,
                  std::ranges::equal(found, elements, {}, &Reply::text)
                      ? ""
                      : fmt::format("after the move {} has {} elements, which are not its {}", name,
                                    found.size(), elements.size()));
    }
  }

  Site& site_;
  const std::string tag_;
  const size_t keys_each_;  // writer
  const bool is_slow_;
  Contents model_;
  Contents second_model_;  // of database 1
  std::map<std::string, Words> lists_;
  size_t owner_ = 0;
  Instant deadline_;
  uint64_t texts_ = 0;
};

}  // namespace

void BigSlots(Site& site) {
  BigSlotDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) {
    if (site.prng().OneIn(3)) drill.MoveAndCancel();
    const bool has_replicas = site.nodes() > site.settings().layout.shards;
    if (has_replicas && site.prng().OneIn(3)) drill.MoveAndLoseShard();
    drill.Move();
  }
  if (site.prng().OneIn(2)) drill.MoveAndReopen();
}

}  // namespace norn::scenarios::workloads
