// Connections move between threads as the load changes, while an operator lists, counts and kills them and changes their rights. A
// client notices nothing of a move, and no act of the operator misses it.
//
// Subscribers and tracking clients move too, while other clients publish and write. Each gets every message and invalidation once, in
// the order of its sender. In a cluster, one sender publishes on another node.

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/run/link.h"
#include "scenarios/testbed/run/site.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kMovers = 8;
constexpr size_t kOtherLinks = 3;
constexpr Duration kMoversPace = Duration::Millis(20);
constexpr Duration kFirstMoveWithin = Duration::Seconds(60);

class MovingClientsDrill {
 public:
  explicit MovingClientsDrill(Site& site)
      : site_(site), operator_(site, 0), listener_(site, 0), tracker_(site, 0) {
    operator_.Call("ACL SETUSER mover on nopass ~* +@all");
    for (size_t i = 0; i < kMovers; ++i) movers_.push_back(NewMover());
    listener_.Call("HELLO 3");
    tracker_.Call(Args("CLIENT TRACKING ON REDIRECT {}", listener_.Call("CLIENT ID").text));
  }

  // A connection moves after a reply, so the operator's command is sent together with theirs.
  void Round() {
    using Act = void (MovingClientsDrill::*)();
    (this->*site_.Pick<Act>({&MovingClientsDrill::List, &MovingClientsDrill::List,
                             &MovingClientsDrill::Count, &MovingClientsDrill::Revoke}))();
    if (site_.prng().OneIn(20)) Kill();
    Invalidate();
    site_.Sleep(kMoversPace);
  }

  void AwaitMove() {
    const Instant deadline = site_.Now() + kFirstMoveWithin;
    while (Moves() == "0" && site_.Now() < deadline) Round();
    site_.Judge(CheckId::kOptionsHold, Moves() == "0" ? "no connection ever moved" : "");
  }

  // Each connection returns to its home thread, and stays.
  void StopMoves() {
    operator_.Call("CONFIG SET io-threads-always-active yes");
    for (int round = 0; round < 20; ++round) Round();
    const std::string moves = Moves();
    for (int round = 0; round < 20; ++round) Round();
    site_.Judge(CheckId::kOptionsHold,
                Moves() == moves ? "" : "connections move in spite of io-threads-always-active");
  }

 private:
  struct Mover {
    Link link;
    std::string id;
    int64_t count = 0;
  };

  Mover NewMover() {
    Mover mover{Link(site_, 0, Link::Errors::kAllPass), {}};
    mover.link.Call(Args("HELLO {} AUTH mover any", site_.Pick({2, 3})));
    mover.link.Call(Args("SELECT {}", site_.prng().Below(4)));
    mover.id = mover.link.Call("CLIENT ID").text;
    return mover;
  }

  std::string Moves() { return operator_.Info("stats", "connections_moved"); }

  void Expect(std::string_view what, const std::string& text, const std::string& expected) {
    site_.Judge(CheckId::kRepliesTrue,
                text == expected ? "" : fmt::format("{} is {:?}, not {:?}", what, text, expected));
  }

  // Has every mover count, in a transaction that is open and half sent when its first reply leaves; returns the reply to `command`.
  Reply BesideMovers(const Words& command) {
    const size_t operator_at = site_.prng().Below(movers_.size());
    for (size_t i = 0; i < movers_.size(); ++i) {
      if (i == operator_at) operator_.Send({command});
      movers_[i].link.SendBytes(fmt::format("MULTI\r\nINCR count{}", movers_[i].id));
    }
    for (Mover& mover : movers_) {
      Expect("MULTI", mover.link.Read({"MULTI"}).text, "OK");
      mover.link.SendBytes("\r\nEXEC\r\n");
    }
    for (Mover& mover : movers_) {
      Expect("a queued command", mover.link.Read({"INCR"}).text, "QUEUED");
      Expect("a count", FlatText(mover.link.Read({"EXEC"})), std::to_string(++mover.count));
    }
    return operator_.Read(command);
  }

  void List() {
    const std::string lines = "\n" + BesideMovers({"CLIENT", "LIST"}).text;
    for (const Mover& mover : movers_) {
      const std::string begin = fmt::format("\nid={} ", mover.id);
      const size_t first = lines.find(begin);
      const bool once = first != std::string::npos && first == lines.rfind(begin);
      site_.Judge(CheckId::kRepliesTrue, once ? "" : "CLIENT LIST misses or repeats " + mover.id);
    }
  }

