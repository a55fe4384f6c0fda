#pragma once
// Stands between real clients and their tunnels, and passes on whole commands and whole replies: so it can fire traps, keep the book of
// writes, and tell whether a client waits. All calls are made between the steps of the world.
//
//   client  --Send-->  Call  --a command-->  Tunnel  -->  node
//           <--Take--        <--a reply--
//
// In stepped time nothing that a client does reaches the world but by Admit and Pump, and a connection has one command under way: the
// pieces in which bytes arrive, and the moments, make no difference.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "net/wire/reply_parser.h"
#include "net/wire/resp_parser.h"
#include "scenarios/tools/serve/fault_points.h"
#include "scenarios/tools/serve/requests.h"
#include "scenarios/tools/serve/traps.h"
#include "scenarios/tools/serve/tunnels.h"
#include "scenarios/tools/serve/write_book.h"

namespace norn::scenarios {

// One connection, as its client sees it.
class Line {
 public:
  Line(uint64_t tag, size_t door) : tag(tag), door_(door) {}

  const uint64_t tag;  // the caller's name for it
  Tunnel::Far far() const { return far_; }
  std::string_view received() const { return to_client_; }
  bool TakesMore() const {
    return wants_more_ || from_client_.size() - parsed_ < Tunnel::kBytesMax;
  }

 private:
  friend class Relay;

  struct Asked {
    Request request;
    WriteBook::Id write = 0;
    Duration reply_delay = {};
  };
  // A trap that has fired: nothing passes until its orders are done.
  struct Sprung {
    Trap trap;
    OrderPending pending;  // of its first order; null: that is yet to be given
    std::function<void()> then;
    OrderPending work;  // null: none, or done
  };

  const size_t door_;
  std::shared_ptr<Tunnel> tunnel_;  // in stepped time, from the first command on
  std::string from_client_;
  size_t parsed_ = 0;        // of from_client_
  bool wants_more_ = false;  // the rest is part of a command
  net::RespParser parser_;
  RequestReader reader_;
  Handshake handshake_;
  size_t handshake_replies_ = 0;  // to the repeated handshake; the client does not get them
  bool detached_ = false;         // by Relay::Detach, until its next command
  std::deque<Asked> asked_;
  Instant patient_until_{0};
  Instant late_until_{0};  // replies are held until then
  std::string from_node_;
  net::ReplyParser replies_;  // has the same bytes
  std::string to_client_;
  std::optional<Sprung> sprung_;
  Tunnel::Far far_ = Tunnel::Far::kOpen;
  bool unpaired_ = false;  // bytes pass unread, once asked_ is empty
  bool ended_ = false;     // the client sends no more
  bool gone_ = false;      // ... and gets no more
  bool told_end_ = false;  // the node
};

class Relay {
 public:
  // So long time runs for one command in stepped time; then it stands still, and the command stays unanswered.
  static constexpr Duration kPatience = Duration::Seconds(30);
  // What passes when a client is turned away: its own pause before the next attempt does not move the time.
  static constexpr Duration kRefusalCosts = Duration::Millis(100);

  struct Hands {
    std::function<OrderPending(OrderWords)> give;
    // Where a new connection to that door leads.
    std::function<std::string(size_t door)> address;
    std::function<bool(size_t door)> is_replica;
    // The node that `this` means in the orders of a trap that a request to that door fired.
    std::function<size_t(size_t door, const Request&)> victim;
    std::function<std::string(size_t node)> name;
    std::function<void(std::string)> note;
    std::function<double()> age_s;
  };

  Relay(sim::World& world, Tunnels& tunnels, WriteBook& book, bool stepped)
      : world_(world), tunnels_(tunnels), book_(book), stepped_(stepped) {}
  Hands& hands() { return hands_; }

  // ---- for clients; as those of Tunnels ----
  std::shared_ptr<Line> Open(size_t door, uint64_t tag);
  void Send(Line& line, std::string_view bytes);
  void ShutNear(Line& line);
  void Take(Line& line, size_t bytes);
  void Close(Line& line);
  std::vector<uint64_t> News();  // tags
  bool has_news() const { return !news_.empty(); }

  // ---- for the world ----
  // Moves what can be moved. Before time passes, and whenever the tunnels have news.
  void Pump();
  // In stepped time: passes on the next command of each connection that has none under way. Tells what clients wait for.
  enum class Wait : uint8_t { kNothing, kOtherClients, kNodes };
  Wait Admit();

  // ---- for a sweep ----
  static constexpr size_t kCommandsMax = 10'000;
  // The first so many that clients have sent, without those that set up a connection. A transaction is one.
  const std::vector<SentCommand>& commands() const { return commands_; }
  struct Seen {
    std::optional<size_t> first_door;  // of the first request
    bool cluster_command = false;
    bool fault = false;  // a trap with a number has fired
  };
  const Seen& seen() const { return seen_; }
  // Polls `work` until it is done. In stepped time, no command is passed on meanwhile.
  void HoldCommands(OrderPending work) { holds_.push_back(std::move(work)); }
  // In stepped time: disconnects that door's idle connections from their node, unseen by their clients. Each reconnects at its next command.
  void Detach(size_t door);

  // ---- traps ----
  void Set(Trap trap) { traps_.push_back(std::move(trap)); }
  const std::vector<Trap>& traps() const { return traps_; }  // that have not fired
  const std::vector<std::string>& failed_orders() const { return failed_orders_; }
  // Traps that have not fired, and orders of traps that failed: a test whose fault never came has shown nothing.
  std::vector<std::string> TrapFailures() const;
  void ForgetTraps();

 private:
  void Move(Line& line);
  bool MoveRequest(Line& line);
  void Forward(Line& line, std::string_view bytes);
  void Ask(Line& line, Request request, std::string_view bytes);
  void List(const Line& line, Request& request);
  bool HoldsLateReply(Line& line);
  bool MoveReply(Line& line);
  void Answer(Line& line, const Line::Asked& asked, std::string_view reply, size_t bytes);
  void MoveEnds(Line& line);
  void Deliver(Line& line, std::string_view bytes);
  void Cut(Line& line);
  // `reply`: "" while the request is yet to be sent.
  std::optional<Line::Sprung> TakeTrap(const Line& line, const Request& request,
                                       std::string_view reply);
  bool CarryOut(Line& line);

  sim::World& world_;
  Tunnels& tunnels_;
  WriteBook& book_;
  const bool stepped_;
  Hands hands_;
  std::map<uint64_t, std::shared_ptr<Line>> lines_;  // by tag
  std::set<uint64_t> stirred_;                       // something may move
  std::set<uint64_t> news_;
  std::vector<SentCommand> commands_;
  Seen seen_;
  std::deque<OrderPending> holds_;
  std::vector<Trap> traps_;
  std::vector<std::string> failed_orders_;
  Instant rest_until_{0};
  bool pumping_ = false;
};

}  // namespace norn::scenarios
