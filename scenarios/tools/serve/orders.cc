#include "scenarios/tools/serve/orders.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <set>
#include <span>
#include <utility>

#include "engine/base/key_slot.h"
#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "scenarios/testbed/clients/wire.h"
#include "scenarios/testbed/nodes/logged_in.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/trace/page/json_text.h"

namespace norn::scenarios {

struct OrderRow {
  std::string_view verb;
  std::string_view form;
  std::string_view doc;
  OrderPending (Orders::*give)(const Orders::Call&);
  bool only_reads = false;

  static std::span<const OrderRow> All();
};

namespace {

constexpr Duration kPatience = Duration::Seconds(30);
constexpr double kSpeedMax = 1000;

OrderPending Now(OrderAnswer answer) {
  return [answer = std::move(answer)] { return std::optional(answer); };
}
OrderPending Done() { return Now({}); }
OrderPending Fail(std::string why) { return Now({false, std::move(why)}); }

std::optional<Duration> SpanOf(std::string_view text) {
  int64_t ns = 0;
  return ParseDuration(text, &ns) ? std::optional(Duration::Nanos(ns)) : std::nullopt;
}

const OrderRow* Find(std::string_view verb) {
  const std::span<const OrderRow> rows = OrderRow::All();
  const auto row = std::ranges::find(rows, verb, &OrderRow::verb);
  return row == rows.end() ? nullptr : &*row;
}

// Why a test has failed, or has shown nothing.
OrderWords FailuresOfTest(const WriteBook::Fates& fates, uint64_t unknown_max, bool strict,
                          const Relay& relay) {
  constexpr size_t kListedMax = 10;
  OrderWords wrong;
  for (const WriteBook::Entry& write : fates.lost)
    wrong.push_back("acknowledged, and lost: " + write.command);
  for (const WriteBook::Entry& write : fates.twice)
    wrong.push_back(fmt::format("ran {} times: {}", write.times, write.command));
  for (const WriteBook::Entry& write : fates.unanswered) {
    if (strict) wrong.push_back("took effect without a reply: " + write.command);
  }
  if (const size_t count = wrong.size(); count > kListedMax) {
    wrong.resize(kListedMax);
    wrong.push_back(fmt::format("{} more, which `writes` lists", count - kListedMax));
  }
  if (fates.unknown > unknown_max) {
    wrong.push_back(fmt::format(
        "the fate of {} writes is not known (values above 64 KiB, or scripts that name no key)",
        fates.unknown));
  }
  if (fates.acknowledged == 0)
    wrong.emplace_back("no write that changed data was acknowledged, so nothing was tested");
  for (const std::string& why : relay.failed_orders()) wrong.push_back(why);
  for (const Trap& trap : relay.traps()) {
    // The fault of a sweep may wait for a command after the check.
    if (trap.number == 0) wrong.push_back("no command fired `" + trap.said + "`");
  }
  return wrong;
}

}  // namespace

// clang-format off
std::span<const OrderRow> OrderRow::All() {
  static constexpr OrderRow kOrders[] = {
      {"nodes", "", "each node: port, state, role, as JSON", &Orders::ListNodes, true},
      {"kill", "NODE... [silent] [for SPAN]", "their processes die; silent: their machines do, and nothing answers", &Orders::Kill},
      {"restart", "NODE...", "start again, with what their disks have", &Orders::Restart},
      {"pause", "NODE... [for SPAN]", "stand still, as by SIGSTOP", &Orders::Pause},
      {"resume", "NODE...", "go on after a pause", &Orders::Resume},
      {"partition", "NODE... [for SPAN]", "these and the others do not hear each other; clients reach all", &Orders::Partition},
      {"isolate", "NODE... [for SPAN]", "likewise, and clients do not reach them", &Orders::Isolate},
      {"slow", "LATENCY [NODE...] [for SPAN]", "what they send and receive takes so much longer", &Orders::Slow},
      {"full-disk", "NODE... [for SPAN]", "nothing more fits on their disks", &Orders::FillDisk},
      {"heal", "", "ends all of these, and starts what is down", &Orders::Heal},
      {"failover", "NODE", "a replica takes over in order (CLUSTER FAILOVER); of a primary, its replica", &Orders::FailOver},
      {"takeover", "NODE", "that replica takes over without an election (CLUSTER FAILOVER TAKEOVER)", &Orders::TakeOver},
      {"reshard", "FIRST-LAST NODE", "these slots move to that primary, with their keys", &Orders::Reshard},
      {"jump", "SPAN [NODE...]", "dates are set forward (-SPAN: back): keys expire", &Orders::Jump},
      {"pass", "SPAN", "so much time passes at once", &Orders::Pass},
      {"speed", "FACTOR", "time passes that much faster than outside", &Orders::Speed},
      {"wait", "settled [SPAN]", "until all slots are served, all nodes agree and replicas have the data (30s)", &Orders::Wait, true},
      {"on", "COMMAND [KEYS] ACTION [ORDER] [then ORDER]...", "a trap for the next command of that name (or: write, any) with a key that matches", &Orders::SetTrap},
      {"commands", "", "those that clients have sent, as JSON; a sweep numbers them from 1", &Orders::ListCommands, true},
      {"fault", "NUMBER:KIND", "a fault of a sweep at the command of that number", &Orders::SetFault},
      {"traps", "", "those that still wait, and their orders that failed, as JSON", &Orders::ListTraps, true},
      {"writes", "", "acknowledged writes that are lost, writes that ran twice or had no reply, as JSON", &Orders::ListWrites, true},
      {"check", "[strict] [unknown COUNT]", "heals, waits, and is an error if a write is lost, ran twice or has an unknown fate, if none was acknowledged, or a trap never fired; strict: also if one took effect without a reply", &Orders::CheckWrites},
      {"forget", "", "all traps and writes so far", &Orders::Forget},
      {"report", "", "what happened, and when", &Orders::Report, true},
      {"page", "", "the same drawn, in HTML", &Orders::Page, true},
      {"orders", "", "this; `help` too, but redis-cli answers that itself", &Orders::PrintHelp, true},
      {"help", "", "", &Orders::PrintHelp, true},
  };
  return kOrders;
}
// clang-format on

Orders::Orders(ServedCluster& cluster, double speed)
    : cluster_(cluster),
      desk_(cluster.world(), "operator"),
      wires_(cluster.world().fabric()),
      command_faults_(cluster, wires_),
      speed_(speed) {
  cluster_.relay().hands().give = [this](Words words) { return Give(std::move(words)); };
}

OrderPending Orders::Give(Words words) {
  any_given_ = true;
  if (words.empty()) return Fail("no order; `orders` lists them");
  const OrderRow* const row = Find(Lower(words.front()));
  if (row == nullptr) return Fail(fmt::format("no such order: {}; `orders` lists them", words[0]));
  const std::string said = fmt::format("{}", fmt::join(words, " "));
  Call call;
  call.words.assign(words.begin() + 1, words.end());
  call.all = call.words;
  const size_t count = call.words.size();
  if (count >= 2 && Lower(call.words[count - 2]) == "for") {
    call.span = SpanOf(call.words.back());
    if (!call.span)
      return Fail(fmt::format("no span of time: {}; write 500ms, 2s", call.words.back()));
    call.words.resize(count - 2);
  }
  error_.clear();
  const size_t noted = cluster_.events().size();
  OrderPending pending = (this->*row->give)(call);
  if (!error_.empty()) return Fail(std::exchange(error_, ""));
  if (!row->only_reads) cluster_.NoteAt(noted, "order: " + said);
  return pending;
}

std::string Orders::Help() {
  std::string text;
  for (const OrderRow& row : OrderRow::All()) {
    if (row.doc.empty()) continue;
    text += fmt::format("{:<40} {}\n", fmt::format("{} {}", row.verb, row.form), row.doc);
  }
  return text +
         "NODE: a port, node0, key:K (the primary that has the key K), replica:K (a replica of "
         "it), zone:NAME, primaries, replicas, all; in a trap also: this (the primary of the "
         "command's key)\n"
         "ACTION: before (the orders, then the command), after (the command, the orders, its "
         "reply), drop-reply, cut-reply BYTES, cut-request BYTES (these close the connection)\n"
         "SPAN, LATENCY: 500us, 20ms, 1.5s, 2m\nKIND: " +
         CommandFaultNames() + "\n";
}

bool Orders::OnlyReads(std::string_view verb) {
  const OrderRow* const row = Find(Lower(std::string(verb)));
  return row != nullptr && row->only_reads;
}

// ---- which nodes ----

std::optional<Orders::Nodes> Orders::NodesOf(std::string_view word) const {
  Nodes nodes;
  const auto port = ParseUint64(word);
  const bool of_key = word.starts_with("key:"), of_copy = word.starts_with("replica:");
  if (of_key || of_copy) {
    const auto owner = cluster_.OwnerOf(KeySlot(word.substr(word.find(':') + 1)));
    if (!owner) return std::nullopt;
    if (of_key) return Nodes{*owner};
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (cluster_.PrimaryOf(i) == owner) return Nodes{i};
    }
    return std::nullopt;
  }
  for (size_t i = 0; i < cluster_.size(); ++i) {
    const bool named = port == cluster_.port(i) || word == cluster_.host(i).node()->name() ||
                       word == "all" || word == "zone:" + cluster_.ZoneOf(i) ||
                       (word == "primaries" && cluster_.IsPrimary(i)) ||
                       (word == "replicas" && cluster_.PrimaryOf(i));
    if (named) nodes.push_back(i);
  }
  return nodes.empty() ? std::nullopt : std::optional(nodes);
}

