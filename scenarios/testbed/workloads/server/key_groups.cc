#include "scenarios/testbed/workloads/server/key_groups.h"

#include <optional>
#include <utility>

#include "engine/base/number.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

// A node has recounted its keys, or has evicted down to a cap, within this time.
constexpr Duration kGroupsSettleWithin = Duration::Seconds(2);

// Returns a number of the group's row in a reply of MEMORY GROUPS; 0 if there is no such row.
int64_t GroupFigure(const Reply& rows, std::string_view group, std::string_view field) {
  for (const Reply& row : rows.elements) {
    for (size_t at = 2; at + 1 < row.elements.size(); at += 2) {
      if (row.elements[1].text == group && row.elements[at].text == field)
        return ParseInt64(row.elements[at + 1].text).value();
    }
  }
  return 0;
}

// Returns how far a group may be from its cap (G3). Allocations are rounded up, and a key has overhead.
int64_t CapToleranceBytes(int64_t cap_bytes, int64_t value_bytes) {
  return cap_bytes / 50 + value_bytes * 5 / 4 + 256;
}

std::string ExcessOverCap(const Reply& rows, std::string_view group, int64_t value_bytes) {
  const int64_t cap_bytes = GroupFigure(rows, group, "maxmemory");
  const int64_t bytes = GroupFigure(rows, group, "memory");
  if (cap_bytes == 0 || bytes <= cap_bytes + CapToleranceBytes(cap_bytes, value_bytes)) return "";
  return fmt::format("the group {} stays at {} bytes, and its cap is {}", group, bytes, cap_bytes);
}

std::string IncompressibleValue(Prng& prng, int64_t bytes) {
  std::string value(static_cast<size_t>(bytes), 'v');
  for (char& c : value) c = static_cast<char>(prng.Next());
  return value;
}

class GroupsWorkload {
 public:
  explicit GroupsWorkload(Site& site) : site_(site), links_(LinksToEveryThread(site, 0)) {}

  void Round() {
    cap_bytes_ = maxmemory_ / 100 * site_.prng().Between(4, 8);
    value_bytes_ = site_.prng().Between(1'500, 6'000);
    SetGroups("");
    const Words sessions = Fill("session:", cap_bytes_ / 2);
    const Words others = Fill("other:", cap_bytes_ / 2);
    const Words jobs = FillJobsUntilRefused();
    FloodWhileGroupsChange();
    Flood("cache:", maxmemory_ * 5 / 4);
    JudgeSettled("cache:*", "cache:[0-9]*");
    for (const Words& keys : {sessions, others, jobs}) JudgeKept(keys, "a flood of a capped group");
    SwapProtectedKeysIntoCap();
    CompareReplicas(site_);
    // The jobs are now far above their cap, and the flood has none.
    SetGroups("flood:* 0 evict", /*jobs_cap_bytes=*/1);
    Flood("flood:", maxmemory_ * 5 / 4);
    for (const Words& keys : {sessions, jobs}) JudgeKept(keys, "a flood of the node");
    links_[0].Call(site_.Pick({"FLUSHALL SYNC", "FLUSHALL ASYNC"}));
  }

