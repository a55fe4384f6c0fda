// Few, large values of every type on all the ways that data takes: the replication stream, full copies, snapshots, logs with and without
// an RDB preamble, COPY, DUMP and RESTORE. Sizes lie around those at which the engine changes encodings or cuts work into batches.
//
// The concurrent form builds and changes smaller ones under any fault. Between its writes a value must keep its digest, whichever node
// serves it. The checkers continue_along_history and moved_keys_equal compare the other copies.

#include <algorithm>
#include <functional>

#include "absl/strings/str_replace.h"
#include "engine/base/text.h"
#include "engine/families/drawn/random_commands.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/workloads/models/copies.h"
#include "scenarios/testbed/workloads/reference/tagged_keys.h"

namespace norn::scenarios::workloads {
namespace {

// A deadline that no run reaches, in the year 2100.
constexpr int64_t kFarUnixMs = 4'102'444'800'000;

// Keys have the names that drawn commands use. In `add`, # is the number of an element and $ its text; `start` comes before all
// elements of a command. In `changes`, # is a number up to the count of elements.
struct BigType {
  std::string_view key;
  std::string_view start;
  std::string_view add;
  std::string_view changes;  // commands, with ; between them
};
// clang-format off
constexpr BigType kBigTypes[] = {
    {"l0", "RPUSH l0", "$", "LPOP l0 #;RPOP l0 #;LMPOP 1 l0 RIGHT COUNT #;BLMPOP 0.001 1 l0 LEFT COUNT #;LTRIM l0 1 #;LSET l0 # x;LINSERT l0 BEFORE x #;LREM l0 -1 x;SORT l0 ALPHA LIMIT 0 # STORE l1"},
    {"s0", "SADD s0", "$", "SPOP s0 #;SPOP s0 #;SUNIONSTORE s1 s0 s1;SDIFFSTORE s1 s0 s1;SINTERSTORE s1 s0 s0;SORT s0 ALPHA STORE l1;ZUNIONSTORE z1 1 s0"},
    {"h0", "HSET h0", "f# $", "HINCRBY h0 f# 1;HGETDEL h0 FIELDS 1 f#;HPERSIST h0 FIELDS 1 f#;HSET h0 f# x"},
    {"z0", "ZADD z0", "#.1 $", "ZPOPMIN z0 #;ZMPOP 1 z0 MAX COUNT #;ZREMRANGEBYRANK z0 1 #;ZREMRANGEBYSCORE z0 (1 #;ZRANGESTORE z1 z0 0 #;ZINTERSTORE z1 2 z0 z0 WEIGHTS 0.1 3"},
    {"g0", "GEOADD g0", "13.# 52.# $", "GEOSEARCHSTORE g1 g0 FROMLONLAT 13 52 BYRADIUS 900 km ASC COUNT #;GEOSEARCHSTORE g1 g0 FROMLONLAT 13 52 BYBOX 900 900 km STOREDIST"},
    {"r0", "", "XADD r0 #-1 f $", "XREADGROUP GROUP g c1 COUNT # STREAMS r0 >;XAUTOCLAIM r0 g c2 0 0 COUNT #;XTRIM r0 MAXLEN ~ #;XTRIM r0 MINID #;XDEL r0 #-1;XACK r0 g #-1;XGROUP DELCONSUMER r0 g c0"},
    {"k0", "", "APPEND k0 $", "SETRANGE k0 #00 x;SETBIT k0 #000 1;BITOP NOT k1 k0;BITFIELD k0 INCRBY u16 #00 7;GETEX k0 EX 99999"},
    {"p0", "PFADD p0", "$", "PFMERGE p1 p0;PFCOUNT p0;PFADD p0 #"},
    {"b0", "BF.MADD b0", "$", "BF.ADD b0 #;BF.INSERT b0 ITEMS # x"},
    {"c0", "CF.INSERT c0 ITEMS", "$", "CF.ADD c0 #;CF.DEL c0 #"},
    {"j0", "", "", "JSON.ARRPOP j0 $..* #;JSON.ARRTRIM j0 $.* 0 #;JSON.ARRINSERT j0 $.* 0 [#];JSON.DEL j0 $.*[#];JSON.MERGE j0 $ {\"m1\":null,\"n\":#};JSON.NUMINCRBY j0 $.*.* #"},
};
// clang-format on

std::string Replaced(std::string_view pattern, char mark, std::string_view by) {
  return absl::StrReplaceAll(ToAbsl(pattern), {{absl::string_view(&mark, 1), ToAbsl(by)}});
}

class BigValue {
 public:
  using Sender = std::function<void(const Commands&)>;
  struct Limits {
    int64_t elements;
    int64_t bytes;
  };

  BigValue(Site& site, Limits limits, Sender send)
      : site_(site),
        send_(std::move(send)),
        type_(kBigTypes[site.prng().Below(std::size(kBigTypes))]),
        count_(
            std::min(site.Pick<int64_t>({5, 64, 65, 129, 200, 513, 1100, 2100}), limits.elements)),
        element_bytes_(
            std::min(site.Pick<int64_t>({0, 8, 70, 9'000, 70'000}), limits.bytes / count_)) {}