Orders::Nodes Orders::NodesOf(const Words& words) {
  Nodes all;
  for (const std::string& word : words) {
    const std::optional<Nodes> nodes = NodesOf(std::string_view(word));
    if (!nodes) {
      error_ = fmt::format("no such node: {}; there are {}", word, NamesOf(*NodesOf("all")));
      return {};
    }
    for (const size_t node : *nodes) {
      if (std::ranges::find(all, node) == all.end()) all.push_back(node);
    }
  }
  if (all.empty()) error_ = "which node? Name a port, key:K, replicas, all";
  return all;
}

std::string Orders::NamesOf(const Nodes& nodes) const {
  std::string names;
  for (const size_t node : nodes) {
    names += fmt::format("{}{}", names.empty() ? "" : " ", cluster_.port(node));
  }
  return names;
}

// ---- what lasts ----

void Orders::Last(const Call& call, Undo undo) {
  const uint64_t number = next_lasting_++;
  lasting_[number] = std::move(undo);
  if (!call.span) return;
  cluster_.world().After(*call.span, [this, number] {
    const auto ended = lasting_.extract(number);
    if (!ended.empty()) ended.mapped()();
  });
}

OrderPending Orders::Heal(const Call& /*call*/) {
  for (auto& [number, undo] : std::exchange(lasting_, {})) undo();
  cluster_.EndFaults();
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.Restart(i);
  return Done();
}

