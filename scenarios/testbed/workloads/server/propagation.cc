// Drawn commands of every type, one at a time. After a write, the keys that it names are compared on the primary and its replica; a read
// must get the same reply from both.
//
// Commands and values with a history rarely meet by chance. So a round keeps to one family of commands, and before a command runs, the
// very keys and elements that it names get a history: a deadline, an encoding that has just changed, a removal, an expiry. Some commands
// are mistyped, and some run in a script.

#include <algorithm>
#include <set>

#include "engine/command/table.h"
#include "engine/families/drawn/random_commands.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

// How an element ($) is added to and removed from a key (#) of that type.
struct ElementCommands {
  std::string_view type;
  std::string_view add;
  std::string_view remove;
};
constexpr ElementCommands kElementCommands[] = {
    {"hash", "HSET # $ 5", "HDEL # $"},
    {"set", "SADD # $", "SREM # $"},
    {"zset", "ZADD # 1 $", "ZREM # $"},
    {"list", "RPUSH # $", "LREM # 0 $"},
};

// Forms that the families do not draw, since their models lack them. Keys have the names of drawn commands.
// clang-format off
constexpr std::string_view kRareCommands[] = {
    "JSON.SET j0 $ {\"a\":[1,2.5,{\"b\":3,\"c\":\"x\"},[4,5],null],\"b\":{\"a\":7,\"b\":true},\"c\":\"s\"}",
    "JSON.DEL j0 $.a[?(@.b>2&&@.c==\"x\")]", "JSON.DEL j0 $.a[0:4:2]", "JSON.DEL j0 $.a[0,-1]", "JSON.DEL j0 $['a','c']",
    "JSON.SET j0 $..[?(@<=2||@==null)] 9", "JSON.SET j0 .b.n [1]", "JSON.SET j0 $.b[\"q\"] 1 NX", "JSON.NUMINCRBY j0 $.a[?(@!=1)] 0.5",
    "JSON.NUMMULTBY j0 .b.a 1e300", "JSON.ARRAPPEND j0 a[3] 6", "JSON.CLEAR j0 $.a[2:]", "JSON.TOGGLE j0 .b.b", "JSON.MERGE j0 $.a[0] null",
    "JSON.GET j0 INDENT _ NEWLINE / SPACE . $.a[?(@.c)] $.b", "JSON.GET j0 .a .b", "JSON.RESP j0", "JSON.STRLEN j0 $..c", "JSON.OBJLEN j0 .b",
    "SORT l0 BY k* GET # GET h0->* ALPHA DESC STORE l1", "SORT z0 BY nosort LIMIT 1 3 STORE l1", "SORT_RO l0 BY h*->f ALPHA GET k*",
    "JSON.DEL j0 $.a[?(2<@.b||@.c!=\"y\")]", "JSON.GET j0 $.a[?(@.b==$.b.a)]", "JSON.GET j0 $..a[::-1]", "JSON.GET j0 $.a[?(@[0]>=4)]",
    "JSON.MSET j0 $.b.m 1 j0 $.z.y 2", "JSON.MSET j0 $.b.m {\"d\":1,\"d\":2e-7} j1 $ \"\\u0001\"", "JSON.OBJKEYS j0 .b", "JSON.ARRINDEX j0 .a [4,5] 1 -1",
    "LCS k0 k1 IDX MINMATCHLEN 1 WITHMATCHLEN", "LCS k0 k1", "PFDEBUG TODENSE p0", "PFMERGE p1 p0", "PFCOUNT p0 p1", "SWAPDB 0 1",
};
// clang-format on

Words WithElement(std::string_view pattern, const std::string& key, const std::string& element) {
  Words args = SplitArgs(pattern);
  std::ranges::replace(args, std::string("#"), key);
  args[args.size() - (pattern.ends_with('$') ? 1 : 2)] = element;
  return args;
}

