#pragma once
// A drill's connection to one node. It connects when it is first used and after the node restarted, and logs in where nodes have users.
//
// Every error reply goes to errors_justified, and a reply that does not come fails `connection`, unless a function says otherwise.

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "net/wire/resp_client.h"
#include "scenarios/testbed/checkers/history/history.h"
#include "scenarios/testbed/run/site.h"

namespace norn::scenarios::workloads {

using net::Reply;
using Commands = std::vector<Words>;

// Returns the args of a command line that has blanks only between them.
Words SplitArgs(std::string_view line);
template <typename... Values>
Words Args(fmt::format_string<Values...> line, Values&&... values) {
  return SplitArgs(fmt::format(line, std::forward<Values>(values)...));
}
// Returns the command, shortened, for messages.
std::string Shown(const Words& command);
// Returns the texts of all scalars in the reply, with blanks between them.
std::string FlatText(const Reply& reply);
// Returns the value of a field in the text of INFO; "": there is none.
std::string InfoField(const std::string& text, std::string_view field);
// Returns "0" and the other databases that the text of INFO keyspace lists.
Words DatabasesInInfo(const std::string& text);

class Link {
 public:
  enum class Errors : uint8_t {
    kJudged,
    kOfDataPass,  // commands may be wrong for their keys; refusals are judged
    kAllPass,     // the caller judges them
  };

  Link(Site& site, size_t node, Errors errors = Errors::kJudged)
      : site_(&site), node_(node), errors_(errors) {}

  size_t node() const { return node_; }
  // Makes it a connection that does not log in by itself.
  void StayAnonymous() { logs_in_ = false; }

  Reply Call(const Words& command) { return std::move(Pipeline({command})[0]); }
  Reply Call(std::string_view line) { return Call(SplitArgs(line)); }
  std::vector<Reply> Pipeline(const Commands& commands);
  // Returns the value of a field of INFO; "": there is none.
  std::string Info(std::string_view section, std::string_view field);

  // The halves of a call. `waited_for` names the command in the message of a failure.
  void Send(const Commands& commands);
  void SendBytes(std::string_view bytes);
  Reply Read(const Words& waited_for);
  // Returns nullopt where the connection ends, or nothing comes `within`; it is closed then.
  std::optional<Reply> TryRead(Duration within);
  // Like Call, with nullopt for a connection that the node has closed.
  std::optional<Reply> TryCall(const Words& command);
  void Close() { client_.Close(); }

 private:
  void Connect();
  void Greet();
  void Announce(const Words& command);
  void JudgeErrors(const Reply& reply);

  Site* site_;
  size_t node_;
  Errors errors_;
  bool logs_in_ = true;
  uint32_t deaths_ = 0;  // of the node, when it connected
  net::RespClient client_;
  ConnectionProfile profile_;        // drawn for each connection
  std::vector<uint64_t> announced_;  // OperatorCommands::Id of the commands that await a reply
};

// Returns so many connections to one node that each of its threads is likely to have one.
std::vector<Link> LinksToEveryThread(Site& site, size_t node,
                                     Link::Errors errors = Link::Errors::kJudged);

}  // namespace norn::scenarios::workloads