OrderPending Orders::Kill(const Call& call) {
  Words words = call.words;
  const bool silent = std::erase(words, "silent") > 0;
  const Nodes nodes = NodesOf(words);
  for (const size_t node : nodes) {
    if (cluster_.host(node).node()->state() == sim::NodeState::kDown) continue;
    cluster_.Kill(node,
                  {.host_alive = !silent,
                   .unsynced = silent ? sim::UnsyncedFate::kRandom : sim::UnsyncedFate::kAll});
  }
  if (call.span) {
    Last(call, [this, nodes] {
      for (const size_t node : nodes) cluster_.Restart(node);
    });
  }
  return Done();
}

OrderPending Orders::Restart(const Call& call) {
  for (const size_t node : NodesOf(call.words)) cluster_.Restart(node);
  return Done();
}

OrderPending Orders::Pause(const Call& call) {
  const Nodes nodes = NodesOf(call.words);
  sim::World& world = cluster_.world();
  for (const size_t node : nodes) {
    sim::Node* const machine = cluster_.host(node).node();
    if (machine->state() != sim::NodeState::kRunning) continue;
    world.Pause(machine);
    Last(call, [&world, machine] {
      if (machine->state() == sim::NodeState::kPaused) world.Resume(machine);
    });
  }
  return Done();
}