  void Count() {
    const std::string info = BesideMovers({"INFO", "clients"}).text;
    const std::string line = fmt::format("connected_clients:{}\r", kMovers + kOtherLinks);
    site_.Judge(CheckId::kRepliesTrue,
                info.find(line) != std::string::npos ? "" : "INFO miscounts the clients");
  }

  void Revoke() {
    may_echo_ = !may_echo_;
    BesideMovers({"ACL", "SETUSER", "mover", may_echo_ ? "+echo" : "-echo"});
    for (Mover& mover : movers_) mover.link.Send({{"ECHO", "allowed"}});
    for (Mover& mover : movers_) {
      Expect("ECHO", mover.link.Read({"ECHO"}).text.substr(0, 6), may_echo_ ? "allowe" : "NOPERM");
    }
  }

  void Kill() {
    Mover& mover = movers_[site_.prng().Below(movers_.size())];
    mover.link.Send({{"PING"}});
    Expect("CLIENT KILL", operator_.Call(Args("CLIENT KILL ID {}", mover.id)).text, "1");
    mover = NewMover();
    site_.Sleep(kMoversPace);
  }

  // The listener is busy like the others, and would move if nothing held it.
  void Invalidate() {
    tracker_.Call("GET cached");
    operator_.Call("INCR cached");
    Expect("an invalidation", FlatText(listener_.Read({"CLIENT", "TRACKING"})),
           "invalidate cached");
    listener_.Call("PING");
  }

  Site& site_;
  Link operator_;
  Link listener_;
  Link tracker_;
  std::vector<Mover> movers_;
  bool may_echo_ = true;
};

class MovingListenersWorkload {
 public:
  explicit MovingListenersWorkload(Site& site)
      : site_(site), operator_(site, 0), prefix_(site.TagOf(0)) {
    operator_.Call("CONFIG SET io-threads-always-active yes");
    Pin(operator_);
    senders_ = LinksToEveryThread(site, 0);
    for (Link& sender : senders_) sender.Call("PING");
    for (Link& sender : senders_) Pin(sender);
    local_senders_ = senders_.size();
    if (site.is_cluster()) AddRemoteSender();
    // The number of kinds is prime, so that the two listeners of a kind have different homes.
    for (size_t i = 0; i < 2 * kKinds; ++i) AddListener(static_cast<Kind>(i % kKinds));
  }

  // The listeners gather on one thread, and then return to their homes.
  void Round() {
    operator_.Call("CONFIG SET io-threads-always-active no");
    MoveDuringBursts("gathers with the others");
    operator_.Call("CONFIG SET io-threads-always-active yes");
    MoveDuringBursts("returns to its home");
  }

 private:
  enum class Kind : uint8_t { kChannel, kPattern, kShardChannel, kTracksReads, kTracksPrefix };
  static constexpr size_t kKinds = 5;
  struct Listener {
    Link link;
    Kind kind;
    // The texts that must still arrive: a queue for each sender, and a last one for replies.
    std::vector<std::deque<std::string>> due;
  };

  // The target of a redirection never moves, so INFO counts only the moves of listeners.
  void Pin(Link& link) {
    Link(site_, 0).Call(Args("CLIENT TRACKING ON REDIRECT {}", link.Call("CLIENT ID").text));
  }

  void AddRemoteSender() {
    Link& sender = senders_.emplace_back(site_, 1);
    site_.Await(CheckId::kConnection, Duration::Seconds(10), [&sender] {
      const bool is_linked =
          sender.Call("CLUSTER NODES").text.find("disconnected") == std::string::npos;
      return is_linked ? "" : "node1 lacks a link of the cluster bus";
    });
  }

  void AddListener(Kind kind) {
    Listener& listener = listeners_.emplace_back(Listener{Link(site_, 0), kind, {}});
    listener.due.resize(senders_.size() + 1);
    const std::vector<Words> commands = {{"SUBSCRIBE", "news"},
                                         {"PSUBSCRIBE", "n*"},
                                         {"SSUBSCRIBE", prefix_},
                                         Args("CLIENT TRACKING ON"),
                                         Args("CLIENT TRACKING ON BCAST PREFIX {}", prefix_)};
    listener.link.Pipeline({{"HELLO", "3"}, commands[static_cast<size_t>(kind)]});
    CacheKeys(listener);
  }