  std::string key() const { return std::string(type_.key); }

  void Build() {
    send_({Args("DEL {}", type_.key)});
    if (type_.key == "j0") {
      send_({Words{"JSON.SET", "j0", "$", Document(site_.prng().Between(1, 3))}});
    } else {
      AddElements();
    }
    if (type_.key == "h0" && !site_.prng().OneIn(3)) AddFieldDeadlines();
    if (type_.key == "r0") AddGroup();
    if (site_.prng().OneIn(3) && MayHaveTtl())
      send_({Args("PEXPIREAT {} {}", type_.key, kFarUnixMs)});
  }

  void Change() {
    std::vector<std::string_view> changes;
    for (std::string_view rest = type_.changes; !rest.empty();) {
      changes.push_back(rest.substr(0, rest.find(';')));
      rest.remove_prefix(std::min(rest.size(), changes.back().size() + 1));
    }
    const std::string_view change = changes[site_.prng().Below(changes.size())];
    const int64_t number = site_.prng().Between(1, count_);
    if (change.starts_with("GETEX") && !MayHaveTtl()) return;
    send_({SplitArgs(Replaced(change, '#', std::to_string(number)))});
  }

 private:
  // A volatile policy may evict a key with a TTL.
  bool MayHaveTtl() const { return !ScenarioText(site_.scenario()).contains("volatile-"); }

  // Returns an integer where elements have no bytes to fill.
  std::string Element(int64_t number) const {
    std::string text = std::to_string(number * 7919);
    if (element_bytes_ > 0) text.resize(text.size() + static_cast<size_t>(element_bytes_), 'e');
    return text;
  }

  void AddElements() {
    constexpr size_t kCommandsAtOnce = 200;
    Commands commands;
    const int64_t batch = type_.start.empty() ? 1 : site_.Pick<int64_t>({50, 5000});
    for (int64_t i = 0; i < count_; ++i) {
      if (i % batch == 0) commands.push_back(SplitArgs(type_.start));
      for (std::string& arg : SplitArgs(Replaced(type_.add, '#', std::to_string(i + 1)))) {
        commands.back().push_back(arg == "$" ? Element(i) : std::move(arg));
      }
      if (commands.size() == kCommandsAtOnce) send_(std::exchange(commands, {}));
    }
    if (!commands.empty()) send_(commands);
  }

  void AddFieldDeadlines() {
    for (int64_t third = 0; third < 2; ++third) {
      Words command = Args("HPEXPIREAT h0 {} FIELDS n", kFarUnixMs + third);
      for (int64_t i = 1 + third; i <= count_; i += 3) command.push_back(fmt::format("f{}", i));
      command[4] = std::to_string(command.size() - 5);
      send_({command});
    }
  }

  void AddGroup() {
    send_({SplitArgs("XGROUP CREATE r0 g 0"), SplitArgs("XGROUP CREATECONSUMER r0 g idle"),
           Args("XREADGROUP GROUP g c0 COUNT {} STREAMS r0 >", count_ / 2)});
  }

  // Returns arrays and objects within each other, `depth` levels of them above those that hold the elements.
  std::string Document(int64_t depth) {
    const bool object = site_.prng().OneIn(2);
    std::string text = object ? "{" : "[";
    for (int64_t i = 0; i < (depth == 0 ? count_ : 2); ++i) {
      if (i > 0) text += ',';
      if (object) text += fmt::format("\"m{}\":", i);
      if (depth > 0) {
        text += i == 0 || depth == 1 ? Document(depth - 1) : "[1,{}]";
      } else {
        text += element_bytes_ == 0 ? Element(i) : '"' + Element(i) + '"';
      }
    }
    return text + (object ? "}" : "]");
  }