OrderPending Orders::Resume(const Call& call) {
  for (const size_t node : NodesOf(call.words)) {
    sim::Node* const machine = cluster_.host(node).node();
    if (machine->state() == sim::NodeState::kPaused) cluster_.world().Resume(machine);
  }
  return Done();
}

void Orders::Ail(const Call& call, faults::Directions directions, const faults::Ailment& ailment) {
  if (!error_.empty() || directions.empty()) return;
  const faults::Wires::Id id = wires_.Add(std::move(directions), ailment);
  Last(call, [this, id] { wires_.Remove(id); });
}

faults::Directions Orders::AwayFrom(const Nodes& nodes, bool clients) const {
  faults::Directions directions;
  for (const size_t one : nodes) {
    const sim::NodeIndex index = cluster_.host(one).node()->index();
    for (size_t other = 0; other < cluster_.size(); ++other) {
      if (std::ranges::find(nodes, other) != nodes.end()) continue;
      faults::AddBothWays(index, cluster_.host(other).node()->index(), &directions);
    }
    if (clients) faults::AddBothWays(index, cluster_.tunnels().host()->index(), &directions);
  }
  return directions;
}

OrderPending Orders::Cut(const Call& call, bool clients) {
  Nodes nodes = NodesOf(call.words);
  if (nodes.empty()) return Done();
  Ail(call, AwayFrom(nodes, clients), {.blocked = true});
  if (nodes.size() * 2 > cluster_.size()) {  // the others are those that are alone
    Nodes others = *NodesOf("all");
    std::erase_if(others,
                  [&](size_t node) { return std::ranges::find(nodes, node) != nodes.end(); });
    nodes = std::move(others);
  }
  cluster_.CutOff(nodes);
  Last(call, [this, nodes] { cluster_.Rejoin(nodes); });
  return Done();
}

OrderPending Orders::Partition(const Call& call) { return Cut(call, false); }
OrderPending Orders::Isolate(const Call& call) { return Cut(call, true); }

OrderPending Orders::Slow(const Call& call) {
  const std::optional<Duration> latency =
      call.words.empty() ? std::nullopt : SpanOf(call.words.front());
  if (!latency) return Fail("how slow? slow 20ms, slow 20ms 7001");
  const Words named(call.words.begin() + 1, call.words.end());
  const Nodes nodes = NodesOf(named.empty() ? Words{"all"} : named);
  faults::Directions directions;
  std::set<std::pair<size_t, size_t>> pairs;
  for (const size_t one : nodes) {
    const sim::NodeIndex index = cluster_.host(one).node()->index();
    for (size_t other = 0; other < cluster_.size(); ++other) {
      if (one == other || !pairs.emplace(std::minmax(one, other)).second) continue;
      faults::AddBothWays(index, cluster_.host(other).node()->index(), &directions);
    }
    faults::AddBothWays(index, cluster_.tunnels().host()->index(), &directions);
  }
  Ail(call, std::move(directions), {.latency = *latency});
  return Done();
}