  std::string KeyOf(size_t sender) const { return fmt::format("{}{}", prefix_, sender); }

  void CacheKeys(Listener& listener) {
    if (listener.kind != Kind::kTracksReads) return;
    Words command = {"MGET"};
    for (size_t sender = 0; sender < local_senders_; ++sender) command.push_back(KeyOf(sender));
    listener.link.Call(command);
  }

  void MoveDuringBursts(std::string_view what) {
    const auto moves = [this] { return operator_.Info("stats", "connections_moved"); };
    const std::string before = moves();
    const Instant deadline = site_.Now() + kFirstMoveWithin;
    while (moves() == before && site_.Now() < deadline) Burst();
    site_.Judge(CheckId::kOptionsHold,
                moves() == before ? fmt::format("no listener {}", what) : "");
    Burst();
  }

  // A listener moves after a reply or a message, so the first of these in a burst starts the move.
  void Burst() {
    site_.Together(senders_.size() + listeners_.size(), [this](size_t i) {
      i < senders_.size() ? Send(i) : MaybePing(listeners_[i - senders_.size()]);
    });
    for (Listener& listener : listeners_) {
      while (std::ranges::any_of(listener.due, [](const auto& queue) { return !queue.empty(); }))
        Receive(listener);
      CacheKeys(listener);
    }
    site_.Sleep(kMoversPace * 2);
  }

  void SleepBriefly() { site_.Sleep(Duration::Micros(site_.Pick<int64_t>({0, 0, 2, 10, 30}))); }

  void MaybePing(Listener& listener) {
    if (site_.prng().OneIn(3)) return;
    SleepBriefly();
    SleepBriefly();
    listener.due.back().emplace_back("PONG");
    listener.link.Send({{"PING"}});
  }

  void Send(size_t sender) {
    constexpr size_t kCommands = 4;
    const bool is_local = sender < local_senders_;
    const size_t write_at = site_.prng().Below(kCommands);
    const auto expect = [&](Kind kind, const std::string& text) {
      for (Listener& listener : listeners_) {
        if (listener.kind == kind) listener.due[sender].push_back(text);
      }
    };
    for (size_t i = 0; i < kCommands; ++i) {
      SleepBriefly();
      const std::string text = fmt::format("{}:{}", sender, ++messages_);
      if (is_local && i == write_at) {
        expect(Kind::kTracksReads, "invalidate " + KeyOf(sender));
        expect(Kind::kTracksPrefix, "invalidate " + KeyOf(sender));
        senders_[sender].Send({{"INCR", KeyOf(sender)}});
      } else if (is_local && site_.prng().OneIn(3)) {
        expect(Kind::kShardChannel, fmt::format("smessage {} {}", prefix_, text));
        senders_[sender].Send({{"SPUBLISH", prefix_, text}});
      } else {
        expect(Kind::kChannel, "message news " + text);
        expect(Kind::kPattern, "pmessage n* news " + text);
        senders_[sender].Send({{"PUBLISH", "news", text}});
      }
    }
    for (size_t i = 0; i < kCommands; ++i) senders_[sender].Read({"PUBLISH"});
  }

  void Receive(Listener& listener) {
    const std::optional<Reply> reply = listener.link.TryRead(Duration::Seconds(10));
    const std::string text = reply ? FlatText(*reply) : "nothing";
    std::string due;
    for (std::deque<std::string>& queue : listener.due) {
      if (queue.empty()) continue;
      if (queue.front() == text) {
        queue.pop_front();
        return site_.Judge(CheckId::kRepliesTrue, "");
      }
      due += fmt::format(" {:?}", queue.front());
    }
    site_.Abort(CheckId::kRepliesTrue,
                fmt::format("a listener gets {:?}, not one of{}", text, due));
  }

  Site& site_;
  Link operator_;
  const std::string prefix_;  // of the tracked keys; also the name of the shard channel
  std::vector<Link> senders_;
  size_t local_senders_ = 0;  // the first of senders_, which are on the listeners' node
  std::vector<Listener> listeners_;
  uint64_t messages_ = 0;
};

}  // namespace

void MovingClients(Site& site) {
  {
    MovingClientsDrill drill(site);
    for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
    drill.AwaitMove();
    drill.StopMoves();
  }
  MovingListenersWorkload(site).Round();
}

void MovingListeners(Site& site) {
  MovingListenersWorkload workload(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) workload.Round();
}

}  // namespace norn::scenarios::workloads