  Site& site_;
  Sender send_;
  const BigType& type_;
  const int64_t count_;
  const int64_t element_bytes_;
};

// Copies a filter of that family to "twin".
void CopyInChunks(Link& link, const std::string& key, std::string_view family) {
  link.Call("DEL twin");
  for (std::string position = "0";;) {
    const Reply chunk = link.Call(Args("{}.SCANDUMP {} {}", family, key, position));
    position = chunk.elements.at(0).text;
    if (position == "0") break;
    Words load = Args("{}.LOADCHUNK twin {}", family, position);
    load.push_back(chunk.elements.at(1).text);
    link.Call(load);
  }
  const std::string deadline = link.Call(Args("PEXPIRETIME {}", key)).text;
  if (deadline != "-1") link.Call(Args("PEXPIREAT twin {}", deadline));
}

// Copies the value within its node, and compares.
void DuplicateValue(Site& site, Link& link, const std::string& key) {
  const Contents original = ReadKeys(link, {key});
  if (original.empty()) return;
  const bool is_filter = key == "b0" || key == "c0";
  if (is_filter && site.prng().OneIn(2)) {
    CopyInChunks(link, key, key == "b0" ? "BF" : "CF");
  } else if (site.prng().OneIn(2)) {
    const std::string deadline = link.Call(Words{"PEXPIRETIME", key}).text;
    const std::string payload = link.Call(Words{"DUMP", key}).text;
    link.Call(
        Words{"RESTORE", "twin", deadline == "-1" ? "0" : deadline, payload, "REPLACE", "ABSTTL"});
  } else {
    link.Call(Words{"COPY", key, "twin", "REPLACE"});
  }
  const std::string difference = Difference(original, {{key, ReadKeys(link, {"twin"})["twin"]}});
  site.Judge(CheckId::kCopiesEqual, difference.empty() ? "" : "in a copy " + difference);
}

// Starts something that reads all data while clients go on writing.
void BeginCopy(Site& site, Link& link) {
  AwaitFiles(link, site);
  if (site.prng().OneIn(4)) {
    site.Kill(1);
    site.Start(1);
  } else {
    link.Call(site.Option("appendonly", "no") == "yes" ? "BGREWRITEAOF" : "BGSAVE");
  }
}

// Returns "" unless the key's owner has answered.
std::string DigestAtOwner(const Site& site, const TaggedKeys& keys, TagClient& tag_client,
                          const std::string& key) {
  // DEBUG is never redirected, but EXISTS is. The replicas of a single shard refuse only a write.
  const Words at_owner = site.is_single_shard() ? Words{"DEL", "none"} : Words{"EXISTS", key};
  const Answer answer =
      keys.Ask(tag_client, {{"MULTI"}, at_owner, {"DEBUG", "DIGEST-VALUE", key}, {"EXEC"}});
  return answer.ok() && ErrorOf(answer.replies).empty() ? FlatText(answer.replies.back()) : "";
}

void BuildAndObserve(Stage& stage, TaggedKeys& keys, TagClient& tag_client) {
  constexpr int kChanges = 3;
  Site& site = stage.site;
  bool answered = true;  // otherwise a write may still run
  BigValue value(site, {.elements = 513, .bytes = 40'000}, [&](const Commands& commands) {
    answered = answered && keys.Ask(tag_client, commands).answered();
  });
  value.Build();
  for (int i = 0; i < kChanges && answered && !stage.calm; ++i) {
    keys.EndWrites();
    const std::string before = DigestAtOwner(site, keys, tag_client, value.key());
    site.Sleep(Duration::Millis(site.prng().Between(10, 600)));
    const std::string after = DigestAtOwner(site, keys, tag_client, value.key());
    if (!before.empty() && !after.empty() && !keys.MayBeLost()) {
      site.Judge(CheckId::kRepliesTrue,
                 before == after
                     ? ""
                     : fmt::format("changed: the large value {} went from {} to {} without a write",
                                   value.key(), before, after));
    }
    value.Change();
  }
}

}  // namespace

void BigValues(Site& site) {
  constexpr size_t kValues = 3;
  constexpr int kDrawnWrites = 30;
  constexpr BigValue::Limits kLimits = {.elements = 2100, .bytes = 300'000};
  Link link(site, 0, Link::Errors::kOfDataPass);
  const auto send = [&link](const Commands& commands) { link.Pipeline(commands); };
  RandomCommands drawn(
      {.keys_of_type = 2, .only_writes = true, .modules = true, .short_lives = false},
      site.prng().Fork());
  for (int64_t round = 0; round < site.settings().rounds; ++round) {
    link.Call("FLUSHALL");
    AwaitReplica(site, 0, 1);
    std::vector<BigValue> values;
    while (values.size() < kValues) values.emplace_back(site, kLimits, send).Build();
    for (BigValue& value : values) value.Change();
    DuplicateValue(site, link, values[0].key());
    CompareReplicas(site);
    BeginCopy(site, link);
    for (BigValue& value : values) value.Change();
    for (int i = 0; i < kDrawnWrites; ++i) link.Call(drawn.Next());
    CompareReplicas(site);
    if (!site.prng().OneIn(4)) AwaitFiles(link, site);
    if (site.prng().OneIn(4)) {  // the replica keeps what the primary reads again
      AwaitFiles(link, site);
      link.Call(site.Option("appendonly", "no") == "yes" ? "DEBUG LOADAOF" : "DEBUG RELOAD");
      CompareReplicas(site);
    }
    CompareAfterRestart(site);
  }
}

void RunBigValuesClient(Stage& stage) {
  Words names;
  for (const BigType& type : kBigTypes)
    names.insert(names.end(), {std::string(type.key), Replaced(type.key, '0', "1")});
  TagClient tag_client(stage.site, Duration::Seconds(1));
  for (uint64_t round = 0; !stage.calm; ++round) {
    TaggedKeys keys(stage, fmt::format("big{}", round), names);
    BuildAndObserve(stage, keys, tag_client);
    // The last value stays for the final comparison of the replicas.
    if (!stage.calm) keys.Delete(tag_client);
  }
}

}  // namespace norn::scenarios::workloads