OrderPending Orders::FillDisk(const Call& call) {
  for (const size_t node : NodesOf(call.words)) {
    sim::SimDisk& disk = cluster_.host(node).disk();
    disk.SetCapacity(disk.UsedBytes());
    Last(call, [&disk] { disk.SetCapacity(sim::SimDisk::kUnlimited); });
  }
  return Done();
}

// ---- orders that the nodes carry out ----

OrderPending Orders::Tell(size_t node, const Words& command) {
  auto answer = std::make_shared<std::optional<OrderAnswer>>();
  desk_.Begin(LoggedIn(cluster_.password(),
                       [answer, command, address = cluster_.AddressOf(node)](env::Env& env) {
                         Wire wire(address);
                         std::optional<std::vector<net::Reply>> replies;
                         if (wire.Connect(env, kPatience))
                           replies = wire.Call(env, {command}, kPatience);
                         if (!replies) {
                           *answer = {false, "the node does not answer"};
                         } else {
                           *answer = {!replies->front().IsError(), replies->front().text};
                         }
                       }));
  return [answer] { return *answer; };
}

OrderPending Orders::Until(OrderPending told, std::function<bool()> done) const {
  return [this, told = std::move(told), done = std::move(done),
          until = cluster_.now() + kPatience]() -> std::optional<OrderAnswer> {
    std::optional<OrderAnswer> answer = told();
    if (!answer || !answer->ok || done()) return answer;
    if (cluster_.now() < until) return std::nullopt;
    return OrderAnswer{false, "it was ordered, and did not take place"};
  };
}

OrderPending Orders::FailOver(const Call& call) {
  const Nodes nodes = NodesOf(call.words);
  if (nodes.size() != 1) return Fail("failover takes one node");
  size_t replica = nodes.front();
  for (size_t i = 0; i < cluster_.size() && cluster_.IsPrimary(replica); ++i) {
    if (cluster_.PrimaryOf(i) == nodes.front()) replica = i;
  }
  if (!cluster_.PrimaryOf(replica)) return Fail("it has no replica that could take over");
  return Until(Tell(replica, {"CLUSTER", "FAILOVER"}),
               [this, replica] { return cluster_.IsPrimary(replica); });
}

OrderPending Orders::TakeOver(const Call& call) {
  const Nodes nodes = NodesOf(call.words);
  if (nodes.size() != 1) return Fail("takeover takes one replica");
  return Until(Tell(nodes.front(), {"CLUSTER", "FAILOVER", "TAKEOVER"}),
               [this, replica = nodes.front()] { return cluster_.IsPrimary(replica); });
}

OrderPending Orders::Reshard(const Call& call) {
  if (cluster_.form().offer == Offer::kSingle) return Fail("a single server has no slots");
  const Words& words = call.words;
  const size_t dash = words.empty() ? std::string::npos : words.front().find('-');
  const auto first = words.empty() ? std::nullopt : ParseUint64(words.front().substr(0, dash));
  const auto last = dash == std::string::npos ? first : ParseUint64(words.front().substr(dash + 1));
  if (words.size() != 2 || !first || !last || *first > *last || *last >= kSlotCount) {
    return Fail("reshard takes slots and a primary: reshard 0-99 7002");
  }
  const Nodes to = NodesOf(Words{words[1]});
  if (to.size() != 1 || !cluster_.IsPrimary(to.front())) return Fail("slots move to one primary");
  const auto from = cluster_.OwnerOf(SlotId{static_cast<uint16_t>(*first)});
  if (from != cluster_.OwnerOf(SlotId{static_cast<uint16_t>(*last)}) || !from) {
    return Fail("these slots have several owners: move them one after another");
  }
  const std::string id(cluster_.host(to.front()).view()->self().id.str());
  const SlotId slot{static_cast<uint16_t>(*first)};
  return Until(Tell(*from, {"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", std::to_string(*first),
                            std::to_string(*last), "NODE", id}),
               [this, slot, node = to.front()] { return cluster_.OwnerOf(slot) == node; });
}

