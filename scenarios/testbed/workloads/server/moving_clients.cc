// Connections move between threads as the load changes, while an operator lists, counts and kills them and changes their rights. A
// client notices nothing of a move, and no act of the operator misses it.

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

  // Each returns to the thread that accepted it, and stays.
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

}  // namespace

void MovingClients(Site& site) {
  MovingClientsDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
  drill.AwaitMove();
  drill.StopMoves();
}

}  // namespace norn::scenarios::workloads