std::vector<std::string> KeysOf(const Words& command) {
  const std::vector<std::string_view> args(command.begin(), command.end());
  const CommandSpec& spec = *ResolveCommand(args).spec;
  std::set<std::string> keys;
  for (const KeyPosition& key : FindKeys(spec, args).value_or(std::vector<KeyPosition>())) {
    keys.insert(command[key.word]);
  }
  return {keys.begin(), keys.end()};
}

// Returns an EVAL that runs the command, and declares its keys.
Words InScript(const Words& command) {
  const std::vector<std::string> keys = KeysOf(command);
  Words script = Args("EVAL redis.setresp(3);return(redis.pcall(unpack(ARGV))) {}", keys.size());
  script.insert(script.end(), keys.begin(), keys.end());
  script.insert(script.end(), command.begin(), command.end());
  return script;
}

class PropagationDrill {
 public:
  explicit PropagationDrill(Site& site)
      : site_(site),
        primary_(site, 0, Link::Errors::kOfDataPass),
        replica_(site, 1, Link::Errors::kOfDataPass),
        drawn_({.keys_of_type = 2, .modules = true, .short_lives = false}, site.prng().Fork()),
        scripts_({.keys_of_type = 2, .only_scripts = true, .short_lives = false},
                 site.prng().Fork()) {
    if (site.prng().OneIn(2)) return;
    primary_.Call("HELLO 3");
    replica_.Call("HELLO 3");
    resp3_ = true;
  }

  void Round() {
    constexpr int kCommands = 60;
    constexpr size_t kRare = 8;
    drawn_.Next();
    const std::string_view family = SpecOf(drawn_.form()).group;
    for (int i = 0; i < kCommands; ++i) {
      Words command = drawn_.Next();
      // Now and then any command, so that those about keys meet all types.
      const bool any = site_.prng().OneIn(8);
      while (!any && SpecOf(drawn_.form()).group != family) command = drawn_.Next();
      const CommandSpec& spec = SpecOf(drawn_.form());
      if (!spec.Has(kBlocking) && site_.prng().OneIn(4)) Mistype(&command);
      if (!spec.Has(kWrite) && !spec.Has(kMayReplicate)) {
        Read(command, drawn_.form().flags);
      } else {
        Write(!spec.Has(kNoScript) && site_.prng().OneIn(8) ? InScript(command) : command);
      }
    }
    Write(scripts_.Next());
    for (size_t i = 0; i < kRare; ++i) {
      const Words command =
          SplitArgs(kRareCommands[i == 0 ? 0 : site_.prng().Below(std::size(kRareCommands))]);
      const std::vector<std::string_view> args(command.begin(), command.end());
      ResolveCommand(args).spec->Has(kReadonly) ? Read(command, 0) : Write(command);
    }
  }

 private:
  // After a restart of the replica, the new connection needs the primary's protocol too.
  Link& Replica() {
    const uint32_t deaths = site_.host(1).deaths();
    if (std::exchange(replica_deaths_, deaths) != deaths && resp3_) replica_.Call("HELLO 3");
    return replica_;
  }

  // Spoils an arg behind the first, or adds or removes the last one. The count of args stays possible.
  void Mistype(Words* command) {
    if (command->size() < 3) return;
    const std::vector<std::string_view> args(command->begin(), command->end());
    const int arity = ResolveCommand(args).spec->arity;
    const std::string wrong(site_.Pick<std::string_view>({"x", "", "-1", "0", "1.5", "nan"}));
    if (arity > 0 || site_.prng().OneIn(2)) {
      (*command)[2 + site_.prng().Below(command->size() - 2)] = wrong;
    } else if (std::ssize(*command) > -arity && site_.prng().OneIn(2)) {
      command->pop_back();
    } else {
      command->push_back(wrong);
    }
  }