// ---- time ----

OrderPending Orders::Jump(const Call& call) {
  std::string span = call.words.empty() ? "" : call.words.front();
  const bool back = span.starts_with('-');
  const std::optional<Duration> by = SpanOf(span.substr(back ? 1 : 0));
  if (!by) return Fail("how far? jump 1m, jump -10s 7001");
  const Words named(call.words.begin() + 1, call.words.end());
  for (const size_t node : NodesOf(named.empty() ? Words{"all"} : named)) {
    cluster_.host(node).node()->sim_clock().StepWall(back ? Duration{0} - *by : *by);
  }
  return Done();
}

OrderPending Orders::Pass(const Call& call) {
  const std::optional<Duration> span = call.words.empty() ? std::nullopt : SpanOf(call.words[0]);
  if (!span) return Fail("how long? pass 10s");
  cluster_.AdvanceTo(cluster_.now() + *span);
  return Done();
}

OrderPending Orders::Speed(const Call& call) {
  if (cluster_.form().stepped) return Fail("stepped time has no speed; `pass` moves it");
  const auto speed = call.words.empty() ? std::nullopt : ParseDouble(call.words.front());
  if (!speed || !(*speed > 0) || *speed > kSpeedMax) return Fail("speed takes 1, 10, up to 1000");
  speed_ = *speed;
  return Done();
}

OrderPending Orders::Wait(const Call& call) {
  if (call.words.empty() || Lower(call.words.front()) != "settled") {
    return Fail("what for? wait settled");
  }
  const std::optional<Duration> patience =
      call.words.size() > 1 ? SpanOf(call.words[1]) : std::optional(kPatience);
  if (!patience) return Fail("no span of time: " + call.words[1]);
  std::vector<int64_t> offsets;  // what replicas must have
  for (size_t i = 0; i < cluster_.size(); ++i) {
    offsets.push_back(cluster_.host(i).view() != nullptr ? cluster_.host(i).data().offset : 0);
  }
  return [this, offsets, until = cluster_.now() + *patience]() -> std::optional<OrderAnswer> {
    std::string missing = cluster_.Unsettled();
    for (size_t i = 0; i < cluster_.size() && missing.empty(); ++i) {
      const std::optional<size_t> primary = cluster_.PrimaryOf(i);
      if (!primary) continue;
      const int64_t wanted = std::min(offsets[*primary], cluster_.host(*primary).data().offset);
      if (cluster_.host(i).data().offset < wanted)
        missing = NamesOf({i}) + " is behind its primary";
    }
    if (missing.empty()) return OrderAnswer{};
    if (cluster_.now() >= until) return OrderAnswer{false, "not settled: " + missing};
    return std::nullopt;
  };
}

// ---- commands of clients ----

OrderPending Orders::SetTrap(const Call& call) {
  absl::StatusOr<Trap> trap = ParseTrap(call.all);
  error_ = MessageOf(trap.status());
  for (size_t i = 0; trap.ok() && i < trap->orders.size(); ++i) {
    const std::string& verb = trap->orders[i][0];
    if (Find(Lower(verb)) == nullptr)
      error_ = fmt::format("no such order: {}; `orders` lists them", verb);
  }
  if (error_.empty()) cluster_.relay().Set(*std::move(trap));
  return Done();
}

OrderPending Orders::SetFault(const Call& call) {
  const auto point = FaultPoint::Parse(call.all.size() == 1 ? call.all[0] : "");
  error_ = MessageOf(point.status());
  if (point.ok()) command_faults_.Set(*point);
  return Done();
}

OrderPending Orders::ListCommands(const Call& /*call*/) {
  return Now({true, JsonArray(cluster_.relay().commands(), &SentCommand::shown).text()});
}

