// Users whose rules change while their clients stay connected. A small model of ACL rules says what each may do: a refusal of what the
// model allows fails errors_justified, and running what it forbids fails options_hold.

#include <algorithm>
#include <array>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

constexpr std::array<std::string_view, 3> kPrefixes = {"a", "b", "c"};
enum Right : uint8_t { kRead = 1, kWrite = 2, kChannel = 4 };

// In `pattern`, # is a key or channel with a drawn prefix. The letter after it says what the command needs of it: r, w, b for both,
// or c. The rest ends the name, and keeps types apart.
struct GuardedCommand {
  std::string_view name;
  std::string_view pattern;
};
constexpr auto kGuarded = std::to_array<GuardedCommand>({
    {"get", "GET #r1"},
    {"mget", "MGET #r1 #r2"},
    {"set", "SET #w1 1"},
    {"mset", "MSET #w1 2 #w2 3"},
    {"incr", "INCR #b2"},
    {"getdel", "GETDEL #b1"},
    {"del", "DEL #w1 #w2 #wl"},
    {"copy", "COPY #r1 #w2 REPLACE"},
    {"bitop", "BITOP OR #wbits #r1 #r2"},
    {"lmove", "LMOVE #bl #wl LEFT RIGHT"},
    {"blmpop", "BLMPOP 0.001 2 #bl #bl2 LEFT"},
    {"sort", "SORT #rl LIMIT 0 1 STORE #wl2"},
    {"zunionstore", "ZUNIONSTORE #wz 2 #rz #rz2"},
    {"georadius", "GEORADIUS #rz 0 0 1 km STORE #wz2"},
    {"xread", "XREAD COUNT 1 STREAMS #rx #rx2 0 0"},
    {"json.mget", "JSON.MGET #rj #rj2 $"},
    {"publish", "PUBLISH #c1 m"},
    {"spublish", "SPUBLISH #c1 m"},
});

struct Attempt {
  struct Use {
    size_t prefix;
    uint8_t needs;
  };
  size_t command = 0;  // in kGuarded
  std::vector<Use> uses;
  Words args;
};

struct SelectorModel {
  std::array<bool, kGuarded.size()> commands{};
  std::array<uint8_t, kPrefixes.size()> rights{};
  bool by_categories = false;   // its rules allow whole categories, and take commands away again
  bool other_database = false;  // it is for one that no client selects

  bool Allows(const Attempt& attempt) const {
    if (other_database && attempt.uses[0].needs != kChannel) return false;
    return commands[attempt.command] && std::ranges::all_of(attempt.uses, [&](const auto& use) {
             return (rights[use.prefix] & use.needs) == use.needs;
           });
  }

  std::string Rules() const {
    constexpr std::string_view kKeyRules[] = {"", "%R~", "%W~", "~"};
    std::string rules = "resetchannels";
    if (by_categories) rules += " +@read +@write +@pubsub";
    if (other_database) rules += " db=1,2";
    for (size_t i = 0; i < commands.size(); ++i) {
      if (commands[i] == by_categories) continue;
      rules += fmt::format(" {}{}", commands[i] ? '+' : '-', kGuarded[i].name);
    }
    for (size_t i = 0; i < rights.size(); ++i) {
      const std::string_view keys = kKeyRules[rights[i] & (kRead | kWrite)];
      if (!keys.empty()) rules += fmt::format(" {}{}:*", keys, kPrefixes[i]);
      if ((rights[i] & kChannel) != 0) rules += fmt::format(" &{}:*", kPrefixes[i]);
    }
    return rules;
  }
};

struct UserModel {
  bool exists = false;
  bool on = false;
  std::string password;
  std::vector<SelectorModel> selectors;
};

class UsersDrill {
 public:
  explicit UsersDrill(Site& site) : site_(site), admins_(LinksToEveryThread(site, 0)) {}