  void Write(const Words& command) {
    const std::vector<std::string> keys = KeysOf(command);
    Commands commands;
    if (!keys.empty()) commands = History(keys[site_.prng().Below(keys.size())], command);
    const bool in_transaction = site_.prng().OneIn(10);
    if (in_transaction) commands.push_back({"MULTI"});
    commands.push_back(command);
    if (in_transaction) commands.push_back({"EXEC"});
    commands.push_back(SplitArgs("WAIT 1 1000"));
    primary_.Pipeline(commands);
    // What has just expired may be gone on one node and hidden on the other for a moment.
    site_.Await(CheckId::kCopiesEqual, Duration::Seconds(1), [&] {
      const Contents original = ReadKeys(primary_, keys);
      const std::string difference = Difference(original, ReadKeys(Replica(), keys));
      if (difference.empty()) return std::string();
      return fmt::format("on the replica {}, after {}", difference, Shown(command));
    });
  }

  void Read(const Words& command, uint8_t form_flags) {
    site_.Await(CheckId::kCopiesEqual, Duration::Seconds(1), [&] {
      Reply original = primary_.Call(command);
      Reply copy = Replica().Call(command);
      if ((form_flags & kUnordered) != 0) {
        std::ranges::sort(original.elements, {}, &Reply::text);
        std::ranges::sort(copy.elements, {}, &Reply::text);
      }
      const bool may_differ = (form_flags & (kByChance | kByClock)) != 0;
      return may_differ || original == copy ? ""
                                            : "the replica replies otherwise to " + Shown(command);
    });
  }

  // Returns commands that give `key` a history, and one of the args of `command` as its element.
  Commands History(const std::string& key, const Words& command) {
    Prng& prng = site_.prng();
    Commands commands;
    if (prng.OneIn(3)) commands.push_back({"PEXPIRE", key, "9000000"});
    if (prng.OneIn(30)) return Expire({"PEXPIRE", key, "1"});
    if (command.size() < 3 || prng.OneIn(3)) return commands;
    const std::string type = primary_.Call(Words{"TYPE", key}).text;
    if (type == "string" && prng.OneIn(2)) commands.push_back({"SET", key, "5", "KEEPTTL"});
    const auto* const how = std::ranges::find(kElementCommands, type, &ElementCommands::type);
    if (how == std::end(kElementCommands)) return commands;
    const std::string& element = command[2 + prng.Below(command.size() - 2)];
    commands.push_back(WithElement(how->add, key, element));
    if (type == "hash" && !prng.OneIn(4)) {
      Words deadline = {"HPEXPIRE", key, "8000000", "FIELDS", "1", element};
      if (prng.OneIn(6)) {
        primary_.Pipeline(commands);
        deadline[2] = "1";
        return Expire(deadline);
      }
      commands.push_back(deadline);
    } else if (prng.OneIn(3)) {
      commands.push_back(WithElement(how->remove, key, element));
    }
    if (prng.OneIn(8)) {  // too long for the packed encoding
      const std::string large(type == "list" ? 9000 : 100, 'x');
      commands.push_back(WithElement(how->add, key, large));
      commands.push_back(WithElement(how->remove, key, large));
    }
    return commands;
  }

  // Lets a deadline pass so shortly before the next command that housekeeping has hardly seen it.
  Commands Expire(const Words& deadline) {
    primary_.Call(deadline);
    site_.Sleep(Duration::Millis(2));
    return {};
  }

  Site& site_;
  Link primary_;
  Link replica_;
  RandomCommands drawn_;
  RandomCommands scripts_;
  bool resp3_ = false;
  uint32_t replica_deaths_ = 0;
};

}  // namespace

void Propagation(Site& site) {
  AwaitReplica(site, 0, 1);
  PropagationDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
  site.Sleep(Duration::Seconds(1));  // scripts set deadlines that are near
  CompareReplicas(site);
  if (site.Option("appendonly", "no") == "yes" && site.prng().OneIn(2)) {
    Link link(site, 0);
    link.Call("BGREWRITEAOF");
    AwaitFiles(link, site);
  }
  CompareAfterRestart(site);
}

}  // namespace norn::scenarios::workloads
