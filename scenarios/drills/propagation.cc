// Drawn commands of every type, one at a time. After a write, the keys that it names are compared on the primary and its replica; a read
// must get the same reply from both.
//
// Commands and values with a history rarely meet by chance. So a round keeps to one family of commands, and before a command runs, the
// very keys and elements that it names get a history: a deadline, an encoding that has just changed, a removal, an expiry.

#include <algorithm>
#include <set>

#include "engine/command/table.h"
#include "engine/families/drawn/random_commands.h"
#include "scenarios/drills/copies.h"
#include "scenarios/drills/drills.h"

namespace norn::scenarios::drills {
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

Words WithElement(std::string_view pattern, const std::string& key, const std::string& element) {
  Words args = SplitArgs(pattern);
  std::ranges::replace(args, std::string("#"), key);
  args[args.size() - (pattern.ends_with('$') ? 1 : 2)] = element;
  return args;
}

std::vector<std::string> KeysOf(const Words& command) {
  const std::vector<std::string_view> args(command.begin(), command.end());
  std::set<std::string> keys;
  for (const KeyPosition& key :
       FindKeys(*ResolveCommand(args).spec, args).value_or(std::vector<KeyPosition>())) {
    keys.insert(command[key.word]);
  }
  return {keys.begin(), keys.end()};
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
  }

  void Round() {
    constexpr int kCommands = 60;
    drawn_.Next();
    const std::string_view family = SpecOf(drawn_.form()).group;
    for (int i = 0; i < kCommands; ++i) {
      Words command = drawn_.Next();
      // Now and then any command, so that those about keys meet all types.
      const bool any = site_.prng().OneIn(8);
      while (!any && SpecOf(drawn_.form()).group != family) command = drawn_.Next();
      const CommandSpec& spec = SpecOf(drawn_.form());
      spec.Has(kWrite) || spec.Has(kMayReplicate) ? Write(command)
                                                  : Read(command, drawn_.form().flags);
    }
    Write(scripts_.Next());
  }

 private:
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
      const std::string difference = Difference(original, ReadKeys(replica_, keys));
      if (difference.empty()) return std::string();
      return fmt::format("on the replica {}, after {}", difference, Shown(command));
    });
  }

  void Read(const Words& command, uint8_t form_flags) {
    site_.Await(CheckId::kCopiesEqual, Duration::Seconds(1), [&] {
      Reply original = primary_.Call(command);
      Reply copy = replica_.Call(command);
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
};

}  // namespace

void Propagation(Site& site) {
  AwaitReplica(site, 0, 1);
  PropagationDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
  CompareReplicas(site);
  if (site.Option("appendonly", "no") == "yes" && site.prng().OneIn(2)) {
    Link link(site, 0);
    link.Call("BGREWRITEAOF");
    AwaitFiles(link, site);
  }
  CompareAfterRestart(site);
}

}  // namespace norn::scenarios::drills