  void Round() {
    const uint64_t event = site_.prng().Below(12);
    if (event == 0) {
      DeleteUser();
    } else if (event == 1) {
      Admin().Call("ACL SAVE");
      saved_ = user_;
    } else if (event == 2 && saved_.exists) {
      Admin().Call("ACL LOAD");
      user_ = saved_;
    } else if (event == 3) {
      CompareAfterRestart(site_);
      clients_.clear();
      user_ = saved_;
    } else if (event == 4) {
      LoadBrokenFile();
    } else {
      ChangeUser();
    }
    LogIn();
    for (Link& client : clients_) {
      for (int i = 0; i < 3; ++i) Try(client);
    }
  }

 private:
  Link& Admin() { return admins_[site_.prng().Below(admins_.size())]; }

  void ChangeUser() {
    Prng& prng = site_.prng();
    user_.exists = true;
    user_.on = !prng.OneIn(5);
    user_.password = fmt::format("p{}", prng.Below(3));
    user_.selectors.assign(1 + prng.Below(2), {});
    Words command = Args("ACL SETUSER tenant reset {} >{} +multi +exec +eval +ping",
                         user_.on ? "on" : "off", user_.password);
    for (SelectorModel& selector : user_.selectors) {
      for (bool& allowed : selector.commands) allowed = !prng.OneIn(4);
      for (uint8_t& rights : selector.rights) rights = static_cast<uint8_t>(prng.Below(8));
      selector.by_categories = prng.OneIn(3);
      if (&selector != user_.selectors.data()) {
        selector.other_database = prng.OneIn(4);
        command.push_back("(" + selector.Rules() + ")");
        continue;
      }
      for (std::string& rule : SplitArgs(selector.Rules())) command.push_back(std::move(rule));
    }
    Admin().Call(command);
    const std::string described = FlatText(Admin().Call("ACL GETUSER tenant"));
    const bool agrees = described.starts_with(user_.on ? "flags on" : "flags off");
    site_.Judge(CheckId::kOptionsHold, agrees ? "" : "ACL GETUSER replies " + described);
    if (prng.OneIn(3)) ApplyListedRules();
  }

  // Sets the user to the rules that ACL LIST shows for it, which must change nothing.
  void ApplyListedRules() {
    for (const Reply& line : Admin().Call("ACL LIST").elements) {
      constexpr std::string_view kStart = "user tenant ";
      if (!line.text.starts_with(kStart)) continue;
      Admin().Call("ACL SETUSER tenant reset " + line.text.substr(kStart.size()));
    }
  }

  // Loads a file whose first lines would give the user every right, and whose last is wrong. Nothing may change.
  void LoadBrokenFile() {
    const std::string path(kAclFile);
    const std::string whole = site_.host(0).disk().Contents(path);
    site_.WriteFile(
        0, path, std::string(kAclText) + "user tenant on nopass ~* &* +@all\nuser last +nosuch\n");
    const bool refused = Link(site_, 0, Link::Errors::kOfDataPass).Call("ACL LOAD").IsError();
    site_.Judge(CheckId::kOptionsHold, refused ? "" : "ACL LOAD accepts an unknown command");
    site_.WriteFile(0, path, whole);
  }

  void DeleteUser() {
    Admin().Call("ACL DELUSER tenant");
    user_ = {};
    for (Link& client : clients_) {
      const bool served = client.TryCall({"PING"}).has_value();
      site_.Judge(CheckId::kOptionsHold, served ? "a client of a deleted user is served" : "");
    }
    clients_.clear();
  }

  void LogIn() {
    constexpr size_t kClientsMax = 6;
    Link client(site_, 0, Link::Errors::kAllPass);
    client.StayAnonymous();
    Judge(false, client.Call("GET a:1"), "GET before AUTH");
    const std::string password = site_.prng().OneIn(4) ? "p0" : user_.password;
    const bool may = user_.on && password == user_.password;
    Judge(may, client.Call(Words{"AUTH", "tenant", password}), "AUTH");
    if (!may) return;
    if (clients_.size() == kClientsMax) clients_.erase(clients_.begin());
    clients_.push_back(std::move(client));
  }