  // G4. The tier and forced compression walk all keys by themselves, which would count as the evictions' work.
  void JudgeEvictionWork() {
    if (!keeps_sizes_) return;
    value_bytes_ = 300;
    links_[0].Call(Words{"CONFIG", "SET", "key-groups", "cache:* 8kb evict"});
    Fill("cache:", 16'000);
    const uint64_t among_few = WorkOfEvictionsAmong(600);
    const uint64_t among_many = WorkOfEvictionsAmong(6'000);
    site_.Judge(
        CheckId::kOptionsHold,
        among_few > 0 && among_many <= 3 * among_few
            ? ""
            : fmt::format("evictions take {} units of work, and {} beside ten times the keys",
                          among_few, among_many));
  }

 private:
  Link& AnyLink() { return links_[site_.prng().Below(links_.size())]; }

  // The jobs' prefix lies within that of the cache.
  void SetGroups(std::string_view further, std::optional<int64_t> jobs_cap_bytes = std::nullopt) {
    links_[0].Call(
        Words{"CONFIG", "SET", "key-groups",
              fmt::format("cache:* {0} evict cache:job:* {1} noeviction session:* 0 noeviction "
                          "db=1 {0} evict{2}{3}",
                          cap_bytes_, jobs_cap_bytes.value_or(cap_bytes_),
                          further.empty() ? "" : " ", further)});
  }

  // Writes a new key, in one of the ways in which a cap is checked. Each key gets a TTL, so that every policy could evict it.
  // Returns the key and the first error.
  std::pair<std::string, std::string> Write(Link& link, std::string_view prefix) {
    const std::string key = fmt::format("{}{}", prefix, ++writes_);
    const std::string value = IncompressibleValue(site_.prng(), value_bytes_);
    const Words set = {"SET", key, value, "EX", "99999"};
    const auto commands = site_.Pick<Commands>(
        {{set},
         {set},
         {{"HSET", key, "f", value}, {"EXPIRE", key, "99999"}},
         {{"MULTI"},
          {"RPUSH", key, "a"},
          {"RPUSH", key, value},
          {"EXPIRE", key, "99999"},
          {"EXEC"}},
         {{"EVAL", "return redis.call('SET', KEYS[1], ARGV[1], 'EX', 99999)", "1", key, value}}});
    for (const Reply& reply : link.Pipeline(commands)) {
      if (reply.IsError()) return {key, reply.text};
    }
    return {key, ""};
  }

  Words Fill(std::string_view prefix, int64_t bytes) {
    Words keys;
    for (; bytes > 0; bytes -= value_bytes_) keys.push_back(Write(AnyLink(), prefix).first);
    return keys;
  }

  // G2: a refusal has no cause, and so fails errors_justified.
  void Flood(std::string_view prefix, int64_t bytes) {
    site_.Together(links_.size(), [&](size_t i) {
      for (; bytes > 0; bytes -= value_bytes_) Write(links_[i], prefix);
    });
  }

  // Caps are lenient during a recount, so this flood is small enough to fit the node without them.
  void FloodWhileGroupsChange() {
    for (const char* const further : {"unused:* 0 default", "oth* 50% default", ""}) {
      SetGroups(further);
      site_.Together(2, [&](size_t i) {
        if (i == 0) return Flood("cache:", cap_bytes_ * 2 / 3);
        Link(site_, 0).Call(
            site_.Pick({"MEMORY PREFIXES", "MEMORY PREFIXES PREFIX cache: COUNT 3"}));
      });
      site_.Sleep(Duration::Millis(site_.prng().Between(0, 150)));
    }
    AwaitCount("cache:*", "cache:[0-9]*");
    site_.Sleep(Duration::Millis(300));  // for the partitions without such a key
  }

  // G3 for a group that refuses writes. Returns the accepted keys.
  Words FillJobsUntilRefused() {
    site_.SetCause(0, "OOM", true);
    site_.SetCause(0, "EXECABORT", true);
    Words keys;
    std::string error;
    while (error.empty() && std::ssize(keys) * value_bytes_ < 3 * cap_bytes_) {
      auto [key, refusal] = Write(AnyLink(), "cache:job:");
      error = std::move(refusal);
      if (error.empty()) keys.push_back(std::move(key));
    }
    site_.SetCause(0, "OOM", false);
    site_.SetCause(0, "EXECABORT", false);
    site_.Judge(CheckId::kOptionsHold,
                error.contains("key group 'cache:job:*'")
                    ? ""
                    : fmt::format("a write to a full group gets {:?}", error));
    if (keeps_sizes_) JudgeSettled("cache:job:*", "cache:job:*");
    return keys;
  }

  // The same keys are protected in database 2, and belong to a capped group in database 1.
  void SwapProtectedKeysIntoCap() {
    for (Link& link : links_) link.Call("SELECT 2");
    const Words keys = Fill("session:", 2 * cap_bytes_);
    JudgeKept(keys, "the cap of another database");
    for (Link& link : links_) link.Call("SELECT 1");
    AnyLink().Call("SWAPDB 1 2");
    JudgeSettled("db=1", "*");
    for (Link& link : links_) link.Call("SELECT 0");
  }

  // G1, G2.
  void JudgeKept(const Words& keys, std::string_view cause) {
    Words exists = keys;
    exists.insert(exists.begin(), "EXISTS");
    const std::string kept = AnyLink().Call(exists).text;
    site_.Judge(CheckId::kOptionsHold, kept == std::to_string(keys.size())
                                           ? ""
                                           : fmt::format("{} leaves {} of {} keys like {}", cause,
                                                         kept, keys.size(), keys.front()));
  }

  // Waits until the group counts the keys that match the pattern, and returns their number.
  int64_t AwaitCount(std::string_view group, const std::string& pattern) {
    int64_t keys = 0;
    site_.Await(CheckId::kOptionsHold, kGroupsSettleWithin, [&] {
      keys = std::ssize(AnyLink().Call(Words{"KEYS", pattern}).elements);
      const int64_t counted = GroupFigure(AnyLink().Call("MEMORY GROUPS"), group, "keys");
      return counted == keys ? "" : fmt::format("{} counts {} of {} keys", group, counted, keys);
    });
    return keys;
  }

  // G3. Where values keep their size, the bounds also hold for the bytes that this client has written.
  void JudgeSettled(std::string_view group, const std::string& pattern) {
    site_.Await(CheckId::kOptionsHold, kGroupsSettleWithin, [&] {
      return ExcessOverCap(AnyLink().Call("MEMORY GROUPS"), group, value_bytes_);
    });
    const int64_t written_bytes = AwaitCount(group, pattern) * value_bytes_;
    if (!keeps_sizes_) return;
    const int64_t bytes = GroupFigure(AnyLink().Call("MEMORY GROUPS"), group, "memory");
    const int64_t tolerance_bytes = CapToleranceBytes(cap_bytes_, value_bytes_);
    // Each thread may have evicted a key for the same excess.
    const auto threads = static_cast<int64_t>(site_.host(0).node()->executors().Count());
    const bool fits = written_bytes <= cap_bytes_ + tolerance_bytes &&
                      bytes >= cap_bytes_ - threads * tolerance_bytes;
    site_.Judge(
        CheckId::kOptionsHold,
        fits ? ""
             : fmt::format("the group {} settles at {} bytes with {} of values; its cap is {}",
                           group, bytes, written_bytes, cap_bytes_));
  }

  // Returns the node's work for 100 writes that each evict a key, beside that many keys of another group.
  uint64_t WorkOfEvictionsAmong(int others) {
    for (int key = 0; key < others; key += 200) {
      links_[0].Call(Words{"EVAL",
                           "for i = ARGV[1], ARGV[1] + 199 do redis.call('SETEX', i, 99999, 1) end",
                           "0", std::to_string(key)});
    }
    site_.Sleep(Duration::Millis(300));
    Commands writes(100,
                    {"SET", "", IncompressibleValue(site_.prng(), value_bytes_), "EX", "99999"});
    for (Words& write : writes) write[1] = fmt::format("cache:{}", ++writes_);
    const sim::ExecutorSet& executors = site_.host(0).node()->executors();
    const uint64_t before = executors.work_units();
    links_[0].Pipeline(writes);
    return executors.work_units() - before;
  }

  Site& site_;
  std::vector<Link> links_;
  const int64_t maxmemory_ =
      ParseInt64(links_[0].Call("CONFIG GET maxmemory").elements.back().text).value();
  // No value is compressed, or moves to the tier.
  const bool keeps_sizes_ = site_.Option("tier-dir", "").empty() &&
                            site_.Option("value-compression", "no") == "no" &&
                            site_.Option("debug-compress-all", "no") == "no";
  int64_t cap_bytes_ = 0;
  int64_t value_bytes_ = 0;
  uint64_t writes_ = 0;
};

// ---- the concurrent form ----

constexpr int64_t kFloodedValueBytes = 300;

// Returns a write to the cache, to the jobs, or to a key of neither. Each key of the cache has a TTL so short that no check compares
// it, since it may be evicted at any time. Jobs must survive a restart, also above their cap.
Commands DrawGroupWrite(Site& site, const std::string& tag) {
  const std::string name = fmt::format("{}{}", tag, site.prng().Below(60));
  const std::string value = IncompressibleValue(site.prng(), kFloodedValueBytes);
  const std::string stream = "cache:stream" + tag;  // an object that changes in place
  const Words cached = {"SET", "cache:" + name, value, "EX", "200"};
  return site.Pick<Commands>({{cached},
                              {cached},
                              {cached},
                              {{"MULTI"},
                               {"XADD", stream, "MAXLEN", "3", "*", "f", value},
                               {"EXPIRE", stream, "200"},
                               {"EXEC"}},
                              {{"RPUSH", "jobs:" + tag, value}},
                              {{"SET", "jobs:" + name, value, "EX", "999999"}},
                              {{"LPOP", "jobs:" + tag}},
                              {{"SET", "other:" + tag, value, "EX", "200"}}});
}

}  // namespace

void MemoryInGroups(Site& site) {
  GroupsWorkload workload(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) workload.Round();
  workload.JudgeEvictionWork();
}

// Requires groups like those of explore's feature `key-groups`, in which only cache:* and jobs:* can reach a cap.
void FloodGroups(Stage& stage) {
  Site& site = stage.site;
  TagClient client(site, Duration::Millis(500));
  for (; !stage.calm; site.Sleep(Duration::Millis(site.prng().Between(1, 30)))) {
    const size_t tag = site.prng().Below(kScriptTags);
    const Commands write = DrawGroupWrite(site, stage.tags[tag]);
    const Answer answer = client.Try(tag, write);
    const std::string& key = write[write.size() == 1 ? 0 : 1][1];
    const std::string group = fmt::format("key group '{}", key.substr(0, key.find(':')));
    const bool is_own = !answer.error().contains("key group") || answer.error().contains(group);
    site.Judge(CheckId::kOptionsHold,  // G2
               is_own ? "" : fmt::format("groups: a write to {} gets {}", key, answer.error()));
    if (site.prng().OneIn(20)) {
      Caller(site, Duration::Millis(site.prng().Between(1, 100)))
          .Ask(site.DrawNode(), site.Pick({"MEMORY GROUPS", "MEMORY PREFIXES"}));
    }
  }
}

// G3, on every primary.
void CheckGroupsSettle(Stage& stage) {
  Caller caller(stage.site, kOrderTimeout);
  for (const size_t node : stage.site.PresentNodes()) {
    stage.site.Await(CheckId::kOptionsHold, kGroupsSettleWithin, [&] {
      const Answer answer =
          caller.Ask(node, Commands{{"INFO", "replication"}, {"MEMORY", "GROUPS"}});
      if (!answer.ok() || InfoField(answer.replies[0].text, "role") != "master")
        return std::string();
      const std::string excess = ExcessOverCap(answer.replies[1], "cache:*", kFloodedValueBytes);
      return excess.empty() ? "" : fmt::format("groups: on node{} {}", node, excess);
    });
  }
}

}  // namespace norn::scenarios::workloads