OrderPending Orders::ListTraps(const Call& /*call*/) {
  const JsonText json = JsonObject({{"waiting", JsonArray(cluster_.relay().traps(), &Trap::said)},
                                    {"failed", JsonArray(cluster_.relay().failed_orders())}});
  return Now({true, json.text()});
}

OrderPending Orders::ListWrites(const Call& /*call*/) {
  const auto entry_json = [](const WriteBook::Entry& entry) {
    return JsonObject(
        {{"command", entry.command}, {"at_s", JsonFixed(entry.at_s, 3)}, {"times", entry.times}});
  };
  const WriteBook::Fates fates = cluster_.writes().Judge();
  const JsonText json = JsonObject({{"unanswered", JsonArray(fates.unanswered, entry_json)},
                                    {"acknowledged", fates.acknowledged},
                                    {"unknown", fates.unknown},
                                    {"lost", JsonArray(fates.lost, entry_json)},
                                    {"twice", JsonArray(fates.twice, entry_json)}});
  return Now({true, json.text()});
}

OrderPending Orders::CheckWrites(const Call& call) {
  std::optional<uint64_t> unknown_max = 0;
  Words words = call.all;
  const bool strict =
      std::erase_if(words, [](const auto& word) { return WordIs(word, "strict"); }) > 0;
  if (!words.empty()) {
    const bool named = words.size() == 2 && Lower(words[0]) == "unknown";
    unknown_max = named ? ParseUint64(words[1]) : std::nullopt;
  }
  if (!unknown_max) return Fail("write: check, check strict, or check unknown 3");
  Heal({});
  const OrderPending settled = Wait({{"settled"}, std::nullopt, {}});
  return [this, settled, strict, most = *unknown_max]() -> std::optional<OrderAnswer> {
    std::optional<OrderAnswer> answer = settled();
    if (!answer || !answer->ok) return answer;
    const Words wrong = FailuresOfTest(cluster_.writes().Judge(), most, strict, cluster_.relay());
    if (wrong.empty()) return answer;
    return OrderAnswer{false, fmt::format("{}", fmt::join(wrong, "; "))};
  };
}

OrderPending Orders::Forget(const Call& /*call*/) {
  cluster_.relay().ForgetTraps();
  cluster_.writes().Forget();
  return Done();
}

// ---- what there is to see ----

OrderPending Orders::ListNodes(const Call& /*call*/) {
  std::vector<JsonText> nodes;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    const sim::NodeState state = cluster_.host(i).node()->state();
    const std::optional<size_t> primary = cluster_.PrimaryOf(i);
    const char* const alive = state == sim::NodeState::kPaused ? "paused" : "up";
    const char* const follower = primary ? "replica" : "none";
    nodes.push_back(JsonObject({{"name", cluster_.host(i).node()->name()},
                                {"port", cluster_.port(i)},
                                {"state", state == sim::NodeState::kDown ? "down" : alive},
                                {"role", cluster_.IsPrimary(i) ? "primary" : follower},
                                {"primary", primary ? JsonText(cluster_.port(*primary)) : nullptr},
                                {"zone", cluster_.ZoneOf(i)}}));
  }
  return Now({true, JsonArray(nodes).text()});
}

OrderPending Orders::Report(const Call& /*call*/) {
  std::string text;
  for (const ServedCluster::Event& event : cluster_.events()) {
    text +=
        fmt::format("{:10.3f} s  {}\n", (event.at - cluster_.formed_at()).seconds(), event.text);
  }
  if (const std::string hint = cluster_.ClockHint(); !hint.empty()) text += hint + "\n";
  return Now({true, text});
}

OrderPending Orders::Page(const Call& /*call*/) {
  std::string page = cluster_.Page();
  if (page.empty()) return Fail("this program was built without pages; `report` has the facts");
  return Now({true, std::move(page)});
}

OrderPending Orders::PrintHelp(const Call& /*call*/) { return Now({true, Help()}); }

}  // namespace norn::scenarios