  Attempt DrawAttempt() {
    Attempt attempt;
    attempt.command = site_.prng().Below(kGuarded.size());
    attempt.args = SplitArgs(kGuarded[attempt.command].pattern);
    for (std::string& arg : attempt.args) {
      if (!arg.starts_with('#')) continue;
      const int needs = arg[1] == 'r'   ? kRead
                        : arg[1] == 'w' ? kWrite
                        : arg[1] == 'b' ? kRead | kWrite
                                        : kChannel;
      attempt.uses.push_back({site_.prng().Below(kPrefixes.size()), static_cast<uint8_t>(needs)});
      arg = fmt::format("{}:{}", kPrefixes[attempt.uses.back().prefix], arg.substr(2));
    }
    return attempt;
  }

  bool May(const Attempt& attempt) const {
    return std::ranges::any_of(user_.selectors, [&](const auto& s) { return s.Allows(attempt); });
  }

  // Tries a command by itself, in a script, or in a transaction during which the rules may change.
  void Try(Link& client) {
    const Attempt attempt = DrawAttempt();
    const std::string shown = Shown(attempt.args);
    const uint64_t way = site_.prng().Below(5);
    if (way == 4) {
      Words question = SplitArgs("ACL DRYRUN tenant");
      question.insert(question.end(), attempt.args.begin(), attempt.args.end());
      Reply answer = Admin().Call(question);
      if (answer.text != "OK") answer.type = net::ReplyType::kError;
      return Judge(May(attempt), answer, "ACL DRYRUN of " + shown);
    }
    if (way == 0) {
      Words script = SplitArgs("EVAL return(redis.call(unpack(ARGV))) 0");
      script.insert(script.end(), attempt.args.begin(), attempt.args.end());
      return Judge(May(attempt), client.Call(script), shown + " in a script");
    }
    if (way != 1) return TryAndReadLog(client, attempt);
    const bool queued = May(attempt);
    Judge(queued, client.Pipeline({{"MULTI"}, attempt.args})[1], shown + " after MULTI");
    if (site_.prng().OneIn(3)) ChangeUser();
    const Reply result = client.Call("EXEC");
    Judge(queued && May(attempt), result.elements.empty() ? result : result.elements[0],
          shown + " in EXEC");
  }

  // Tries a command by itself. ACL LOG has an entry of the user exactly if it was refused.
  void TryAndReadLog(Link& client, const Attempt& attempt) {
    Admin().Call("ACL LOG RESET");
    Judge(May(attempt), client.Call(attempt.args), Shown(attempt.args));
    site_.Await(CheckId::kOptionsHold, Duration::Seconds(1), [&] {
      const std::string log = FlatText(Admin().Call("ACL LOG 5"));
      const bool logged = log.find("username tenant") != std::string::npos;
      return logged != May(attempt) ? "" : fmt::format("ACL LOG is {:?}", log);
    });
  }

  void Judge(bool may, const Reply& reply, const std::string& what) {
    if (reply.IsError() != may) {
      return site_.Judge(may ? CheckId::kOptionsHold : CheckId::kErrorsJustified, "");
    }
    std::string rules = user_.on ? "on" : "off";
    for (const SelectorModel& selector : user_.selectors) rules += " (" + selector.Rules() + ")";
    site_.Judge(may ? CheckId::kErrorsJustified : CheckId::kOptionsHold,
                fmt::format("{} replied {:?} under the rules {}", what, reply.text, rules));
  }

  Site& site_;
  std::vector<Link> admins_;
  std::vector<Link> clients_;  // logged in as the user
  UserModel user_;
  UserModel saved_;  // in the ACL file
};

}  // namespace

void Users(Site& site) {
  AwaitReplica(site, 0, 1);
  UsersDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
  CompareReplicas(site);
  CompareAfterRestart(site);
}

}  // namespace norn::scenarios::workloads
